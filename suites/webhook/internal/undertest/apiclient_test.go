package undertest_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func startClient(t *testing.T) (*apiclient.Client, *checktest.Clock) {
	server, err := target.Open(t.Context(), target.Options{Name: target.FakeAPI})
	checktest.NoError(t, err)
	t.Cleanup(func() { checktest.NoError(t, server.Stop()) })
	clock := checktest.NewClock()
	c, err := apiclient.New(server, check.Administrator(), clock)
	checktest.NoError(t, err)
	checktest.NoError(t, c.Discover(t.Context(), nil))
	return c, clock
}

func TestFailKeepsTheFirstError(t *testing.T) {
	var c apiclient.Client
	for _, err := range []error{nil, io.EOF, context.Canceled, nil} {
		c.Fail(err)
	}
	if !errors.Is(c.Err(), io.EOF) {
		t.Errorf("got %v, want %v", c.Err(), io.EOF)
	}
}

func TestDefaultObjectComesBack(t *testing.T) {
	c, _ := startClient(t)
	checktest.NoError(t, c.AddDefaults(t.Context(), "default"))
	own := edit.With(checktest.ConfigMap("kube-root-ca.crt"), "b", "data", "a")
	expectKey := func(key string) {
		t.Helper()
		if stored, err := c.Read(t.Context(), own); edit.Get(stored, "data", key) == nil {
			t.Errorf("got %v and %v, want the key %s", stored, err, key)
		}
	}
	checktest.NoError(t, c.Create(t.Context(), own).Err())
	expectKey("a")
	checktest.NoError(t, c.Remove(t.Context(), own))
	expectKey("ca.crt")
}

func TestRemoveAndRestore(t *testing.T) {
	c, _ := startClient(t)
	original := edit.With(checktest.ConfigMap("a"), []any{"example.com/hold"}, "metadata", "finalizers")
	checktest.NoError(t, c.Install(t.Context(), original))
	immutable := edit.Object{"immutable": true, "data": edit.Object{"a": "b"}} // no update takes this back
	checktest.NoError(t, c.Do(t.Context(), http.MethodPatch, c.PathOf(original), immutable).Err())
	checktest.NoError(t, c.Restore(t.Context(), original))
	if stored, err := c.Read(t.Context(), original); err != nil || stored["data"] != nil {
		t.Errorf("got %v and %v, want the original", stored, err)
	}
	checktest.NoError(t, c.Remove(t.Context(), original))
	if _, err := c.Read(t.Context(), original); err == nil {
		t.Error("the finalizer has kept the object")
	}
}

func TestLastWrite(t *testing.T) {
	c, clock := startClient(t)
	isConfigMap := func(r schema.GroupResource) bool { return r.Resource == "configmaps" }
	checktest.NoError(t, c.Create(t.Context(), checktest.ConfigMap("a")).Err())
	want := clock.Now()
	clock.Step(time.Hour)
	c.Create(t.Context(), checktest.ConfigMap("a"))                         // it exists
	checktest.NoError(t, c.Validate(t.Context(), checktest.ConfigMap("b"))) // a dry run
	checktest.NoError(t, c.Create(t.Context(), edit.NewNamespace("a", nil)).Err())
	if got := c.LastWrite(isConfigMap); !got.Equal(want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
