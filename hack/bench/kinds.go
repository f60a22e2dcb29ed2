package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// kind is a kind whose objects have the spec of a Deployment.
type kind struct {
	name     string
	gvk      schema.GroupVersionKind
	resource string
	accept   string // the Accept header of requests
	isCustom bool
}

// preferred is the Accept header of the generated clients.
const preferred = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON

var (
	deploymentKind = schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "Deployment"}
	thingKind      = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "THING"}

	deployments       = kind{"Deployments", deploymentKind, "deployments", preferred, false}
	deploymentsAsJSON = kind{"Deployments as JSON", deploymentKind, "deployments", runtime.ContentTypeJSON, false}
	custom            = kind{"custom", thingKind, "things", runtime.ContentTypeJSON, true}
)

// object returns an object with a number of containers, which have 8 variables each.
func (k kind) object(name string, size int) *unstructured.Unstructured {
	var variables, containers []any
	for i := range 8 {
		variables = append(variables, map[string]any{"name": fmt.Sprint("V", i), "value": fmt.Sprint(name, "-", i)})
	}
	for i := range size {
		containers = append(containers, map[string]any{"name": fmt.Sprint("c", i), "image": name, "env": variables})
	}
	labels := map[string]any{"name": name}
	object := &unstructured.Unstructured{Object: map[string]any{
		"metadata": map[string]any{"name": name, "labels": labels},
		"spec": map[string]any{
			"selector": map[string]any{"matchLabels": labels},
			"template": map[string]any{
				"metadata": map[string]any{"labels": labels}, "spec": map[string]any{"containers": containers},
			},
		},
	}}
	object.SetGroupVersionKind(k.gvk)
	return object
}

// ensureCRD creates a CRD that accepts any spec, unless it exists, and waits until it is served.
func (s *server) ensureCRD(ctx context.Context, group, name string) error {
	client, err := apiextensionsclient.NewForConfig(s.config)
	if err != nil {
		return err
	}
	wanted := crd(name, 0)
	wanted.Name, wanted.Spec.Group = name+"s."+group, group
	wanted.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"] = apiextensionsv1.JSONSchemaProps{
		Type: "object", XPreserveUnknownFields: new(true),
	}
	_, err = client.ApiextensionsV1().CustomResourceDefinitions().Create(ctx, wanted, metav1.CreateOptions{})
	if err != nil {
		return ignoreExisting(err)
	}
	isServed := func(ctx context.Context) (bool, error) {
		return s.client.RESTClient().Get().AbsPath("apis", group, "v1", name+"s").Do(ctx).Error() == nil, nil
	}
	return wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, time.Minute, true, isServed)
}

// kindClient sends requests for the objects of one kind.
type kindClient struct {
	server  *server
	kind    kind
	dynamic dynamic.NamespaceableResourceInterface
}

func newKindClient(ctx context.Context, s *server, k kind) (kindClient, error) {
	if k.isCustom {
		if err := s.ensureCRD(ctx, k.gvk.Group, "thing"); err != nil {
			return kindClient{}, err
		}
	}
	all, err := dynamic.NewForConfig(s.config)
	if err != nil {
		return kindClient{}, err
	}
	return kindClient{s, k, all.Resource(k.gvk.GroupVersion().WithResource(k.resource))}, nil
}

// request returns a request for the objects of a namespace.
func (c kindClient) request(method, namespace string) *rest.Request {
	return c.server.client.AppsV1().RESTClient().Verb(method).AbsPath("apis", c.kind.gvk.GroupVersion().String()).
		Namespace(namespace).Resource(c.kind.resource).SetHeader("Accept", c.kind.accept)
}

// requestFor returns a request for one object.
func (c kindClient) requestFor(method string, object *unstructured.Unstructured) *rest.Request {
	return c.request(method, object.GetNamespace()).Name(object.GetName())
}

// createOne creates an object with a number of containers in a new namespace.
func (c kindClient) createOne(ctx context.Context, size int) (*unstructured.Unstructured, error) {
	namespace, err := c.server.createNamespace(ctx)
	if err != nil {
		return nil, err
	}
	return c.dynamic.Namespace(namespace).Create(ctx, c.kind.object("one", size), metav1.CreateOptions{})
}

// fill returns a namespace with a number of objects. It creates them if no earlier row did.
func (c kindClient) fill(ctx context.Context, count, containers int) (string, error) {
	namespace := fmt.Sprint(c.kind.resource, "-", count, "-", containers)
	_, err := c.server.client.CoreV1().Namespaces().Create(ctx,
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}, metav1.CreateOptions{})
	if err != nil {
		return namespace, ignoreExisting(err)
	}
	return namespace, writeEach(count, func(name string) error {
		_, err := c.dynamic.Namespace(namespace).Create(ctx, c.kind.object(name, containers), metav1.CreateOptions{})
		return err
	})
}

// objectName returns the name of an object that fill creates.
func objectName(index int) string { return fmt.Sprint("o", index) }

// writeEach calls write with the names of a number of objects, for eight at a time.
func writeEach(count int, write func(name string) error) error {
	var writing errgroup.Group
	writing.SetLimit(8)
	for i := range count {
		writing.Go(func() error { return write(objectName(i)) })
	}
	return writing.Wait()
}

// events is the response to a watch.
type events struct {
	io.Closer
	reader *bufio.Reader
	isJSON bool
}

func (c kindClient) watch(ctx context.Context, namespace string, options metav1.ListOptions) (events, error) {
	options.Watch = true
	body, err := c.request("GET", namespace).
		SpecificallyVersionedParams(&options, metav1.ParameterCodec, metav1.SchemeGroupVersion).Stream(ctx)
	return events{body, bufio.NewReaderSize(body, 64<<10), c.kind.accept == runtime.ContentTypeJSON}, err
}

// skip reads a number of events without decoding them.
func (e events) skip(count int) error {
	for range count {
		var size uint32 // of an event in protobuf
		var err error
		if e.isJSON {
			_, err = e.reader.ReadSlice('\n')
		} else if err = binary.Read(e.reader, binary.BigEndian, &size); err == nil {
			_, err = e.reader.Discard(int(size))
		}
		if err != nil {
			return fmt.Errorf("read an event: %w", err)
		}
	}
	return nil
}
