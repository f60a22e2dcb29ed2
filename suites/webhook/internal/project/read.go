package project

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/input"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/olm"
)

// This file reads the objects of the manifests and of the samples.

// collect reads some paths. The objects of a kustomization get the positions in the files that define them.
// It leaves out the findings that an earlier run has saved below a path.
func (p *Project) collect(parser manifest.Parser, stdin io.Reader, paths ...string) (source.Content, error) {
	isOutput := func(path string) bool { return !slices.Contains(paths, path) && output.IsBundle(path) }
	options := source.Options{Parser: parser, Stdin: stdin, BuildsNested: true, Excludes: isOutput}
	content, err := p.Sandbox.Collect(options, paths...)
	for _, objects := range [][]manifest.Object{content.Objects, content.Shadowed} {
		for i, object := range objects {
			if source.Kustomization(object) != "" {
				objects[i].Position = source.Locate(object)
			}
		}
	}
	return content, err
}

// readManifests returns the objects to install, and adds those that it leaves out to p.Omitted.
func (p *Project) readManifests(stdin io.Reader) (source.Content, error) {
	content, err := p.collect(input.ManifestParser(), stdin, p.Config.Manifests...)
	if err != nil {
		return content, cmp.Or(p.misplacedTable(), err)
	}
	isInput := func(o manifest.Object) bool {
		return p.isTestInput(o.File) && !o.IsCRD() && !o.IsWebhookConfiguration()
	}
	content.Shadowed = slices.DeleteFunc(content.Shadowed, isInput)
	content.Files = slices.DeleteFunc(content.Files, p.isTestInput)
	var objects []manifest.Object
	isOfWorkload := ownedByWorkloads(content.Objects)
	for _, o := range content.Objects {
		switch {
		case isInput(o):
		case isOfWorkload(o):
			p.omit(o, "a controller has created it for a workload of the manifests")
		case input.IsSaved(o): // its owners will have other uids, so it would be garbage
			o = input.Clean(o)
			objects = append(objects, *o.WithFields(edit.Without(o.Object, "metadata", "ownerReferences")))
		default:
			objects = append(objects, o)
		}
	}
	p.omitWrapped(objects)
	content.Objects, err = olm.Expand(objects)
	return content, err
}

// isTestInput reports whether a file of the manifests is rather a sample or a part of the tests: their
// path is closer to it than any of the manifests, as config/samples is closer than config. What a named
// kustomization includes is deployed, wherever its files are.
func (p *Project) isTestInput(file string) bool {
	isCloser := func(root string) bool {
		keepsFile := func(path string) bool {
			return p.Sandbox.HasKustomization(path) || (IsInside(path, file) && IsInside(root, path))
		}
		return IsInside(root, file) && !slices.ContainsFunc(p.Config.Manifests, keepsFile)
	}
	return slices.ContainsFunc(slices.Concat(p.Config.Samples, p.Config.Tests), isCloser)
}

// ownedByWorkloads returns a function that reports whether a workload among some objects owns another,
// as a Deployment owns its ReplicaSets.
func ownedByWorkloads(objects []manifest.Object) func(manifest.Object) bool {
	owners := sets.New[string]()
	for _, o := range objects {
		if workloads.Is(o.ID().GroupKind) && o.GetUID() != "" {
			owners.Insert(string(o.GetUID()))
		}
	}
	return func(o manifest.Object) bool {
		owner := edit.Get(o.Object, "metadata", "ownerReferences", edit.Index(0), "uid")
		uid, _ := owner.(string)
		return workloads.Is(o.ID().GroupKind) && owners.Has(uid)
	}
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

// readSamples returns the samples, and adds the errors in their files to p.Unreadable.
func (p *Project) readSamples() (all source.Content, _ error) {
	for _, path := range p.Config.Samples {
		content, err := p.readSamplesAt(path)
		if err != nil {
			return all, err
		}
		all.Files = append(all.Files, content.Files...)
		all.Objects = slices.Concat(all.Objects, content.Objects, content.Shadowed)
	}
	all.Objects = slices.DeleteFunc(all.Objects, func(o manifest.Object) bool {
		isReview := o.ID().GroupKind.String() == "AdmissionReview.admission.k8s.io" // the parser could not open it
		if isReview && p.NamesSample(o.File) {
			p.Skipped = append(p.Skipped, &source.SkippedError{
				Path: o.File, Reason: "its AdmissionReview has no whole object in request.object, as for a subresource",
				Fix: "Write the request as a case, and remove the review.",
			})
		} else if isReview {
			p.UnusedFiles = append(p.UnusedFiles, o.File)
		}
		return isReview
	})
	mentions := textsIn(all.Objects)
	for i, o := range all.Objects {
		all.Objects[i] = input.Clean(o)
		if uid := string(o.GetUID()); uid != "" && mentions[uid] > textsIn([]manifest.Object{o})[uid] {
			all.Objects[i].SetUID(o.GetUID()) // another sample refers to it, such as to its owner
		}
	}
	return all, nil
}

// textsIn counts how often each string occurs as a value in some objects.
func textsIn(objects []manifest.Object) map[string]int {
	counts := map[string]int{}
	for _, o := range objects {
		for _, path := range edit.Leaves(o.Object) {
			if text, isText := path.Get(o.Object).(string); isText {
				counts[text]++
			}
		}
	}
	return counts
}

func (p *Project) readSamplesAt(path string) (source.Content, error) {
	content, err := p.collect(input.Parser(), nil, path)
	if _, missing := p.Sandbox.Stat(path); missing != nil && err != nil {
		return content, err
	}
	if err == nil && len(content.Objects) == 0 && len(content.Unused) == 0 {
		return content, fmt.Errorf("samples: %s has no objects with apiVersion and kind: if it has tables, name it "+
			"in --tests or in tests", path)
	}
	if skipped, rest := manifest.Extract[*source.SkippedError](err); len(content.Objects) > 0 {
		for _, dir := range skipped { // such as a chart
			p.UnusedFiles = append(p.UnusedFiles, filepath.ToSlash(dir.Path))
		}
		err = rest
	}
	invalid, err := manifest.Extract[*manifest.InvalidError](err)
	if len(content.Objects) == 0 && len(invalid) > 0 && p.Sandbox.HasKustomization(path) {
		invalid[0].Err = fmt.Errorf("%w; Gatehouse reads the samples from the files in its directory "+
			"instead, without kustomize", invalid[0].Err)
		p.Unreadable = append(p.Unreadable, invalid...)
		var files []string
		add := func(file string) { files = append(files, file) }
		err = p.Sandbox.Walk(path, func(string) bool { return false }, add)
		if err == nil {
			content, err = p.collect(input.Parser(), nil, slices.DeleteFunc(slices.Clone(files), source.IsKustomization)...)
			content.Files = files
		}
		invalid, err = manifest.Extract[*manifest.InvalidError](err)
	}
	unreadable, err := manifest.Extract[*fs.PathError](err)
	for _, file := range unreadable {
		invalid = append(invalid, &manifest.InvalidError{Position: manifest.Position{File: file.Path}, Err: file.Err})
	}
	p.Unreadable = append(p.Unreadable, invalid...)
	return content, err
}

// withCRDsOf returns the manifests with the CRDs among some other objects, because the process may need
// all CRDs when it starts.
func (p *Project) withCRDsOf(others, manifests []manifest.Object) []manifest.Object {
	for _, o := range others {
		switch i := indexOf(manifests, o.ID()); {
		case !o.IsCRD():
		case i < 0:
			manifests = append(manifests, o)
		case !reflect.DeepEqual(o.Object, manifests[i].Object):
			p.omitFor(manifests[i], o)
		}
	}
	return manifests
}

func indexOf(objects []manifest.Object, id manifest.ID) int {
	return slices.IndexFunc(objects, func(o manifest.Object) bool { return o.ID() == id })
}
