package undertest

import (
	"fmt"
	"io"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Load reads the manifests, the samples and the tables that Config names.
func (w *Webhook) Load(sandbox *source.Sandbox, stdin io.Reader) error {
	objects, err := sandbox.Read(stdin, w.Config.ResolveEach(w.Config.Manifests)...)
	if err != nil {
		return err
	}
	var written []manifest.Object
	for _, path := range w.Config.ResolveEach(w.Config.Samples) {
		found, err := sandbox.Read(nil, path)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			return fmt.Errorf("samples: %s has no objects: if it has tables, name it in --tests or in tests", path)
		}
		written = append(written, found...)
	}
	if len(w.Config.Tests) > 0 {
		w.Tables, err = tables.Load(tables.Options{Bind: true, Sandbox: sandbox}, w.Config.ResolveEach(w.Config.Tests)...)
		if err != nil {
			return err
		}
	}
	others := slices.Clone(written)
	for _, table := range w.Tables.Tables {
		for _, m := range table.Manifests {
			others = append(others, *m)
		}
	}
	for _, o := range others { // the process may need all CRDs when it starts
		if o.IsCRD() && !hasID(objects, o.ID()) {
			objects = append(objects, o)
		}
	}
	for _, o := range written {
		if !o.IsCRD() {
			w.Written = append(w.Written, &check.Sample{Object: o.Object, Source: check.Admitted, Position: o.Position})
		}
	}
	w.omitFromTables(objects)
	if w.Manifests, err = manifests.New(objects); err == nil && w.Config.Run != nil {
		w.Manifests.ServerPort = w.Config.Run.Port
	}
	return err
}

func hasID(objects []manifest.Object, id manifest.ID) bool {
	return slices.ContainsFunc(objects, func(o manifest.Object) bool { return o.ID() == id })
}

// omitFromTables removes the manifests of tables that are installed anyway, and all policies and webhooks.
func (w *Webhook) omitFromTables(installed []manifest.Object) {
	isOmitted := func(m *manifest.Object) bool { return m.IsAdmissionConfiguration() || hasID(installed, m.ID()) }
	for _, table := range w.Tables.Tables {
		table.Manifests = slices.DeleteFunc(slices.Clone(table.Manifests), isOmitted)
	}
	for _, c := range w.Tables.Cases {
		c.Manifests = slices.DeleteFunc(slices.Clone(c.Manifests), isOmitted)
	}
}
