package apiproxy

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
)

// finalizers collects the finalizers in the program's writes. A write counts even if it fails, as it does
// when Gatehouse has already deleted the object. It is safe for concurrent use.
type finalizers struct {
	mu         sync.Mutex
	byResource map[schema.GroupResource]sets.Set[string]
}

// Finalizers returns the finalizers that the program has put into its writes of a resource. They include
// those that it has only kept.
func (p *Proxy) Finalizers(resource schema.GroupResource) sets.Set[string] {
	p.finalizers.mu.Lock()
	defer p.finalizers.mu.Unlock()
	return p.finalizers.byResource[resource].Clone()
}

// note reads the body of a write, and leaves it in place.
func (f *finalizers) note(r *http.Request, write Request) {
	const maxBody, maxFinalizers = 3 << 20, 100
	if r.Method == http.MethodDelete || write.Info().Subresource != "" {
		return
	}
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxBody)) // the next read returns the error again
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), r.Body), r.Body}
	found := finalizersIn(body)
	f.mu.Lock()
	defer f.mu.Unlock()
	if known := f.byResource[write.GroupResource()]; len(found) > 0 && known.Len() < maxFinalizers {
		if f.byResource == nil {
			f.byResource = map[schema.GroupResource]sets.Set[string]{}
		}
		f.byResource[write.GroupResource()] = known.Union(sets.New(found[:min(len(found), maxFinalizers)]...))
	}
}

// finalizersIn returns the finalizers in an object, a merge patch or a JSON patch.
func finalizersIn(body []byte) (found []string) {
	if json.Valid(body) && !bytes.Contains(body, []byte("finalizers")) { // most writes
		return nil
	}
	var operations []struct {
		Op, Path string
		Value    json.RawMessage
	}
	if json.Unmarshal(body, &operations) != nil {
		return metadataIn(body).GetFinalizers()
	}
	for _, o := range operations {
		var one string
		var all []string
		switch {
		case o.Op == "test":
		case o.Path == "/metadata/finalizers" && json.Unmarshal(o.Value, &all) == nil:
			found = append(found, all...)
		case strings.HasPrefix(o.Path, "/metadata/finalizers/") && json.Unmarshal(o.Value, &one) == nil:
			found = append(found, one)
		}
	}
	return found
}
