package store_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/storage"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// recordingEncoder writes 10,000 bytes for each pod, and records its name.
type recordingEncoder struct{ names []string }

func (e *recordingEncoder) Identifier() runtime.Identifier { return "recording" }

func (e *recordingEncoder) Encode(object runtime.Object, w io.Writer) error {
	name := object.(*example.Pod).Name
	e.names = append(e.names, name)
	_, err := fmt.Fprintf(w, "%10000s", name)
	return err
}

// get encodes the pods with these names, and returns the names of those that the store did not have.
func get(t *testing.T, pods storage.Interface, names ...string) []string {
	t.Helper()
	encoder := &recordingEncoder{}
	for _, name := range names {
		reading := &store.Reading{}
		ctx := store.WithReading(t.Context(), reading)
		if err := pods.Get(ctx, "/pods/default/"+name, storage.GetOptions{}, &example.Pod{}); err != nil {
			t.Fatal(err)
		}
		if _, err := reading.Versions[0].Encode(encoder); err != nil {
			t.Fatal(err)
		}
	}
	return encoder.names
}

func TestReadsShareAnEncoding(t *testing.T) {
	_, pods := newPods()
	create(t, pods, "a")
	if encoded := get(t, pods, "a", "a"); len(encoded) != 1 {
		t.Errorf("two gets have encoded %v", encoded)
	}
	reading, encoder := &store.Reading{}, &recordingEncoder{}
	ctx := store.WithReading(t.Context(), reading)
	all := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	if err := pods.GetList(ctx, "/pods", all, &example.PodList{}); err != nil {
		t.Fatal(err)
	}
	if _, err := reading.Versions[0].Encode(encoder); err != nil {
		t.Fatal(err)
	}
	events := 0
	for range 2 {
		watching, err := pods.Watch(ctx, "/pods", all)
		if err != nil {
			t.Fatal(err)
		}
		defer watching.Stop()
		object := (<-watching.ResultChan()).Object.(runtime.CacheableObject)
		err = object.CacheEncode("event", func(embedded runtime.Object, w io.Writer) error {
			events++
			return embedded.(runtime.CacheableObject).CacheEncode(encoder.Identifier(), encoder.Encode, w)
		}, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(encoder.names) > 0 || events != 1 {
		t.Errorf("a list and two watches have encoded %v and %d events, want only one event", encoder.names, events)
	}
}

// requestFor returns the context of a new request for a resource.
func requestFor(ctx context.Context, resource string) context.Context {
	return request.WithRequestInfo(ctx, &request.RequestInfo{Resource: resource})
}

func TestOtherRequestsDoNotGiveTheResponse(t *testing.T) {
	nested, binding := &store.Writing{}, &store.Writing{}
	for writing, ctx := range map[*store.Writing]context.Context{
		nested:  requestFor(store.WithWriting(requestFor(t.Context(), "pods"), nested), "pods"),
		binding: store.WithWriting(requestFor(t.Context(), "bindings"), binding),
	} {
		_, pods := newPods()
		pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "a"}}
		if err := pods.Create(ctx, key, pod, pod, 0); err != nil {
			t.Fatal(err)
		}
		writing.Keep((&recordingEncoder{}).Identifier(), []byte("another object"))
		if encoded := get(t, pods, "a"); len(encoded) != 1 {
			t.Errorf("the first get has encoded %v, want a", encoded)
		}
	}
}

func TestReadsUseTheResponseToAWrite(t *testing.T) {
	_, pods := newPods()
	writing := &store.Writing{}
	pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "a"}}
	if err := pods.Create(store.WithWriting(requestFor(t.Context(), "pods"), writing), key, pod, pod, 0); err != nil {
		t.Fatal(err)
	}
	writing.Keep((&recordingEncoder{}).Identifier(), []byte("the response"))
	if encoded := get(t, pods, "a"); len(encoded) > 0 {
		t.Errorf("the first get has encoded %v", encoded)
	}
	label(t, pods, "x")
	if encoded := get(t, pods, "a"); len(encoded) != 1 {
		t.Errorf("the get after another write has encoded %v, want a", encoded)
	}
}

func TestLimitOfEncodings(t *testing.T) {
	s, pods := newPods()
	s.LimitEncodings(25_000)
	for _, name := range []string{"a", "b", "c"} {
		create(t, pods, name)
	}
	want := []string{"a", "b", "c", "b"} // c replaces b, which is the least recently used
	if got := get(t, pods, "a", "b", "a", "c", "a", "b"); !slices.Equal(got, want) {
		t.Errorf("encoded %v, want %v", got, want)
	}
	both := s.EncodingBytes()
	label(t, pods, "x")
	if got := s.EncodingBytes(); got != both/2 {
		t.Errorf("%d bytes after one of two objects has changed, want %d", got, both/2)
	}
	s.ClearDecoded("")
	if got := s.EncodingBytes(); got != 0 {
		t.Errorf("%d bytes after ClearDecoded", got)
	}
}

// The store keeps no encoding of what a conversion webhook returned.
func TestConvertedObjectsAreEncodedAgain(t *testing.T) {
	config := podConfig(newCodec())
	config.DecodeEachGet = true
	s := store.New(store.Options{})
	pods := s.Resource(config)
	create(t, pods, "a")
	if encoded := get(t, pods, "a", "a"); len(encoded) != 2 || s.EncodingBytes() > 0 {
		t.Errorf("two gets have encoded %v, and the store keeps %d bytes", encoded, s.EncodingBytes())
	}
}

// A list has exactly the objects that its selector matches, also if earlier lists have cached their labels.
func TestSelectors(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	_, pods := newPods()
	var stored []*example.Pod
	for i := range 60 {
		// The keys of the other namespaces are just before and after those of the listed one.
		namespace := []string{"default", "default-a", "default0"}[i%3]
		pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: fmt.Sprintf("p%02d", i), Labels: map[string]string{},
		}}
		for range random.IntN(4) {
			pod.Labels[fmt.Sprint("k", random.IntN(3))] = fmt.Sprint(random.IntN(3))
		}
		if err := pods.Create(t.Context(), "/pods/"+namespace+"/"+pod.Name, pod, pod, 0); err != nil {
			t.Fatal(err)
		}
		stored = append(stored, pod)
	}
	forms := []string{"KEY=VALUE", "KEY==VALUE", "KEY!=VALUE", "KEY in (VALUE)", "KEY in (VALUE,1)", "KEY notin (VALUE)",
		"KEY", "!KEY", "KEY>VALUE"}
	for range 500 {
		var requirements []string
		for range random.IntN(3) {
			fill := strings.NewReplacer("KEY", fmt.Sprint("k", random.IntN(3)), "VALUE", fmt.Sprint(random.IntN(3)))
			requirements = append(requirements, fill.Replace(forms[random.IntN(len(forms))]))
		}
		selector, err := labels.Parse(strings.Join(requirements, ","))
		if err != nil {
			t.Fatal(err)
		}
		var list example.PodList
		err = pods.GetList(t.Context(), "/pods/default", storage.ListOptions{
			Recursive: true,
			Predicate: storage.SelectionPredicate{
				Label: selector, Field: fields.Everything(), GetAttrs: storage.DefaultNamespaceScopedAttr,
			},
		}, &list)
		if err != nil {
			t.Fatal(err)
		}
		var got, want []string
		for _, pod := range list.Items {
			got = append(got, pod.Name)
		}
		for _, pod := range stored {
			if pod.Namespace == "default" && selector.Matches(labels.Set(pod.Labels)) {
				want = append(want, pod.Name)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%q selects %v, want %v", selector, got, want)
		}
	}
}
