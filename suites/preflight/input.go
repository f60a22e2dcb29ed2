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

// input is their content.
type input struct {
	// parts has the manifests for each API server.
	parts        []part
	old, cluster []manifest.Object
	snapshot     snapshotInfo
	// invalid are the mistakes in the files of the manifests. skipped also has what --from and
	// --cluster skip.
	invalid []*manifest.InvalidError
	skipped []*source.SkippedError
	// encrypted has the objects that SOPS has encrypted.
	encrypted sets.Set[manifest.Object]
	focus     *regexp.Regexp
}

// part has manifests that are applied to one API server.
type part struct {
	// name is the path for Options.Each, or else "".
	name string
	source.Content
	// isComplete means that all files for this server were read, so what they lack is really
	// missing.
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
	for _, mistake := range invalid { // these files are not under test
		problems = append(problems, errors.New(mistake.Error()))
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
		_ = object.DefaultNamespace(o.namespace()) // its request gets the same error
		if decrypt(object) {
			in.encrypted.Insert(object)
		}
	}
	skipped, err := manifest.Extract[*source.SkippedError](err)
	in.skipped = append(in.skipped, skipped...)
	return part{Content: content, isComplete: err == nil && len(skipped) == 0}, err
}

// readSchemas returns the CRD at an index of cluster with its schemas. It keeps the result for the
// other parts.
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

// decrypt removes the metadata of SOPS from an object, and reports whether it had them. It gives a
// Secret values that are valid for each type.
func decrypt(o manifest.Object) bool {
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
