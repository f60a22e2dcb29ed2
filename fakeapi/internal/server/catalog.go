package server

import (
	"bytes"
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// catalog is the content of discovery for one set of resources. It never changes.
type catalog struct {
	resources []*registry.Resource
	// groups are all served groups, and listed those that the root documents have.
	groups, listed []registry.Group
	// versions has the resources and subresources of each group version.
	versions   map[schema.GroupVersion][]metav1.APIResource
	aggregated map[string]func() (*aggregatedDocument, error) // by root path: /api or /apis
}

func newCatalog(resources []*registry.Resource, groups, listed []registry.Group) *catalog {
	c := &catalog{
		resources: resources, groups: groups, listed: listed, versions: map[schema.GroupVersion][]metav1.APIResource{},
		aggregated: map[string]func() (*aggregatedDocument, error){},
	}
	for _, r := range resources {
		gv := r.GVR.GroupVersion()
		c.versions[gv] = append(c.versions[gv], r.Discovery)
	}
	for _, root := range []string{"/api", "/apis"} {
		c.aggregated[root] = sync.OnceValues(func() (*aggregatedDocument, error) { return c.aggregate(root) })
	}
	return c
}

// aggregate returns the aggregated document of a root path.
func (c *catalog) aggregate(root string) (*aggregatedDocument, error) {
	list := &apidiscoveryv2.APIGroupDiscoveryList{Items: []apidiscoveryv2.APIGroupDiscovery{}}
	for _, group := range c.listed {
		if (group.Name == "") != (root == "/api") {
			continue
		}
		item := apidiscoveryv2.APIGroupDiscovery{ObjectMeta: metav1.ObjectMeta{Name: group.Name}}
		for _, version := range group.Versions {
			gv := schema.GroupVersion{Group: group.Name, Version: version}
			resources, err := endpoints.ConvertGroupVersionIntoToDiscovery(c.versions[gv])
			if err != nil {
				return nil, fmt.Errorf("describe %s: %w", gv, err)
			}
			item.Versions = append(item.Versions, apidiscoveryv2.APIVersionDiscovery{
				Version: version, Resources: resources, Freshness: apidiscoveryv2.DiscoveryFreshnessCurrent,
			})
		}
		list.Items = append(list.Items, item)
	}
	data, err := json.Marshal(list)
	if err != nil {
		return nil, fmt.Errorf("encode the discovery document: %w", err)
	}
	return &aggregatedDocument{Object: list, etag: fmt.Sprintf("%X", sha512.Sum512(data))}, nil
}

// aggregatedDocument is an APIGroupDiscoveryList that is encoded once for each media type and version.
type aggregatedDocument struct {
	runtime.Object
	etag    string
	encoded sync.Map // from runtime.Identifier to []byte
}

var _ runtime.CacheableObject = (*aggregatedDocument)(nil)

// GetObject implements runtime.CacheableObject.
func (d *aggregatedDocument) GetObject() runtime.Object { return d.DeepCopyObject() }

// CacheEncode implements runtime.CacheableObject.
func (d *aggregatedDocument) CacheEncode(
	encoder runtime.Identifier, encode func(runtime.Object, io.Writer) error, w io.Writer,
) error {
	data, ok := d.encoded.Load(encoder)
	if !ok {
		var buffer bytes.Buffer
		if err := encode(d.GetObject(), &buffer); err != nil { // a copy, because the encoder sets the kind
			return err
		}
		data = buffer.Bytes()
		d.encoded.Store(encoder, data)
	}
	_, err := w.Write(data.([]byte))
	return err
}
