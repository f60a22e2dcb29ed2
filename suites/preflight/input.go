package preflight

import (
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file reads the files that the options name.

// input is the content of the files that the options name.
type input struct {
	// parts has the manifests for each API server.
	parts        []part
	old, cluster []manifest.Object
	snapshot     snapshotInfo
	// invalid lists the errors in the files of Options.Manifests. skipped lists the paths that were
	// not read, such as unrendered charts, including those in Options.From and Options.Cluster.
	invalid []*manifest.InvalidError
	skipped []*source.SkippedError
	// encrypted has the objects that SOPS has encrypted.
	encrypted sets.Set[manifest.Object]
	focus     *regexp.Regexp
}

// part holds the manifests that are applied to one API server.
type part struct {
	// name is the path from Options.Manifests if Options.Each is set, and otherwise "".
	name string
	source.Content
	// isComplete means that no input file was skipped or invalid. Only then is it certain that an
	// object that was not found, such as a CRD, is missing.
	isComplete bool
}

// readInput checks the options, and reads their files.
func readInput(o Options) (*input, error) {
	paths := slices.Concat(o.Manifests, o.Cluster, o.From)
	if i := slices.Index(paths, "-"); i >= 0 && slices.Contains(paths[i+1:], "-") {
		return nil, errors.New(`"-" is given twice, but standard input can be read only once`)
	}
	problems := []error{o.validate()}
	focus, err := regexp.Compile(o.Focus)
	if err != nil {
		problems = append(problems, fmt.Errorf("--focus: %w", err))
	}
	in := &input{encrypted: sets.New[manifest.Object](), focus: focus}
	if o.Each {
		for _, path := range o.Manifests {
			problems = append(problems, in.readPart(o, filepath.Clean(path), path))
		}
	} else {
		problems = append(problems, in.readPart(o, "", o.Manifests...))
	}
	old, oldErr := in.collect(o, source.Options{Excludes: o.excludes, Command: command + " ... --from"}, o.From)
	cluster, clusterErr := in.collect(o,
		source.Options{Parser: manifest.Parser{OmitsSchemas: true}, Command: command + " ... --cluster"}, o.Cluster)
	invalid, err := manifest.Extract[*manifest.InvalidError](errors.Join(oldErr, clusterErr))
	problems = append(problems, err)
	for _, problem := range invalid { // input errors, not findings: these files are not under test
		problems = append(problems, errors.New(problem.Error()))
	}
	for i, p := range in.parts {
		in.parts[i].isComplete = p.isComplete && old.isComplete && cluster.isComplete
	}
	in.old = old.Objects
	in.snapshot, in.cluster, err = cutSnapshotInfo(cluster.Objects)
	return in, errors.Join(append(problems, err)...)
}

const command = "gatehouse preflight"

func (in *input) readPart(o Options, name string, paths ...string) error {
	p, err := in.collect(o, source.Options{Excludes: o.excludes, Command: command}, paths)
	p.name = name
	invalid, err := manifest.Extract[*manifest.InvalidError](err)
	in.parts, in.invalid = append(in.parts, p), append(in.invalid, invalid...)
	return err
}

// collect reads files, and gives the objects their namespace.
func (in *input) collect(o Options, options source.Options, paths []string) (part, error) {
	options.Stdin = o.Stdin
	content, err := o.Sandbox.Collect(options, paths...)
	if err == nil && len(paths) > 0 && len(content.Objects) == 0 && !slices.ContainsFunc(paths, o.excludes) {
		return part{}, fmt.Errorf("%s: found no Kubernetes objects", strings.Join(paths, ", "))
	}
	for _, object := range content.Objects {
		_ = object.DefaultNamespace(o.namespace()) // applying the object reports the same error
		if stripSOPS(object) {
			in.encrypted.Insert(object)
		}
	}
	skipped, err := manifest.Extract[*source.SkippedError](err)
	in.skipped = append(in.skipped, skipped...)
	return part{Content: content, isComplete: err == nil && len(skipped) == 0}, err
}

// readSchemas returns the CRD in.cluster[index] with its schemas, which readInput skipped to save
// time. It stores the result, so that the schemas are parsed only once.
func (in *input) readSchemas(index int) (manifest.Object, error) {
	whole, err := in.cluster[index].WithSchemas()
	if err != nil {
		return manifest.Object{}, err
	}
	in.cluster[index] = whole
	return whole, nil
}

func (in *input) allManifests() (all []manifest.Object) {
	for _, p := range in.parts {
		all = append(all, p.Objects...)
	}
	return all
}

// ciphertext begins each value that SOPS has encrypted.
const ciphertext = "ENC["

// stripSOPS removes the SOPS metadata from an object, and reports whether there was any. In a
// Secret, it replaces each encrypted value with "{}", which is valid for every Secret type.
func stripSOPS(o manifest.Object) bool {
	if _, isEncrypted := o.Object["sops"].(map[string]any); !isEncrypted {
		return false
	}
	delete(o.Object, "sops")
	const value = "{}"
	for field, replacement := range map[string]string{
		"data": base64.StdEncoding.EncodeToString([]byte(value)), "stringData": value,
	} {
		values, _ := o.Object[field].(map[string]any)
		for key, written := range values {
			if text, _ := written.(string); secrets.Is(o.Object) && strings.HasPrefix(text, ciphertext) {
				values[key] = replacement
			}
		}
	}
	return true
}
