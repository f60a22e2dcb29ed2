package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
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

// changeStaticFile runs a step with a staticFile, and waits until the metrics are as expected.
func (r *run) changeStaticFile(ctx context.Context, step format.Step) error {
	before, err := r.runner.readMetrics(ctx, step.Expect.Metrics)
	if err != nil {
		return err
	}
	content := step.StaticFile.Text
	for _, object := range step.StaticFile.Objects {
		content += "---\n" + compare.YAML(object) + "\n"
	}
	name := filepath.Join(string(step.StaticFile.Directory), r.vars.Case+".yaml")
	r.transcript = append(r.transcript, reports.Step{Step: r.part, Request: "(file) " + name, Body: content,
		Code: http.StatusOK})
	r.staticFiles.Insert(name)
	if err := r.runner.writeStaticFile(name, content); err != nil {
		return fmt.Errorf("change the static manifests: %w", err)
	}
	var failures []reports.Failure
	deadline := time.Now().Add(reloadTimeout)
	err = wait.PollUntilContextCancel(ctx, eventuallyInterval, true, func(ctx context.Context) (_ bool, err error) {
		failures, err = r.runner.checkMetrics(ctx, step.Expect.Metrics, before)
		return len(failures) == 0 || time.Now().After(deadline), err
	})
	if err == nil {
		r.fail(failures...)
	}
	return err
}

// writeStaticFile replaces a file below the target's StaticDir, or removes it if the content is empty.
func (s *Runner) writeStaticFile(name, content string) error {
	path := filepath.Join(s.target.StaticDir(), name)
	if content == "" {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	// The server must not read a part of the file, so write it outside the directories that it watches.
	temporary := filepath.Join(s.target.StaticDir(), filepath.Base(name))
	if err := os.WriteFile(temporary, []byte(content), 0o600); err != nil {
		return err
	}
	return os.Rename(temporary, path)
}

// removeStaticFiles removes the files of a case.
func (s *Runner) removeStaticFiles(names sets.Set[string]) (err error) {
	for name := range names {
		err = cluster.JoinErrors(err, s.writeStaticFile(name, ""))
	}
	return err
}
