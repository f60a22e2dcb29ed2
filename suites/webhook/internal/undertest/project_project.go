package undertest

import (
	"net/http"

	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// Options describe a webhook.
type Options struct {
	Config *config.File
	// Sandbox reads the files that Config names. It may be nil.
	Sandbox   *source.Sandbox
	Manifests *manifests.Installation
	// Written are the author's samples. Check removes the source of those that are only setup.
	Written []*check.Sample
	// Unreadable are the mistakes in the files of the samples.
	Unreadable []*manifest.InvalidError
	// Tables have the author's cases.
	Tables *tables.Loaded
	// Handler makes the webhook's handler if it runs in this process.
	Handler func(*rest.Config) (http.Handler, error)
	// Progress gets the lines that the engine prints while it pulls an image.
	Progress func(line string)
	Waits    Waits
}

// Object is a Kubernetes object as decoded JSON.
type Object = check.Object
