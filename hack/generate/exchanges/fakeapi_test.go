package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/hack/generate/internal/exchange"
)

// fakeapi answers the requests in fakeapi/testdata/exchanges like the kube-apiserver that they were
// recorded from.
func TestExchanges(t *testing.T) {
	files, err := filepath.Glob(filepath.Join("../../../fakeapi", directory, "*.txt"))
	if err != nil || len(files) == 0 {
		t.Fatal("no files: ", err)
	}
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{Storage: fakeapi.Storage{Dir: usedDataDir(t)}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		file, err := exchange.Parse(data)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			for _, c := range file.Cases {
				t.Run(c.Name, func(t *testing.T) {
					t.Parallel()
					responses, err := c.Play(t.Context(), server.RESTConfig())
					if err != nil {
						t.Fatalf("%s: %v", path, err)
					}
					for i, step := range c.Steps {
						got, want := responses[i], step.Response
						if step.Deviation != "" {
							if slices.Equal(got, want) {
								t.Errorf("%s:%d: fakeapi answers like the real server, without the deviation %q", path,
									step.Line, step.Deviation)
							}
							got, want = got[:1], want[:1]
						}
						if diff := cmp.Diff(want, got); diff != "" {
							t.Errorf("%s:%d (-real +fakeapi):\n%s", path, step.Line, diff)
						}
					}
				})
			}
		})
	}
}

// usedDataDir returns a data directory whose resource versions are large. The comparison could mistake
// other numbers in messages for small ones.
func usedDataDir(t *testing.T) string {
	dir := t.TempDir()
	db, err := bbolt.Open(filepath.Join(dir, "gatehouse.db"), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucket([]byte("/registry"))
		if err != nil {
			return err
		}
		return bucket.SetSequence(1_000_000)
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}
