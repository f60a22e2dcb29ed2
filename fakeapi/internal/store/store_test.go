package store_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/storage"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

const key = "/pods/default/a"

func create(t *testing.T, pods storage.Interface, name string) *example.Pod {
	t.Helper()
	pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
	if err := pods.Create(t.Context(), "/pods/default/"+name, pod, pod, 0); err != nil {
		t.Fatal(err)
	}
	return pod
}

// label sets a label of the pod at key.
func label(t *testing.T, pods storage.Interface, value string) {
	t.Helper()
	err := pods.GuaranteedUpdate(t.Context(), key, &example.Pod{}, false, nil,
		storage.SimpleUpdate(func(object runtime.Object) (runtime.Object, error) {
			object.(*example.Pod).Labels = map[string]string{"label": value}
			return object, nil
		}), nil)
	if err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, pods storage.Interface) {
	t.Helper()
	err := pods.Delete(t.Context(), key, &example.Pod{}, nil, storage.ValidateAllObjectFunc, nil,
		storage.DeleteOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

func TestWritten(t *testing.T) {
	var pods *store.Resource
	var got []string
	s := store.New(store.Options{Written: func(_ context.Context, change store.Change) {
		_, err := pods.Find(key) // the write is visible, and there is no lock
		pod := change.Object.(*example.Pod)
		got = append(got, fmt.Sprint(change.Type, change.Replaced, change.Revision,
			pod.ResourceVersion, pod.Labels["label"], storage.IsNotFound(err)))
	}})
	pods = s.Resource(podConfig(newCodec()))
	create(t, pods, "a")
	label(t, pods, "x")
	label(t, pods, "x") // writes nothing
	remove(t, pods)
	want := []string{
		fmt.Sprint(watch.Added, 0, 2, "2", "", false),
		fmt.Sprint(watch.Modified, 2, 3, "3", "x", false),
		fmt.Sprint(watch.Deleted, 3, 4, "4", "x", true),
	}
	if !slices.Equal(got, want) {
		t.Errorf("got changes %q, want %q", got, want)
	}
}

func TestReplace(t *testing.T) {
	s, pods := newPods()
	create(t, pods, "a")
	replace := func(change func(pod *example.Pod) *example.Pod) *example.Pod {
		t.Helper()
		if err := pods.Replace(t.Context(), key, func(stored runtime.Object) runtime.Object {
			return change(stored.(*example.Pod))
		}); err != nil {
			t.Fatal(err)
		}
		found, err := pods.Find(key)
		if err != nil {
			t.Fatal(err)
		}
		return found.(*example.Pod)
	}
	before := s.Revision()
	replaced := replace(func(pod *example.Pod) *example.Pod {
		changed := *pod
		changed.Labels = map[string]string{"label": "x"}
		return &changed
	})
	if replaced.Labels["label"] != "x" || replaced.ResourceVersion != fmt.Sprint(before+1) {
		t.Errorf("got %v after revision %d", replaced, before)
	}
	decoded, _, err := newCodec().Decode(pods.Data(key), nil, &example.Pod{})
	if err != nil || decoded.(*example.Pod).Labels["label"] != "x" {
		t.Errorf("stored %v, %v", decoded, err)
	}
	if same := replace(func(pod *example.Pod) *example.Pod { return pod }); same != replaced ||
		s.Revision() != before+1 {
		t.Errorf("the unchanged pod was written again: %v", same)
	}
	if err := pods.Replace(t.Context(), "/pods/default/b", nil); !storage.IsNotFound(err) {
		t.Errorf("got error %v for a missing pod, want not found", err)
	}
}

func TestStored(t *testing.T) {
	s, pods := newPods()
	create(t, pods, "b")
	create(t, pods, "a")
	stored := func(pods *store.Resource, below string) []runtime.Object {
		t.Helper()
		objects, revision, err := pods.Stored(below)
		if err != nil || revision != s.Revision() {
			t.Fatalf("got revision %d and error %v, want %d", revision, err, s.Revision())
		}
		return objects
	}
	before := stored(pods, "")
	if len(before) != 2 || before[0].(*example.Pod).Name != "a" {
		t.Fatalf("got %v, want pods a and b", before)
	}
	if again := stored(pods, "/pods/default/"); !slices.Equal(again, before) {
		t.Error("the pointers to unchanged objects differ")
	}
	if other := stored(pods, "/pods/def"); len(other) != 0 {
		t.Errorf("got %v from another namespace", other)
	}
	if other := stored(s.Resource(podConfig(newCodec())), ""); len(other) != 2 || other[0] == before[0] {
		t.Error("the objects of another codec are missing or the same")
	}
	label(t, pods, "x")
	if after := stored(pods, ""); after[0] == before[0] || after[1] != before[1] {
		t.Error("the pointer to the changed object, and only that, should differ")
	}
}

func TestPut(t *testing.T) {
	s, pods := newPods()
	for _, name := range []string{"old", "new"} {
		data := fmt.Sprintf(`{"kind":"Pod","apiVersion":"example.apiserver.k8s.io/v1",
			"metadata":{"name":%q,"resourceVersion":"12345"}}`, name)
		if err := pods.Put(t.Context(), key, []byte(data)); err != nil {
			t.Fatal(err)
		}
		var pod example.Pod
		if err := pods.Get(t.Context(), key, storage.GetOptions{}, &pod); err != nil {
			t.Fatal(err)
		}
		if pod.Name != name || pod.ResourceVersion != fmt.Sprint(s.Revision()) {
			t.Errorf("got %s with resource version %s, want %s with %d", pod.Name, pod.ResourceVersion, name,
				s.Revision())
		}
	}
}

func TestUnstructured(t *testing.T) {
	config := podConfig(unstructured.UnstructuredJSONScheme)
	config.New = func() runtime.Object { return &unstructured.Unstructured{} }
	pods := store.New(store.Options{}).Resource(config)
	if err := pods.Put(t.Context(), key,
		[]byte(`{"kind":"Pod","apiVersion":"v1","metadata":{"name":"a"}}`)); err != nil {
		t.Fatal(err)
	}
	stored, err := pods.Find(key)
	if err != nil {
		t.Fatal(err)
	}
	want := stored.DeepCopyObject()

	var list unstructured.UnstructuredList
	opts := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	if err := pods.GetList(t.Context(), "/pods", opts, &list); err != nil {
		t.Fatal(err)
	}
	list.Items[0].SetKind("Changed")
	w, err := pods.Watch(t.Context(), "/pods", opts)
	if err != nil {
		t.Fatal(err)
	}
	(<-w.ResultChan()).Object.(*unstructured.Unstructured).SetName("changed")
	if fmt.Sprint(stored) != fmt.Sprint(want) {
		t.Errorf("clients changed the stored object to %v", stored)
	}
}

func TestStoppedWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, pods := newPods()
		w, err := pods.Watch(t.Context(), "/pods", storage.ListOptions{Recursive: true, Predicate: storage.Everything})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		w.Stop()
		create(t, pods, "a")
		if event, ok := <-w.ResultChan(); ok {
			t.Errorf("got event %v after the watch was stopped", event)
		}
	})
}

func TestSlowWatch(t *testing.T) {
	_, pods := newPods()
	opts := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	w, err := pods.Watch(t.Context(), "/pods", opts)
	if err != nil {
		t.Fatal(err)
	}
	data := []byte(`{"kind":"Pod","apiVersion":"example.apiserver.k8s.io/v1"}`)
	for range 33_000 {
		if err := pods.Put(t.Context(), key, data); err != nil {
			t.Fatal(err)
		}
	}
	var last watch.Event
	for event := range w.ResultChan() {
		last = event
	}
	if status, ok := last.Object.(*metav1.Status); !ok || status.Reason != metav1.StatusReasonExpired {
		t.Errorf("the last event of a slow watch is %v, want status %s", last, metav1.StatusReasonExpired)
	}
	opts.ResourceVersion, opts.ResourceVersionMatch = "2", metav1.ResourceVersionMatchExact
	if err := pods.GetList(t.Context(), "/pods", opts, &example.PodList{}); !apierrors.IsResourceExpired(err) {
		t.Errorf("a list at a forgotten revision returned %v, want status %s", err, metav1.StatusReasonExpired)
	}
}

// The limit of the history is in bytes, and for all resources together.
func TestHistoryOfLargeObjects(t *testing.T) {
	s, pods := newPods()
	first := create(t, pods, "a")
	label(t, pods, "x")
	latest := pods.LatestChange()
	config := podConfig(newCodec())
	config.Prefix = "/others"
	others := s.Resource(config)
	for range 40 {
		if err := others.Put(t.Context(), "/others/a", make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	if remembered := s.Revision() - uint64(others.CompactRevision()); remembered != 31 {
		t.Errorf("the store remembers %d updates of 1 MiB, want 31", remembered)
	}
	if err := listAt(t, pods, first.ResourceVersion); !apierrors.IsResourceExpired(err) {
		t.Errorf("a list before a forgotten change returned %v, want status 410", err)
	}
	if err := listAt(t, pods, fmt.Sprint(latest)); err != nil || pods.LatestChange() != latest {
		t.Errorf("a list after the last change returned %v; the last change is %d, want %d",
			err, pods.LatestChange(), latest)
	}
}

func listAt(t *testing.T, pods storage.Interface, resourceVersion string) error {
	return pods.GetList(t.Context(), "/pods", storage.ListOptions{Recursive: true, Predicate: storage.Everything,
		ResourceVersion: resourceVersion, ResourceVersionMatch: metav1.ResourceVersionMatchExact}, &example.PodList{})
}

func TestRemoveIfEmpty(t *testing.T) {
	s, pods := newPods()
	prefix := podConfig(nil).Prefix
	created := create(t, pods, "a")
	s.RemoveIfEmpty(prefix)
	remove(t, pods)
	s.RemoveIfEmpty(prefix)
	if err := pods.Create(t.Context(), key, &example.Pod{}, nil, 0); !apierrors.IsNotFound(err) {
		t.Errorf("a write that would be lost returned %v, want status 404", err)
	}
	pods = s.Resource(podConfig(newCodec()))
	create(t, pods, "a")
	if err := listAt(t, pods, created.ResourceVersion); !apierrors.IsResourceExpired(err) {
		t.Errorf("a list from before the removal returned %v, want status 410", err)
	}
}

// A watch gets the changes in its scope and no others. It does not matter that the store has forgotten changes in
// other scopes meanwhile.
func TestWatchesOfScopes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, pods := newPods()
		tests := []struct {
			key       string
			recursive bool
			want      []string
			watch     watch.Interface
		}{
			{key: "/pods", recursive: true, want: []string{"nn/a", "n/ab", "n/a"}},
			{key: "/pods/n", recursive: true, want: []string{"n/ab", "n/a"}},
			{key: "/pods/n", recursive: true, want: []string{"n/ab", "n/a"}},
			{key: "/pods/n/a", want: []string{"n/a"}},
			{key: "/pods/other", recursive: true},
		}
		for i, test := range tests {
			opts := storage.ListOptions{Recursive: test.recursive, Predicate: storage.Everything}
			w, err := pods.Watch(t.Context(), test.key, opts)
			if err != nil {
				t.Fatal(err)
			}
			tests[i].watch = w
		}
		for _, name := range []string{"nn/a", "n/ab", "n/a"} {
			synctest.Wait() // until all watches wait for a change
			pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}}
			if err := pods.Create(t.Context(), "/pods/"+name, pod, nil, 0); err != nil {
				t.Fatal(err)
			}
			s.Compact(s.Revision() - 1)
		}
		synctest.Wait()
		for _, test := range tests {
			test.watch.Stop()
			var got []string
			for event := range test.watch.ResultChan() {
				if pod, ok := event.Object.(*example.Pod); ok {
					got = append(got, pod.Name)
				} else {
					t.Errorf("the watch of %s got %v", test.key, event)
				}
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("the watch of %s got %q, want %q", test.key, got, test.want)
			}
		}
		if count := pods.Pauses(); count != 0 {
			t.Errorf("%d pauses are left after all watches have ended", count)
		}
	})
}

func TestBookmark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, pods := newPods()
		opts := storage.ListOptions{Predicate: storage.Everything}
		opts.Predicate.AllowWatchBookmarks = true
		w, err := pods.Watch(t.Context(), key, opts)
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		create(t, pods, "b")
		event := <-w.ResultChan()
		revision, err := pods.Versioner().ObjectResourceVersion(event.Object)
		if err != nil || event.Type != watch.Bookmark || revision != s.Revision() {
			t.Errorf("got %v, want a bookmark at %d", event, s.Revision())
		}
		if passed := time.Since(start); passed != time.Minute {
			t.Errorf("the bookmark came after %v", passed)
		}
	})
}

func TestCorruptObject(t *testing.T) {
	_, pods := newPods()
	create(t, pods, "b")
	if err := pods.Put(t.Context(), key, []byte("{")); err != nil {
		t.Fatal(err)
	}
	if err := pods.Get(t.Context(), key, storage.GetOptions{}, &example.Pod{}); !storage.IsCorruptObject(err) {
		t.Errorf("Get returned %v, want the error of a corrupt object", err)
	}
	if _, _, err := pods.Stored(""); !storage.IsCorruptObject(err) {
		t.Errorf("Stored returned %v, want the error of a corrupt object", err)
	}
	opts := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	err := pods.GetList(t.Context(), "/pods", opts, &example.PodList{})
	if apierrors.ReasonForError(err) != metav1.StatusReasonStoreReadError {
		t.Fatalf("GetList returned %v, want status %s", err, metav1.StatusReasonStoreReadError)
	}
	causes := err.(apierrors.APIStatus).Status().Details.Causes
	if len(causes) != 1 || causes[0].Field != "/registry"+key {
		t.Errorf("got causes %v, want one for %s", causes, key)
	}
}

// writingCodec calls a function before it decodes an object.
type writingCodec struct {
	runtime.Codec
	write func()
}

func (c *writingCodec) Decode(
	data []byte, defaults *schema.GroupVersionKind, into runtime.Object,
) (runtime.Object, *schema.GroupVersionKind, error) {
	c.write()
	return c.Codec.Decode(data, defaults, into)
}

func TestListDuringWrites(t *testing.T) {
	s, pods := newPods()
	create(t, pods, "a")
	last := create(t, pods, "b")
	writes := 0
	writing := s.Resource(podConfig(&writingCodec{newCodec(), func() {
		writes++
		create(t, pods, fmt.Sprint("c", writes))
	}}))
	list := func(opts storage.ListOptions) example.PodList {
		t.Helper()
		opts.Recursive, opts.Predicate = true, storage.Everything
		var list example.PodList
		if err := writing.GetList(context.Background(), "/pods", opts, &list); err != nil {
			t.Fatal(err)
		}
		return list
	}
	first := list(storage.ListOptions{})
	if len(first.Items) != 2 || first.ResourceVersion != last.ResourceVersion || writes != 2 {
		t.Errorf("got %d pods at %s after %d writes, want 2 at %s",
			len(first.Items), first.ResourceVersion, writes, last.ResourceVersion)
	}
	exact := list(storage.ListOptions{
		ResourceVersion: first.ResourceVersion, ResourceVersionMatch: metav1.ResourceVersionMatchExact,
	})
	if fmt.Sprint(exact) != fmt.Sprint(first) {
		t.Errorf("the same list at its resource version is %v, want %v", exact, first)
	}
}
