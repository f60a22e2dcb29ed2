package undertest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// Load reads the manifests, the samples and the tables that Config names.
func (o *Options) Load(stdin io.Reader) error {
	objects, err := o.Sandbox.Read(stdin, o.Config.ResolveEach(o.Config.Manifests)...)
	if err != nil {
		return cmp.Or(o.misplacedTable(), err)
	}
	var written []manifest.Object
	for _, path := range o.Config.ResolveEach(o.Config.Samples) {
		found, err := o.readSamples(path)
		if err != nil {
			return err
		}
		written = append(written, found...)
	}
	if len(o.Config.Tests) > 0 {
		options := tables.Options{Bind: true, OnlyListed: true, Sandbox: o.Sandbox}
		o.Tables, err = tables.Load(options, o.Config.ResolveEach(o.Config.Tests)...)
		if err != nil {
			return err
		}
	}
	moveToSources(objects)
	moveToSources(written)
	others := slices.Clone(written)
	for _, table := range o.Tables.Tables {
		for _, m := range table.Manifests {
			others = append(others, *m)
		}
	}
	for _, object := range others { // the process may need all CRDs when it starts
		if object.IsCRD() && !hasID(objects, object.ID()) {
			objects = append(objects, object)
		}
	}
	for _, object := range written {
		if !object.IsCRD() {
			o.Written = append(o.Written, &check.Sample{
				Object: object.Object, Source: check.Admitted, Position: object.Position,
			})
		}
	}
	o.omitFromTables(objects)
	o.Manifests, err = manifests.New(objects)
	if err != nil || o.Config.Run == nil {
		return err
	}
	return o.chooseServer(o.Config.Run)
}

// misplacedTable returns an error if one of the paths for manifests has a table.
func (o *Options) misplacedTable() error {
	for _, path := range o.Config.ResolveEach(o.Config.Manifests) {
		if path == "-" || o.Sandbox.HasKustomization(path) {
			continue
		}
		found, err := tables.Load(tables.Options{OnlyListed: true, Sandbox: o.Sandbox}, path)
		if err == nil && len(found.Cases) > 0 {
			return fmt.Errorf("manifests: %s has a table: name tables in --tests, and what a cluster gets in "+
				"--manifests", path)
		}
	}
	return nil
}

// moveToSources gives each object of a kustomization the position in the file that defines it.
func moveToSources(objects []manifest.Object) {
	for i, object := range objects {
		if source.Kustomization(object) != "" {
			objects[i].Position = source.Locate(object)
		}
	}
}

// chooseServer finds the container that the program stands for.
func (o *Options) chooseServer(run *config.Run) error {
	o.Manifests.ServerPort = run.Port
	if !run.Image {
		o.Manifests.Program = run.Command[0]
	}
	if run.Workload != "" {
		if err := o.Manifests.ChooseServer(run.Workload); err != nil {
			return fmt.Errorf("workload: %w", err)
		}
	}
	o.Manifests.KeepServer()
	if run.Image && o.Manifests.ServerWorkload() == nil {
		return errors.New("image: the manifests have no workload that the Service of a webhook selects: add both to " +
			"--manifests, or name the workload with --workload")
	}
	return nil
}

// readSamples returns the objects at a path, and adds the mistakes in its files to Unreadable.
func (o *Options) readSamples(path string) ([]manifest.Object, error) {
	found, err := o.Sandbox.Read(nil, path)
	if err == nil && len(found) == 0 {
		return nil, fmt.Errorf("samples: %s has no objects: if it has tables, name it in --tests or in tests", path)
	}
	if _, missing := o.Sandbox.Stat(path); missing != nil && err != nil {
		return nil, err
	}
	invalid, err := manifest.Extract[*manifest.InvalidError](err)
	if len(found) == 0 && len(invalid) > 0 && o.Sandbox.HasKustomization(path) {
		invalid[0].Err = fmt.Errorf("%w; Gatehouse reads the samples from the files in its directory "+
			"instead, without kustomize", invalid[0].Err)
		o.Unreadable = append(o.Unreadable, invalid...)
		var files []string
		err = o.Sandbox.Walk(path, func(string) bool { return false }, func(file string) { files = append(files, file) })
		if err == nil {
			found, err = o.Sandbox.Read(nil, slices.DeleteFunc(files, source.IsKustomization)...)
		}
		invalid, err = manifest.Extract[*manifest.InvalidError](err)
	}
	unreadable, err := manifest.Extract[*fs.PathError](err)
	for _, file := range unreadable {
		invalid = append(invalid, &manifest.InvalidError{Position: manifest.Position{File: file.Path}, Err: file.Err})
	}
	o.Unreadable = append(o.Unreadable, invalid...)
	return found, err
}

func hasID(objects []manifest.Object, id manifest.ID) bool {
	return slices.ContainsFunc(objects, func(o manifest.Object) bool { return o.ID() == id })
}

// omitFromTables removes the manifests of tables that are installed anyway, and all policies and webhooks.
func (o *Options) omitFromTables(installed []manifest.Object) {
	isOmitted := func(m *manifest.Object) bool { return m.IsAdmissionConfiguration() || hasID(installed, m.ID()) }
	for _, table := range o.Tables.Tables {
		table.Manifests = slices.DeleteFunc(slices.Clone(table.Manifests), isOmitted)
	}
	for _, c := range o.Tables.Cases {
		c.Manifests = slices.DeleteFunc(slices.Clone(c.Manifests), isOmitted)
	}
}

// objects returns all objects that the author has written.
func (o *Options) objects() (objects []Object) {
	for _, object := range o.Manifests.Installed {
		objects = append(objects, object.Object)
	}
	for _, c := range o.Tables.Cases {
		objects = append(objects, runner.ObjectsOf(c)...)
	}
	return append(objects, objectsOf(o.Written)...)
}
