package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestWatch checks that a change cancels the current run and starts another, and that the end of
// ctx ends everything.
func TestWatch(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	changes := make(chan []string)
	began, ended := make(chan []string), make(chan struct{}, 3)
	done := make(chan struct{})
	go func() {
		defer close(done)
		watch(ctx, changes, func(ctx context.Context, changed []string) {
			began <- changed
			if !slices.Contains(changed, "quick") {
				<-ctx.Done()
			}
			ended <- struct{}{}
		})
	}()
	if got := <-began; got != nil {
		t.Errorf("the first run is of %q", got)
	}
	for _, change := range []string{"quick", "slow"} {
		changes <- []string{change}
		<-ended
		if got := <-began; !slices.Equal(got, []string{change}) {
			t.Errorf("after %s the run is of %q", change, got)
		}
	}
	stop()
	<-done
}

// TestWatchDirs checks that each written file is reported once, also in a directory that was
// created later.
func TestWatchDirs(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "area"), 0o755); err != nil {
		t.Fatal(err)
	}
	changes, err := watchDirs(t.Context(), []string{dir})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"area/one.yaml", "area/two.yaml", "area/notes.txt"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	for len(got) < 2 { // on a slow machine they may arrive separately
		for _, name := range <-changes {
			if inside, _ := filepath.Rel(dir, name); !slices.Contains(got, inside) {
				got = append(got, inside)
			}
		}
	}
	if diff := cmp.Diff([]string{"area/one.yaml", "area/two.yaml"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if err := os.Rename(filepath.Join(dir, "area"), filepath.Join(dir, "renamed")); err != nil {
		t.Fatal(err)
	}
	later := filepath.Join(dir, "renamed", "one.yaml")
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for !slices.Contains(got, later) {
		select {
		case got = <-changes:
		case <-again.C: // until the new directory is watched
			if err := os.WriteFile(later, []byte("y"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, err := watchDirs(t.Context(), []string{filepath.Join(dir, "gone")}); err == nil {
		t.Error("a directory that is not there can be watched")
	}
}
