package capture

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// Input describes the webhook to run and the API server to use.
type Input struct {
	Config    *config.File
	Manifests *manifests.Set
	Samples   []*Sample
	// Tables are the author's test cases, or nil.
	Tables *fixtures.Set
	// Handler makes the webhook's handler, if the webhook runs in this process.
	Handler func(Environment) (http.Handler, error)
	// TargetName is the name of the API server's target, and OpenTarget opens it.
	TargetName string
	OpenTarget func(context.Context) (runner.Target, error)
	Limits     Limits
	// Progress is called at the start of each stage, with the evidence so far.
	Progress func(stage string, soFar *Evidence)
}

// startsWebhook reports whether Gatehouse starts the webhook's server. Only then does it see what
// the webhook does besides answering.
func (in Input) startsWebhook() bool { return in.Handler != nil || in.Config.Run != nil }

// Environment is what a webhook handler in this process may use.
type Environment struct {
	// RESTConfig is a client configuration for the API server. It has the credentials of the
	// service account that the manifests name.
	RESTConfig *rest.Config
	// Dir is a directory that the handler should not change.
	Dir string
}

// Limits bound the measurements. A zero value means the default.
type Limits struct {
	// Load is the duration of the measurement at each number of concurrent reviews. The default is
	// 150ms.
	Load time.Duration
	// MemoryReviews is the number of reviews after which the growth of memory is evaluated. The
	// default is 10,000.
	MemoryReviews int
	// Memory is the longest time for these reviews. The default is 2s.
	Memory time.Duration
	// Rotation is the time that the webhook has to serve a new certificate. The default is 15s.
	Rotation time.Duration
}

// WithDefaults returns the limits with defaults instead of zero values.
func (l Limits) WithDefaults() Limits {
	if l.Load == 0 {
		l.Load = 150 * time.Millisecond
	}
	if l.MemoryReviews == 0 {
		l.MemoryReviews = 10_000
	}
	if l.Memory == 0 {
		l.Memory = 2 * time.Second
	}
	if l.Rotation == 0 {
		l.Rotation = 15 * time.Second
	}
	return l
}

// UsageError is a mistake of the user: in the options, gatehouse.yaml, manifests or samples.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }

func (e *UsageError) Unwrap() error { return e.Err }

// Sample is an object with which the webhook is tested.
type Sample struct {
	Object *unstructured.Unstructured
	// Position is FILE:LINE, or "" for an object that Gatehouse made.
	Position string
	// FromSchema is true if Gatehouse made the object from the schema of a custom resource. A webhook
	// may deny such an object, because a schema does not contain all rules.
	FromSchema bool
	// MustBeDenied is true if the webhook must deny the object with an error that matches the
	// regular expression WantMessage.
	MustBeDenied bool
	WantMessage  string
	// Setup is true if the object must exist before the others are created.
	Setup bool
	// IsPatched is true if the reviews for this object already contain the changes of the mutating webhooks, because
	// the object is invalid without them.
	IsPatched bool
}

// group divides samples whose objects may conflict. Only those of one group exist at the same time.
type group int

const (
	usual group = iota
	refused
	fromSchema // such as a policy that denies everything, because it has no limits
)

func (s *Sample) group() group {
	switch {
	case s.MustBeDenied:
		return refused
	case s.FromSchema:
		return fromSchema
	}
	return usual
}

// ReadSamples reads the samples of gatehouse.yaml.
func ReadSamples(file *config.File) ([]*Sample, error) {
	var samples []*Sample
	add := func(path string, template Sample) error {
		objects, err := manifest.Read(file.Resolve(path))
		if err != nil {
			return fmt.Errorf("samples: %w", err)
		}
		for _, o := range objects {
			sample := template
			sample.Object, sample.Position = o.Unstructured, fmt.Sprintf("%s:%d", o.File, o.Line)
			samples = append(samples, &sample)
		}
		return nil
	}
	for _, path := range file.Samples.Setup {
		if err := add(path, Sample{Setup: true}); err != nil {
			return nil, err
		}
	}
	for _, path := range file.Samples.Admitted {
		if err := add(path, Sample{}); err != nil {
			return nil, err
		}
	}
	for _, refused := range file.Samples.Refused {
		if err := add(refused.File, Sample{MustBeDenied: true, WantMessage: refused.Message}); err != nil {
			return nil, err
		}
	}
	return samples, nil
}
