package openapi

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/handler"
	"k8s.io/kube-openapi/pkg/handler3"
)

//go:generate go run ../../../hack/generate/served openapi recorded.zip
//go:generate go run ../../../hack/generate/served custom testdata/custom.json.gz

//go:embed recorded.zip
var archive []byte

// read returns a file in recorded.zip.
func read(name string) ([]byte, error) {
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return nil, fmt.Errorf("read the recorded OpenAPI documents: %w", err)
	}
	data, err := fs.ReadFile(files, name)
	if err != nil {
		return nil, fmt.Errorf("read the recorded OpenAPI documents: %w", err)
	}
	return data, nil
}

// V3 returns the recorded OpenAPI 3.0 documents. Their names are the paths that they describe, such
// as api/v1, apis/apps and apis/apps/v1. They include documents of group versions that are not
// served by default. Callers must not change the map.
func V3() (map[string]*Document, error) { return recordedV3() }

var recordedV3 = sync.OnceValues(func() (map[string]*Document, error) {
	data, err := read("v3.json")
	if err != nil {
		return nil, err
	}
	var list handler3.OpenAPIV3Discovery
	if err := json.Unmarshal(data, &list); err != nil {
		return nil, fmt.Errorf("read the list of the recorded OpenAPI documents: %w", err)
	}
	documents := map[string]*Document{}
	for name, listed := range list.Paths {
		// Take the hash from the recorded list, so that listing the documents does not have to
		// unpack them.
		location, err := url.Parse(listed.ServerRelativeURL)
		if err != nil {
			return nil, fmt.Errorf("read the list of the recorded OpenAPI documents: %w", err)
		}
		document := newDocument(func() ([]byte, error) { return read("v3/" + name + ".json") },
			handler3.ToV3ProtoBinary)
		document.etag = func() (string, error) { return location.Query().Get("hash"), nil }
		documents[name] = document
	}
	return documents, nil
})

// recordedV2 returns the recorded OpenAPI 2.0 document.
var recordedV2 = sync.OnceValue(func() *Document {
	return newDocument(func() ([]byte, error) { return read("v2.json") }, handler.ToProtoBinary)
})

// V2 returns the OpenAPI 2.0 document of a server. It describes the kinds that are served by
// default, the built-in kinds in the given served versions, and the given custom resources.
func V2(served []schema.GroupVersion, custom []*Custom) (*Document, error) {
	var optional [][]byte
	for _, gv := range served {
		addition, err := read("v2/" + gv.String() + ".json")
		switch {
		case errors.Is(err, fs.ErrNotExist): // the recorded document describes it
		case err != nil:
			return nil, err
		default:
			optional = append(optional, addition)
		}
	}
	if len(optional)+len(custom) == 0 {
		return recordedV2(), nil
	}
	return newDocument(func() ([]byte, error) {
		base, err := recordedV2().JSON()
		if err != nil {
			return nil, err
		}
		additions := slices.Clone(optional)
		for _, c := range custom {
			documents, err := c.v2()
			if err != nil {
				continue // leave out this CRD; a request for its OpenAPI 3.0 document returns the error
			}
			additions = append(additions, documents...)
		}
		return merge(base, additions)
	}, handler.ToProtoBinary), nil
}
