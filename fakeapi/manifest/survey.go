package manifest

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"reflect"

	"sigs.k8s.io/kustomize/api/types"
)

// SurveyOptions configure Sandbox.Survey.
type SurveyOptions struct {
	// Stdin is read for the path "-". The default is standard input.
	Stdin io.Reader
	// Excludes, if not nil, reports whether to leave out a file or a directory. A kustomization still reads
	// all that it names.
	Excludes func(path string) bool
	// Variables replace ${NAME} in the text of manifests.
	Variables map[string]string
	// OmitsSchemas may leave out the schemas of definitions, which take long to read. See Object.WithSchemas.
	OmitsSchemas bool
}

// Survey accounts for each file in some paths.
type Survey struct {
	// Deployments has the files that are in no kustomization, if there are any, and then each kustomization that
	// no other one includes.
	Deployments []Deployment
	// Files are the files that were read, also by a kustomization, and those that are invalid.
	Files []string
	// Foreign are the documents of other tools, and the empty files.
	Foreign  []Position
	Repeated []Repetition
	Invalid  []*InvalidError
	Skipped  []*SkippedError
}

// Deployment has objects that are applied together.
type Deployment struct {
	// Name is the directory of the kustomization, or "" for other files. If Flux applies a directory in several
	// ways, all but the first have a number.
	Name    string
	Objects []Object
}

// Survey reads files and whole repositories. Unlike Read, it builds the kustomizations at any depth, with what
// the Kustomizations of Flux add to them, and it reads YAML as kubectl does. The error has only the problems that
// the Survey does not have, such as a path that does not exist.
func (s *Sandbox) Survey(o SurveyOptions, paths ...string) (Survey, error) {
	v := &surveyor{
		SurveyOptions: o, sandbox: s, isDirectory: map[string]bool{}, kustomizations: map[string]*kustomization{},
		isUsed: map[string]bool{}, flux: fluxSpecs{},
	}
	for _, path := range paths {
		v.collect(path)
	}
	v.findFlux()
	var built []Deployment
	for _, k := range v.inOrder {
		built = append(built, v.build(k)...)
	}
	if loose := v.readLoose(); len(loose) > 0 {
		v.Deployments = []Deployment{{Objects: loose}}
	}
	v.Deployments = append(v.Deployments, built...)
	err := errors.Join(v.problems...)
	v.Invalid, err = Extract[*InvalidError](err)
	v.Skipped, err = Extract[*SkippedError](err)
	return v.Survey, err
}

// surveyor is the state of Survey. The keys of its maps are paths without links.
type surveyor struct {
	SurveyOptions
	Survey
	sandbox  *Sandbox
	problems []error

	files          []*surveyedFile
	directories    []string
	isDirectory    map[string]bool
	kustomizations map[string]*kustomization
	inOrder        []*kustomization
	flux           fluxSpecs
	// isUsed has the files that are accounted for.
	isUsed map[string]bool
}

// surveyedFile is a file that the user has named, or that is in such a directory.
type surveyedFile struct {
	path    string
	isNamed bool
	data    []byte
	content *parsed // without the variables of Flux, or nil
}

// kustomization is a directory with one.
type kustomization struct {
	dir, file            string
	isNamed, isComponent bool
	// isRoot means that it is applied although Flux may not name it. Then plain and err are the result of its build.
	isRoot bool
	plain  buildResponse
	err    error
	// hasFailed means that a build has not worked.
	hasFailed bool
}

// collect finds the files and the kustomizations in a path.
func (v *surveyor) collect(path string) {
	isExcluded := func(path string) bool { return v.Excludes != nil && v.Excludes(path) }
	if isExcluded(path) {
		return
	}
	if !v.sandbox.isDirectory(path) {
		name, data, err := v.sandbox.readNamed(path, v.Stdin)
		if err == nil {
			v.files = append(v.files, &surveyedFile{path: name, isNamed: true, data: data})
		}
		v.problems = append(v.problems, err)
		return
	}
	isEmpty := true
	enter := func(dir string) bool {
		if isExcluded(dir) {
			isEmpty = false
			return false
		}
		v.isDirectory[identityOf(dir)], v.directories = true, append(v.directories, dir)
		if v.sandbox.HasKustomization(dir) {
			isEmpty = false
			v.addKustomization(dir, dir == path)
		} else if chart := v.sandbox.chartError(dir); chart != nil {
			isEmpty, v.problems = false, append(v.problems, chart)
			return false
		}
		return true
	}
	visit := func(file string) {
		isEmpty = false
		if !isExcluded(file) {
			v.files = append(v.files, &surveyedFile{path: file})
		}
	}
	var err error
	if enter(path) {
		err = v.sandbox.Walk(path, enter, visit)
	}
	if err == nil && isEmpty {
		err = noFilesError(path)
	}
	v.problems = append(v.problems, err)
}

func (v *surveyor) addKustomization(dir string, isNamed bool) {
	k := v.kustomizations[identityOf(dir)]
	if k == nil {
		k = &kustomization{dir: filepath.Clean(dir), file: v.sandbox.kustomizationFile(dir)}
		k.isComponent = v.sandbox.readKustomization(k.file).Kind == types.ComponentKind
		v.kustomizations[identityOf(dir)], v.inOrder = k, append(v.inOrder, k)
	}
	k.isNamed = k.isNamed || isNamed
}

// findFlux builds the kustomizations that no other one includes, and finds the Kustomizations of Flux in them and
// in the other files.
func (v *surveyor) findFlux() {
	var directories []string
	for _, k := range v.inOrder {
		directories = append(directories, k.dir)
	}
	isPart := v.sandbox.partsOf(directories)
	for _, k := range v.inOrder {
		k.isRoot = !k.isComponent && (k.isNamed || !isPart[identityOf(k.dir)])
		if !k.isRoot {
			continue
		}
		k.plain, k.err = v.sandbox.build(k.dir, overlay{})
		if !mayHaveFlux(k.plain.YAML) {
			continue
		}
		for _, o := range v.sandbox.objectsOf(k.dir, k.plain, v.parserFor(fluxSpec{})).objects {
			v.problems = append(v.problems, v.flux.add(o, k.file, v.isDirectory))
		}
	}
	for _, f := range v.files {
		if f.isNamed || v.ownerOf(f.path) == nil {
			for _, o := range v.parse(f, fluxSpec{}).objects {
				v.problems = append(v.problems, v.flux.add(o, f.path, v.isDirectory))
			}
		}
	}
	for _, dir := range v.directories {
		specs := v.flux[identityOf(dir)]
		isPlain := len(specs) == 1 && reflect.DeepEqual(specs[0].overlay, overlay{Namespace: specs[0].Namespace})
		if specs != nil && !isPlain && v.kustomizations[identityOf(dir)] == nil {
			v.problems = append(v.problems, &SkippedError{
				Path: dir, Reason: "Flux patches the directory or applies it in several ways, but it has no kustomization",
				Remedy: "Add a kustomization.yaml to it. Its files are checked only with the first targetNamespace.",
			})
		}
	}
}

func (v *surveyor) parserFor(spec fluxSpec) parser {
	p := parser{isLenient: true, omitsSchemas: v.OmitsSchemas, variables: v.Variables}
	if spec.PostBuild != nil {
		p.variables, p.hasMoreVariables = map[string]string{}, len(spec.PostBuild.SubstituteFrom) > 0
		maps.Copy(p.variables, spec.PostBuild.Substitute)
		maps.Copy(p.variables, v.Variables)
	}
	return p
}

// ownerOf returns the nearest kustomization above a file, unless Flux applies a directory between them.
func (v *surveyor) ownerOf(file string) *kustomization {
	for dir := identityOf(filepath.Dir(file)); v.isDirectory[dir] && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if v.kustomizations[dir] != nil || v.flux[dir] != nil {
			return v.kustomizations[dir]
		}
	}
	return nil
}

// inherited returns how Flux applies the content of a directory because it applies one above it that has no
// kustomization.
func (v *surveyor) inherited(dir string) fluxSpec {
	for dir = identityOf(dir); v.isDirectory[dir] && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if v.kustomizations[dir] != nil {
			break
		}
		if specs := v.flux[dir]; specs != nil {
			spec := specs[0]
			spec.overlay = overlay{Namespace: spec.Namespace}
			return spec
		}
	}
	return fluxSpec{}
}

// build returns a deployment for each way in which a kustomization is applied.
func (v *surveyor) build(k *kustomization) (deployments []Deployment) {
	specs := v.flux[identityOf(k.dir)]
	if specs == nil && k.isRoot {
		specs = []fluxSpec{v.inherited(filepath.Dir(k.dir))}
	}
	for i, spec := range specs {
		built, err := k.plain, k.err
		if !k.isRoot || !reflect.DeepEqual(spec.overlay, overlay{}) {
			built, err = v.sandbox.build(k.dir, spec.overlay)
		}
		_, isSkipped := errors.AsType[*SkippedError](err)
		if isSkipped {
			v.isUsed[identityOf(k.file)] = true
		}
		v.use(k.file)
		for _, path := range built.Files {
			v.use(beside(k.dir, path))
		}
		name := k.dir
		if i > 0 {
			name = fmt.Sprintf("%s #%d", k.dir, i+1)
		}
		content := v.sandbox.objectsOf(k.dir, built, v.parserFor(spec))
		for j := range content.objects {
			content.objects[j].File, content.objects[j].isForced = name+builtSuffix, spec.Force
		}
		k.hasFailed, v.problems = k.hasFailed || err != nil, append(v.problems, err, content.err)
		if len(content.objects) > 0 {
			deployments = append(deployments, Deployment{name, content.objects})
		}
	}
	return deployments
}

// use records that a file was read.
func (v *surveyor) use(file string) {
	if id := identityOf(file); !v.isUsed[id] {
		v.isUsed[id] = true
		v.Files = append(v.Files, file)
	}
}

func (v *surveyor) parse(f *surveyedFile, spec fluxSpec) parsed {
	if f.content != nil && spec.PostBuild == nil {
		return *f.content
	}
	if !f.isNamed && f.data == nil {
		var err error
		if f.data, err = v.sandbox.ReadFile(f.path); err != nil {
			return parsed{err: err}
		}
	}
	defer v.sandbox.Begin(f.path)()
	p := v.parserFor(spec)
	p.mayBeForeign = !f.isNamed
	f.content = new(p.parse(f.path, f.data))
	return *f.content
}

// readLoose returns the objects in the files that no kustomization has read, and accounts for these files.
func (v *surveyor) readLoose() (objects []Object) {
	for _, f := range v.files {
		if v.isUsed[identityOf(f.path)] && !f.isNamed {
			continue
		}
		if owner := v.ownerOf(f.path); owner != nil && !f.isNamed {
			v.problems = append(v.problems, v.unread(f, owner))
			v.isUsed[identityOf(f.path)] = true
			continue
		}
		spec := v.inherited(filepath.Dir(f.path))
		content := v.parse(f, spec)
		_, isSkipped := errors.AsType[*SkippedError](content.err)
		switch isEmpty := len(content.objects) == 0 && content.err == nil; {
		case isEmpty && len(content.foreign) == 0:
			content.foreign = []Position{{File: f.path}}
		case !isEmpty && !isSkipped:
			v.use(f.path)
		}
		for _, o := range content.objects {
			o.isForced = spec.Force
			if spec.Namespace != "" {
				o.SetNamespace(spec.Namespace)
			}
			objects = append(objects, o)
		}
		v.Foreign, v.Repeated = append(v.Foreign, content.foreign...), append(v.Repeated, content.repeated...)
		v.problems = append(v.problems, content.err)
	}
	return objects
}

// unread returns why a file below a kustomization was not read, or nil if it belongs to another tool.
func (v *surveyor) unread(f *surveyedFile, owner *kustomization) error {
	skipped := &SkippedError{Path: f.path, Group: owner.file}
	switch isIncluded := v.isUsed[identityOf(owner.file)]; {
	case owner.hasFailed:
		skipped.Reason, skipped.Remedy = "the kustomization was not built", "Make it build."
	case !isIncluded && owner.isComponent:
		skipped.Reason = "no kustomization that was built includes the component"
		skipped.Remedy = "Add a kustomization that uses it to the input."
	case !isIncluded:
		skipped.Reason = "no kustomization that was built includes the kustomization"
		skipped.Remedy = "Make those build that include it, or name its directory."
	default:
		content := v.parse(f, fluxSpec{})
		if content.err == nil && len(content.objects) == 0 {
			v.Foreign = append(v.Foreign, Position{File: f.path})
			return nil
		}
		skipped.Group, skipped.Reason = "", "no kustomization reads the file"
		skipped.Remedy = "Add it to its kustomization, name it on the command line, or delete it."
	}
	return skipped
}
