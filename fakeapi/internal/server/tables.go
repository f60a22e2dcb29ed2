package server

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// The cells of a table are computed for each request, because ages follow the clock. But most of a
// table is the metadata of the object in each row, which is encoded once.

// includeObject is the query parameter that says what a row has of its object.
const includeObject = "includeObject"

// hasMetadataInRows reports whether the rows of the requested table have the metadata of the objects.
func hasMetadataInRows(req *http.Request) bool {
	policy := metav1.IncludeObjectPolicy(req.URL.Query().Get(includeObject))
	return policy == "" || policy == metav1.IncludeMetadata
}

// withoutObjectsInRows returns a copy of a request for a table whose rows have only cells.
func withoutObjectsInRows(req *http.Request) *http.Request {
	copied, query := req.Clone(req.Context()), req.URL.Query()
	query.Set(includeObject, string(metav1.IncludeNone))
	copied.URL.RawQuery = query.Encode()
	return copied
}

// metadataEncoder encodes an object as in the row of a table of this version.
type metadataEncoder schema.GroupVersion

// Identifier implements runtime.Encoder.
func (e metadataEncoder) Identifier() runtime.Identifier {
	return runtime.Identifier("metadata in a table of " + e.Version)
}

// Encode implements runtime.Encoder.
func (e metadataEncoder) Encode(object runtime.Object, w io.Writer) error {
	accessor, err := meta.Accessor(object)
	if err != nil {
		return err
	}
	partial := meta.AsPartialObjectMetadata(accessor)
	partial.SetGroupVersionKind(schema.GroupVersion(e).WithKind("PartialObjectMetadata"))
	data, err := json.Marshal(partial)
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// joinTable returns the parts of a table in JSON. cells is the table without objects. It returns
// errNotJoinable unless each object has a row that begins with its name, in the same order. The rows
// of FlowSchemas, for example, are sorted by precedence.
func joinTable(gv schema.GroupVersion, cells []byte, versions []store.Version) ([][]byte, error) {
	objects, err := encodeAll(versions, metadataEncoder(gv))
	if err != nil {
		return nil, err
	}
	field, empty, start := []byte(`"object":`), []byte(`"object":null`), []byte(`{"cells":["`)
	parts := make([][]byte, 0, 3*len(versions)+1)
	for i, version := range versions {
		row, rest, found := bytes.Cut(cells, empty)
		_, first, _ := bytes.Cut(row, start)
		name, _, _ := bytes.Cut(first, []byte(`"`))
		if !found || string(name) != version.Name() {
			return nil, errNotJoinable
		}
		parts, cells = append(parts, row, field, objects[i]), rest
	}
	if bytes.Contains(cells, empty) {
		return nil, errNotJoinable
	}
	return append(parts, cells), nil
}
