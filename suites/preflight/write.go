package preflight

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// The files of Options.WriteDir, and their first line.
const (
	objectsFile, podsFile = "objects.yaml", "pods.yaml"
	writtenHeader         = "# Written by gatehouse preflight --write, which replaces this file.\n"
)

// checkWriteDir returns an error if writeObjects would replace a file that it has not written.
func checkWriteDir(dir string) error {
	if dir == "" {
		return nil
	}
	for _, name := range []string{objectsFile, podsFile} {
		path := filepath.Join(dir, name)
		if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
			continue // a link is replaced, not its target
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("--write: %w", err)
		}
		if !bytes.HasPrefix(data, []byte(writtenHeader)) {
			return fmt.Errorf("--write: %s exists, and does not begin with the comment that preflight writes: "+
				"name another directory, or remove the file", path)
		}
	}
	return nil
}

// writeObjects writes the files of Options.WriteDir.
func (j *job) writeObjects() error {
	if j.WriteDir == "" {
		return nil
	}
	var objects, pods []any
	var errs []error
	add := func(list *[]any, data []byte) {
		o := manifest.Object{Unstructured: &unstructured.Unstructured{}}
		errs = append(errs, o.UnmarshalJSON(data))
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
		if len(o.GetAnnotations()) == 0 {
			o.SetAnnotations(nil)
		}
		*list = append(*list, o.WithoutIdentity())
	}
	var submissions []*submission
	for _, c := range j.checkers {
		submissions = append(submissions, c.submissions...)
	}
	for _, s := range submissions {
		if s.json != nil {
			add(&objects, s.json)
		}
		if pod := s.pod; pod != nil {
			pod.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
			data, err := json.Marshal(pod)
			add(&pods, data)
			errs = append(errs, err)
		}
	}
	for name, documents := range map[string][]any{objectsFile: objects, podsFile: pods} {
		write := func(w io.Writer) error {
			_, err := io.WriteString(w, writtenHeader)
			return cmp.Or(err, writeYAML(w, documents))
		}
		errs = append(errs, reports.WriteBelow(j.WriteDir, name, 0o600, write)) // the file can contain Secrets
	}
	return cmp.Or(errs...)
}
