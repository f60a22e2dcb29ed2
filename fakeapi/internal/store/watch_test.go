package store_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"weak"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/storage"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// A watch that nobody reads keeps only a few of its objects in memory after the store has forgotten them.
func TestMemoryOfUnreadWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, pods := newPods()
		first := putLargePods(t, pods)
		ctx := store.WithReading(t.Context(), &store.Reading{})
		w, err := pods.Watch(ctx, "/pods", storage.ListOptions{Recursive: true, Predicate: storage.Everything})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // until the buffer of the watch is full
		putLargePods(t, pods)
		s.Compact(s.Revision())
		synctest.Wait()
		runtime.GC()
		kept := 0
		for _, data := range first {
			if data.Value() != nil {
				kept++
			}
		}
		const buffer = 10 + 9 // events, and 1 MiB of first events
		if kept > buffer {
			t.Errorf("the watch keeps %d of %d replaced pods, want at most %d", kept, len(first), buffer)
		}

		var events []watch.Event
		for event := range w.ResultChan() {
			events = append(events, event)
		}
		status, ok := events[len(events)-1].Object.(*metav1.Status)
		if !ok || status.Reason != metav1.StatusReasonExpired || len(events) != buffer+1 {
			t.Errorf("got %d events and the status %v, want %d and the reason %s",
				len(events)-1, status, buffer, metav1.StatusReasonExpired)
		}
	})
}

// putLargePods creates or replaces 40 pods of 110 kB, and returns pointers to their stored data.
func putLargePods(t *testing.T, pods *store.Resource) []weak.Pointer[byte] {
	t.Helper()
	data := fmt.Appendf(nil, `{"kind":"Pod","apiVersion":"example.apiserver.k8s.io/v1","spec":{"hostname":%q}}`,
		strings.Repeat("x", 110_000))
	stored := make([]weak.Pointer[byte], 40)
	for i := range stored {
		key := fmt.Sprint("/pods/default/", i)
		if err := pods.Put(t.Context(), key, data); err != nil {
			t.Fatal(err)
		}
		stored[i] = weak.Make(&pods.Data(key)[0])
	}
	return stored
}
