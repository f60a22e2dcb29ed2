package project

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// Load reads the manifests, the samples, the tables and the CA that Config names.
func (p *Project) Load(stdin io.Reader) error {
	if err := p.readCA(); err != nil {
		return fmt.Errorf("ca: %w", err)
	}
	objects, err := p.Sandbox.Read(stdin, p.Config.Manifests...)
	if err != nil {
		return cmp.Or(p.misplacedTable(), err)
	}
	var written []manifest.Object
	for _, path := range p.Config.Samples {
		found, err := p.readSamples(path)
		if err != nil {
			return err
		}
		written = append(written, found...)
	}
	if len(p.Config.Tests) > 0 {
		options := tables.Options{Bind: true, OnlyListed: true, Sandbox: p.Sandbox}
		p.Tables, err = tables.Load(options, p.Config.Tests...)
		if err != nil {
			return err
		}
	}
	moveToSources(objects)
	moveToSources(written)
	others := slices.Clone(written)
	for _, table := range p.Tables.Tables {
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
			p.Written = append(p.Written, &check.Sample{
				Object: object.Object, Source: check.Admitted, Position: object.Position,
			})
		}
	}
	p.omitFromTables(objects)
	p.Manifests, err = installation.New(objects)
	if err != nil || p.Config.Run == nil {
		return err
	}
	return p.chooseServer(p.Config.Run)
}

func (p *Project) readCA() (err error) {
	if p.Config.CA == "" {
		return nil
	}
	p.CA, err = p.Sandbox.ReadFile(p.Config.CA)
	if err == nil && !x509.NewCertPool().AppendCertsFromPEM(p.CA) {
		return fmt.Errorf("%s does not contain a certificate in PEM format", p.Config.CA)
	}
	return err
}

// misplacedTable returns an error if the user passed a table of cases as a manifest.
func (p *Project) misplacedTable() error {
	for _, path := range p.Config.Manifests {
		if path == "-" || p.Sandbox.HasKustomization(path) {
			continue
		}
		found, err := tables.Load(tables.Options{OnlyListed: true, Sandbox: p.Sandbox}, path)
		if err == nil && len(found.Cases) > 0 {
			return fmt.Errorf("manifests: %s has a table of cases: name tables in --tests, and the objects to "+
				"install in --manifests", path)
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

// chooseServer finds the container in the manifests that serves the webhooks under test.
func (p *Project) chooseServer(run *config.Run) error {
	p.Manifests.ServerPort = run.Port
	if !run.Image {
		p.Manifests.Program = run.Command[0]
	}
	if run.Workload != "" {
		if err := p.Manifests.ChooseServer(run.Workload); err != nil {
			return fmt.Errorf("workload: %w", err)
		}
	}
	p.Manifests.KeepServer()
	if run.Image && p.Manifests.ServerWorkload() == nil {
		return errors.New("image: the manifests have no workload that the Service of a webhook selects: add both to " +
			"--manifests, or name the workload with --workload")
	}
	return nil
}

// readSamples returns the objects at a path, and adds the errors in its files to Unreadable.
func (p *Project) readSamples(path string) ([]manifest.Object, error) {
	found, err := p.Sandbox.Read(nil, path)
	if err == nil && len(found) == 0 {
		return nil, fmt.Errorf("samples: %s has no objects: if it has tables, name it in --tests or in tests", path)
	}
	if _, missing := p.Sandbox.Stat(path); missing != nil && err != nil {
		return nil, err
	}
	invalid, err := manifest.Extract[*manifest.InvalidError](err)
	if len(found) == 0 && len(invalid) > 0 && p.Sandbox.HasKustomization(path) {
		invalid[0].Err = fmt.Errorf("%w; Gatehouse reads the samples from the files in its directory "+
			"instead, without kustomize", invalid[0].Err)
		p.Unreadable = append(p.Unreadable, invalid...)
		var files []string
		add := func(file string) { files = append(files, file) }
		err = p.Sandbox.Walk(path, func(string) bool { return false }, add)
		if err == nil {
			found, err = p.Sandbox.Read(nil, slices.DeleteFunc(files, source.IsKustomization)...)
		}
		invalid, err = manifest.Extract[*manifest.InvalidError](err)
	}
	unreadable, err := manifest.Extract[*fs.PathError](err)
	for _, file := range unreadable {
		invalid = append(invalid, &manifest.InvalidError{Position: manifest.Position{File: file.Path}, Err: file.Err})
	}
	p.Unreadable = append(p.Unreadable, invalid...)
	return found, err
}

func hasID(objects []manifest.Object, id manifest.ID) bool {
	return slices.ContainsFunc(objects, func(o manifest.Object) bool { return o.ID() == id })
}

// omitFromTables removes objects from the manifests that tables list: those that are installed with
// the webhook anyway, and all admission policies and webhook configurations, because the cases must
// test only the webhook.
func (p *Project) omitFromTables(installed []manifest.Object) {
	isOmitted := func(m *manifest.Object) bool { return m.IsAdmissionConfiguration() || hasID(installed, m.ID()) }
	for _, table := range p.Tables.Tables {
		table.Manifests = slices.DeleteFunc(slices.Clone(table.Manifests), isOmitted)
	}
	for _, c := range p.Tables.Cases {
		c.Manifests = slices.DeleteFunc(slices.Clone(c.Manifests), isOmitted)
	}
}

// objects returns all objects that the author has written.
func (p *Project) objects() (objects []Object) {
	for _, object := range p.Manifests.Installed {
		objects = append(objects, object.Object)
	}
	for _, c := range p.Tables.Cases {
		objects = append(objects, runner.ObjectsOf(c)...)
	}
	for _, sample := range p.Written {
		objects = append(objects, sample.Object)
	}
	return objects
}
