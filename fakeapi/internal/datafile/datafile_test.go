package datafile_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/datafile"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

func open(t *testing.T, directory string) *datafile.File {
	t.Helper()
	file, err := datafile.Open(directory)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() }) // some tests close it themselves
	return file
}

func write(t *testing.T, to store.Backend, key string, revision uint64, data string) {
	t.Helper()
	if err := to.Write(store.Record{Key: key, Revision: revision, Data: []byte(data)}); err != nil {
		t.Fatal(err)
	}
}

func checkContent(t *testing.T, backend store.Backend, want store.Snapshot) {
	t.Helper()
	got, err := backend.Load()
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOpen(t *testing.T) {
	directory := t.TempDir() + "/new"
	first := open(t, directory)
	synctest.Test(t, func(t *testing.T) { // Open waits for the other process
		_, err := datafile.Open(directory)
		if !errors.Is(err, datafile.ErrUnavailable) || !strings.Contains(err.Error(), "another process uses it") {
			t.Errorf("opening it twice: %v", err)
		}
	})
	write(t, first.Section("a"), "/b", 2, "two")
	write(t, first.Section("a"), "/a", 3, "three")
	write(t, first.Section("b"), "/a", 2, "other")
	write(t, first.Section("a"), "/b", 4, "")
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second := open(t, directory)
	want := store.Snapshot{Revision: 4, Records: []store.Record{{Key: "/a", Revision: 3, Data: []byte("three")}}}
	checkContent(t, second.Section("a"), want)
	checkContent(t, second.Section("c"), store.Snapshot{})
}

func TestDamagedFile(t *testing.T) {
	directory := t.TempDir()
	file := open(t, directory)
	write(t, file.Section("a"), "/a", 2, strings.Repeat("two", 10_000))
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	good, err := os.ReadFile(filepath.Join(directory, "gatehouse.db"))
	if err != nil {
		t.Fatal(err)
	}
	page := os.Getpagesize()
	object := bytes.Index(good, []byte("two")) / page * page
	for name, damaged := range map[string]struct{ from, to int }{
		"object":     {object, object + page},
		"everything": {2 * page, len(good)}, // except the pages that identify the format
	} {
		t.Run(name, func(t *testing.T) {
			content := bytes.Clone(good)
			clear(content[damaged.from:damaged.to])
			directory := t.TempDir()
			if err := os.WriteFile(filepath.Join(directory, "gatehouse.db"), content, 0o600); err != nil {
				t.Fatal(err)
			}
			file, err := datafile.Open(directory)
			if err == nil {
				_, err = file.Section("a").Load()
				file.Close()
			}
			if err == nil || !strings.Contains(err.Error(), "gatehouse.db is damaged: remove it") {
				t.Errorf("error %v, want that the file is damaged", err)
			}
		})
	}
}

func TestTruncatedFile(t *testing.T) {
	directory := t.TempDir()
	file, err := datafile.OpenTemporary(directory) // its file has no spare room at the end
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		write(t, file.Section("a"), fmt.Sprint("/", i), uint64(2+i), strings.Repeat("x", 5000))
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(directory, "gatehouse.db")
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	for size := info.Size() - 1; size >= 0; size = (size+1023)/1024*1024 - 1024 {
		if err := os.Truncate(path, size); err != nil {
			t.Fatal(err)
		}
		file, err := datafile.Open(directory)
		if err == nil {
			file.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "gatehouse.db is damaged: remove it") {
			t.Errorf("%d of %d bytes: error %v, want that the file is damaged", size, info.Size(), err)
		}
	}
}

// serve serves a file until the returned function is called.
func serve(t *testing.T, file *datafile.File, address string) (served string, stop func()) {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- datafile.Serve(ctx, listener, file) }()
	return listener.Addr().String(), func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func client(t *testing.T, address, section string) *datafile.Client {
	t.Helper()
	c := datafile.NewClient(address, section)
	t.Cleanup(func() { _ = c.Close() }) // the connection may be lost
	return c
}

func TestClient(t *testing.T) {
	file := open(t, t.TempDir())
	address, stop := serve(t, file, "127.0.0.1:0")
	first, other := client(t, address, "a"), client(t, address, "b")
	checkContent(t, first, store.Snapshot{})
	checkContent(t, other, store.Snapshot{})
	write(t, first, "/a", 2, "two")
	write(t, other, "/a", 2, "other")

	second := client(t, address, "a")
	checkContent(t, second,
		store.Snapshot{Revision: 2, Records: []store.Record{{Key: "/a", Revision: 2, Data: []byte("two")}}})
	write(t, second, "/a", 2, "two")
	err := first.Write(store.Record{Key: "/a", Revision: 3})
	if err == nil || !strings.Contains(err.Error(), "another API server uses the prefix a") {
		t.Errorf("the first client writes after the second one has written: %v", err)
	}

	stop()
	if err := second.Write(store.Record{Key: "/a", Revision: 3}); err == nil {
		t.Error("a write without a server succeeds")
	}
	_, stop = serve(t, file, address)
	defer stop()
	write(t, second, "/a", 3, "three")
	write(t, file.Section("b"), "/a", 9, "foreign")
	err = other.Write(store.Record{Key: "/a", Revision: 3})
	if err == nil || !strings.Contains(err.Error(), "has data of revision 9: want 2") {
		t.Errorf("a client connects again after a foreign write: %v", err)
	}
	checkContent(t, file.Section("a"),
		store.Snapshot{Revision: 3, Records: []store.Record{{Key: "/a", Revision: 3, Data: []byte("three")}}})
}

func TestReaderDoesNotStopWrites(t *testing.T) {
	address, stop := serve(t, open(t, t.TempDir()), "127.0.0.1:0")
	defer stop()
	writer, reader := client(t, address, "a"), client(t, address, "a")
	checkContent(t, writer, store.Snapshot{})
	checkContent(t, reader, store.Snapshot{})
	write(t, writer, "/a", 2, "two")
	if err := reader.Write(store.Record{Key: "/b", Revision: 2}); err == nil {
		t.Error("a client that has missed a write can write")
	}
	write(t, writer, "/a", 3, "three")
}
