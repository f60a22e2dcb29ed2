package preflight

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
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
	// invalid are the mistakes in the files of the manifests. skipped also has what --from and --cluster skip.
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
	// isComplete means that all files for this server were read, so what they lack is really missing.
	isComplete bool
}

func (j *job) read(*driver.Baseline) error {
	paths := slices.Concat(j.Manifests, j.Cluster, j.From)
	if i := slices.Index(paths, "-"); i >= 0 && slices.Contains(paths[i+1:], "-") {
		return errors.New(`"-" is given twice, but standard input can be read only once`)
	}
	problems := []error{j.checkOptions()}
	j.encrypted = sets.New[manifest.Object]()
	if j.Each {
		for _, path := range j.Manifests {
			problems = append(problems, j.readPart(filepath.Clean(path), path))
		}
	} else {
		problems = append(problems, j.readPart("", j.Manifests...))
	}
	old, oldErr := j.collect(source.Options{Excludes: j.excludes, Command: command + " ... --from"}, j.From)
	cluster, clusterErr := j.collect(
		source.Options{Parser: manifest.Parser{OmitsSchemas: true}, Command: command + " ... --cluster"}, j.Cluster)
	invalid, err := manifest.Extract[*manifest.InvalidError](errors.Join(oldErr, clusterErr))
	problems = append(problems, err)
	for _, mistake := range invalid { // these files are not under test
		problems = append(problems, errors.New(mistake.Error()))
	}
	for i, p := range j.parts {
		j.parts[i].isComplete = p.isComplete && old.isComplete && cluster.isComplete
	}
	j.old = old.Objects
	j.snapshot, j.cluster, err = cutSnapshotInfo(cluster.Objects)
	return errors.Join(append(problems, err)...)
}

const command = "gatehouse preflight"

func (j *job) readPart(name string, paths ...string) error {
	p, err := j.collect(source.Options{Excludes: j.excludes, Command: command}, paths)
	p.name = name
	invalid, err := manifest.Extract[*manifest.InvalidError](err)
	j.parts, j.invalid = append(j.parts, p), append(j.invalid, invalid...)
	return err
}

// collect reads files, and gives the objects their namespace.
func (j *job) collect(options source.Options, paths []string) (part, error) {
	options.Stdin = j.Stdin
	content, err := j.Sandbox.Collect(options, paths...)
	if err == nil && len(paths) > 0 && len(content.Objects) == 0 && !slices.ContainsFunc(paths, j.excludes) {
		return part{}, fmt.Errorf("%s: found no Kubernetes objects", strings.Join(paths, ", "))
	}
	for _, o := range content.Objects {
		_ = o.DefaultNamespace(j.namespace()) // its request gets the same error
		if decrypt(o) {
			j.encrypted.Insert(o)
		}
	}
	skipped, err := manifest.Extract[*source.SkippedError](err)
	j.skipped = append(j.skipped, skipped...)
	return part{Content: content, isComplete: err == nil && len(skipped) == 0}, err
}

func (j *job) checkOptions() (err error) {
	var problems []error
	if text := validation.IsDNS1123Label(j.namespace()); len(text) > 0 {
		problems = append(problems, fmt.Errorf("--namespace: %q is invalid: %s", j.Namespace, text[0]))
	}
	for _, service := range slices.Sorted(maps.Keys(j.ServiceAddresses)) {
		if _, _, err := net.SplitHostPort(j.ServiceAddresses[service]); err != nil {
			problems = append(problems, fmt.Errorf("--service %s: want HOST:PORT: %w", service, err))
		}
	}
	if j.User == "" && len(j.Groups) > 0 {
		problems = append(problems, errors.New("--as-group needs --as"))
	}
	if j.Each && len(j.From) > 0 {
		problems = append(problems, errors.New("--each cannot be used with --from: check each upgrade in a run of its own"))
	}
	if j.Prune && len(j.From) == 0 {
		problems = append(problems, errors.New("--prune needs --from"))
	}
	if !slices.Contains([]string{"", ServerSide, ClientSide}, j.Apply) {
		problems = append(problems, fmt.Errorf("--apply is %q: want %s or %s", j.Apply, ServerSide, ClientSide))
	}
	for _, pattern := range j.Exclude {
		if _, err := path.Match(pattern, ""); err != nil {
			problems = append(problems, fmt.Errorf("--exclude %q: %w", pattern, err))
		}
	}
	for _, dir := range j.Charts {
		if _, err := j.chartName(dir); err != nil {
			problems = append(problems, fmt.Errorf("--chart: want the directory of a chart: %w", err))
		}
	}
	if len(j.Manifests) == 0 {
		problems = append(problems, errors.New("no manifests: name a file or directory, or - for standard input"))
	}
	if j.focus, err = regexp.Compile(j.Focus); err != nil {
		problems = append(problems, fmt.Errorf("--focus: %w", err))
	}
	return errors.Join(problems...)
}

func (o Options) namespace() string { return cmp.Or(o.Namespace, metav1.NamespaceDefault) }

// excludes reports whether a pattern of Exclude matches some consecutive parts of a path.
func (o Options) excludes(name string) bool {
	parts := strings.Split(filepath.ToSlash(filepath.Clean(name)), "/")
	for _, pattern := range o.Exclude {
		pattern = strings.TrimSuffix(strings.TrimPrefix(path.Clean(pattern), "**/"), "/**")
		length := strings.Count(pattern, "/") + 1
		for i := 0; i+length <= len(parts); i++ {
			if matches, _ := path.Match(pattern, strings.Join(parts[i:i+length], "/")); matches {
				return true
			}
		}
	}
	return false
}

// ciphertext begins each value that SOPS has encrypted.
const ciphertext = "ENC["

// decrypt removes the metadata of SOPS from an object, and reports whether it had them. It gives a Secret values
// that are valid for each type.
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
