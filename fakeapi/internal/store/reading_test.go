package store_test

import (
	"fmt"
	"io"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/apis/example"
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
		err := pods.Get(store.WithReading(t.Context(), reading), "/pods/default/"+name, storage.GetOptions{}, &example.Pod{})
		if err != nil {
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
	ctx, all := store.WithReading(t.Context(), reading), storage.ListOptions{Recursive: true, Predicate: storage.Everything}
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
func TestReadingIsIgnored(t *testing.T) {
	config := podConfig(newCodec())
	config.DecodeEachGet = true
	pods := store.New(store.Options{}).Resource(config)
	create(t, pods, "a")
	reading, pod := &store.Reading{}, &example.Pod{}
	err := pods.Get(store.WithReading(t.Context(), reading), key, storage.GetOptions{}, pod)
	if err != nil || pod.Name != "a" || len(reading.Versions) > 0 {
		t.Errorf("got the pod %q and %d versions, error %v", pod.Name, len(reading.Versions), err)
	}
}
