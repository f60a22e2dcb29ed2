package target

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/restmapper"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// rawStore writes objects directly into the etcd of a kube-apiserver, through etcd's JSON gateway.
type rawStore struct {
	etcdURL string
	mapper  *restmapper.DeferredDiscoveryRESTMapper
}

// put stores a JSON object under the key that the API server uses for it. The API server stores
// protobuf itself, but it also reads JSON, in any version that it can convert. put adds a uid and a
// creationTimestamp if they are missing, since every stored object has them.
func (s *rawStore) put(ctx context.Context, data []byte) error {
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON(data); err != nil {
		return fmt.Errorf("decode the object: %w", err)
	}
	mapping, err := s.mapping(object.GroupVersionKind().GroupKind())
	if err != nil {
		return fmt.Errorf("store %s %q: %w", object.GetKind(), object.GetName(), err)
	}
	key := storageKey(mapping, object.GetNamespace(), object.GetName())
	if object.GetUID() == "" {
		object.SetUID(uuid.NewUUID())
	}
	if created := object.GetCreationTimestamp(); created.IsZero() {
		object.SetCreationTimestamp(metav1.NewTime(time.Now().Truncate(time.Second)))
	}
	value, err := object.MarshalJSON()
	if err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	body, err := json.Marshal(struct {
		Key   []byte `json:"key"`
		Value []byte `json:"value"`
	}{[]byte(key), value}) // []byte becomes base64 in JSON, as the gateway expects
	if err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.etcdURL+"/v3/kv/put", bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("store %s: etcd responded with %s: %s", key, response.Status, content)
	}
	return nil
}

// mapping finds the resource of a kind, in any version: the object's own version may no longer be
// served.
func (s *rawStore) mapping(kind schema.GroupKind) (*meta.RESTMapping, error) {
	mapping, err := s.mapper.RESTMapping(kind)
	if meta.IsNoMatchError(err) { // perhaps a custom resource that is newer than the cached discovery
		s.mapper.Reset()
		mapping, err = s.mapper.RESTMapping(kind)
	}
	return mapping, err
}

// storageKey returns the key under which kube-apiserver stores an object. Keys of custom resources
// contain the API group; keys of built-in resources do not.
func storageKey(mapping *meta.RESTMapping, namespace, name string) string {
	if mapping.Scope.Name() == meta.RESTScopeNameRoot {
		namespace = ""
	}
	resource := mapping.Resource.GroupResource()
	prefix, special := specialPrefixes[resource]
	switch {
	case special:
	case manifest.BuiltInTypes().IsGroupRegistered(resource.Group):
		prefix = resource.Resource
	default:
		prefix = path.Join(resource.Group, resource.Resource)
	}
	return path.Join("/registry", prefix, namespace, name)
}

// specialPrefixes are the key prefixes that kube-apiserver does not derive from the resource's
// name, for historical reasons.
var specialPrefixes = map[schema.GroupResource]string{
	{Resource: "replicationcontrollers"}:                "controllers",
	{Resource: "endpoints"}:                             "services/endpoints",
	{Resource: "nodes"}:                                 "minions",
	{Resource: "services"}:                              "services/specs",
	{Group: "networking.k8s.io", Resource: "ingresses"}: "ingress",
}
