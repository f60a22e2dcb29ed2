package runner

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// TestWaitForDeletedCRD checks that the wait ends if discovery still lists a resource whose CRD is gone.
func TestWaitForDeletedCRD(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/apis/example.com/v1", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"resources": [{"name": "things"}]}`)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	c, err := client.New(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	things := schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "things"}
	effects := newPendingEffects(&Runner{client: c}, nil)
	if err := effects.waitForResource(ctx, "/definition", things); err != nil {
		t.Error(err)
	}
}
