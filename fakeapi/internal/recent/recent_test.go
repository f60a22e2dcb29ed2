package recent_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/recent"
)

func TestLog(t *testing.T) {
	log := recent.New[int](2)
	for _, add := range []struct {
		key   string
		value int
	}{{"a", 1}, {"b", 2}, {"a", 3}, {"c", 4}} {
		log.Add(add.key, add.value)
	}
	for key, want := range map[string][]int{"a": nil, "b": {2}, "c": {4}, "never": nil} {
		if got := log.Get(key); !slices.Equal(got, want) {
			t.Errorf("Get(%q) = %v, want %v", key, got, want)
		}
	}
}

func TestNilLog(t *testing.T) {
	log := recent.New[int](-1)
	log.Add("a", 1)
	if got := log.Get("a"); log != nil || got != nil {
		t.Errorf("got %v from log %v, want nil", got, log)
	}
}

func TestLogKeepsOrderWithinKey(t *testing.T) {
	log := recent.New[string](1)
	var want []string
	for i := range 5 {
		value := fmt.Sprint(i)
		log.Add("k", value)
		want = append(want, value)
	}
	got := log.Get("k")
	if !slices.Equal(got, want) {
		t.Errorf("Get = %v, want %v", got, want)
	}
	got[0] = "changed by the caller"
	if again := log.Get("k"); !slices.Equal(again, want) {
		t.Errorf("Get after a caller changed its slice = %v, want %v", again, want)
	}
}

func TestLogHasLimitInBytes(t *testing.T) {
	log := recent.New[[]byte](100)
	value := make([]byte, recent.MaxBytes*2/5)
	kept := func() []int { return []int{len(log.Get("a")), len(log.Get("b")), len(log.Get("c"))} }
	for _, key := range []string{"a", "b", "c"} {
		log.Add(key, value)
	}
	if got, want := kept(), []int{0, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("after Add, the keys have %v values, want %v", got, want)
	}
	log.Grow("c", len(value))
	if got, want := kept(), []int{0, 0, 1}; !slices.Equal(got, want) {
		t.Errorf("after Grow, the keys have %v values, want %v", got, want)
	}
	log.Add("c", value) // a client can send the same Audit-ID again and again
	if got, want := kept(), []int{0, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("with one large key, the keys have %v values, want %v", got, want)
	}
}
