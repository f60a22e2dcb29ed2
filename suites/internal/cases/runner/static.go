package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// reloadTimeout is how long a server may take to read a changed file. If the file system does not
// report the change, a kube-apiserver looks once a minute.
const reloadTimeout = 90 * time.Second

// changeStaticFile runs a staticFile step, which writes or removes a file of static admission
// manifests. It then waits until the step's expect.metrics are met, which is how a case sees that
// the server reloaded the file.
func (r *run) changeStaticFile(ctx context.Context, step format.Step) error {
	before, err := readMetrics(ctx, r.runner.client, step.Expect.Metrics)
	if err != nil {
		return err
	}
	content := step.StaticFile.Text
	for _, object := range step.StaticFile.Objects {
		content += "---\n" + compare.YAML(object) + "\n"
	}
	name := filepath.Join(string(step.StaticFile.Directory), r.vars.Case+".yaml")
	r.journal.addAction("(file) "+name, content)
	r.staticFiles.Insert(name)
	if err := writeStaticFile(r.runner.target.StaticDir(), name, content); err != nil {
		return fmt.Errorf("change the static manifests: %w", err)
	}
	var failures []reports.Failure
	deadline := time.Now().Add(reloadTimeout)
	err = wait.PollUntilContextCancel(ctx, eventuallyInterval, true, func(ctx context.Context) (_ bool, err error) {
		failures, err = checkMetrics(ctx, r.runner.client, step.Expect.Metrics, before)
		return len(failures) == 0 || time.Now().After(deadline), err
	})
	if err == nil {
		r.journal.fail(failures...)
	}
	return err
}

// writeStaticFile replaces a file below the target's StaticDir, or removes it if the content is empty.
func writeStaticFile(dir, name, content string) error {
	path := filepath.Join(dir, name)
	if content == "" {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	// The server must never see a half-written file, so write it outside the watched directories
	// and then rename it.
	temporary := filepath.Join(dir, filepath.Base(name))
	if err := os.WriteFile(temporary, []byte(content), 0o600); err != nil {
		return err
	}
	return os.Rename(temporary, path)
}

// removeStaticFiles removes the static admission manifests that a case wrote below dir.
func removeStaticFiles(dir string, names sets.Set[string]) (err error) {
	for name := range names {
		err = cluster.JoinErrors(err, writeStaticFile(dir, name, ""))
	}
	return err
}
