package preflight

import (
	"cmp"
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
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file reads the files that the options name.

// input is their content.
type input struct {
	deployments []*deployment
	// all has the manifests of all deployments, and allOld their old ones.
	all, allOld []manifest.Object
	cluster     []manifest.Object
	snapshot    snapshotInfo
	// survey accounts for the files of the manifests. It also has the files that the others skip.
	survey manifest.Survey
	// hasFlux means that the manifests have an object of Flux.
	hasFlux bool
	// encrypted names the objects that SOPS has encrypted.
	encrypted []string
	focus     *regexp.Regexp
}

// deployment has manifests that are applied together, and those that they replace.
type deployment struct {
	// name is the directory of a kustomization, the path for Options.Each, or "".
	name           string
	manifests, old []manifest.Object
}

func (j *job) read(*reports.Baseline) error {
	paths := slices.Concat(j.Manifests, j.Cluster, j.From)
	if i := slices.Index(paths, "-"); i >= 0 && slices.Contains(paths[i+1:], "-") {
		return errors.New(`"-" is given twice, but standard input can be read only once`)
	}
	problems := []error{j.checkOptions()}
	options := manifest.SurveyOptions{Stdin: j.Stdin, Excludes: j.excludes, Variables: j.Variables}
	survey, surveyErr := j.readEach(options, j.Manifests)
	old, oldErr := j.readEach(options, j.From)
	cluster, clusterErr := j.readPaths(manifest.SurveyOptions{Stdin: j.Stdin, OmitsSchemas: true}, j.Cluster)
	for _, invalid := range slices.Concat(old.Invalid, cluster.Invalid) { // they are not under test
		problems = append(problems, errors.New(invalid.Error()))
	}
	j.survey, j.all, j.allOld = survey, objectsOf(survey), objectsOf(old)
	j.survey.Skipped = slices.Concat(survey.Skipped, old.Skipped, cluster.Skipped)
	j.deployments = pair(survey.Deployments, old.Deployments)
	j.hasFlux = slices.ContainsFunc(j.all, manifest.Object.IsFlux)
	for _, o := range j.all {
		if decrypt(o) {
			j.encrypted = append(j.encrypted, o.ID().String())
		}
	}
	var err error
	j.snapshot, j.cluster, err = cutSnapshotInfo(objectsOf(cluster))
	for _, o := range slices.Concat(j.allOld, j.cluster) {
		decrypt(o)
	}
	return errors.Join(append(problems, surveyErr, oldErr, clusterErr, err)...)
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

// readEach is like readPaths, but follows Options.Each.
func (o Options) readEach(options manifest.SurveyOptions, paths []string) (all manifest.Survey, err error) {
	if !o.Each {
		return o.readPaths(options, paths)
	}
	for _, path := range paths {
		one, oneErr := o.readPaths(options, []string{path})
		for _, d := range one.Deployments {
			d.Name = cmp.Or(d.Name, filepath.Clean(path))
			all.Deployments = append(all.Deployments, d)
		}
		all.Files, all.Foreign = append(all.Files, one.Files...), append(all.Foreign, one.Foreign...)
		all.Invalid, all.Skipped = append(all.Invalid, one.Invalid...), append(all.Skipped, one.Skipped...)
		all.Repeated, err = append(all.Repeated, one.Repeated...), errors.Join(err, oneErr)
	}
	return all, err
}

// readPaths reads files, and gives the objects their namespace.
func (o Options) readPaths(options manifest.SurveyOptions, paths []string) (manifest.Survey, error) {
	survey, err := o.Sandbox.Survey(options, paths...)
	isEmpty := len(survey.Deployments)+len(survey.Invalid)+len(survey.Skipped) == 0
	if err == nil && len(paths) > 0 && isEmpty && !slices.ContainsFunc(paths, o.excludes) {
		return survey, fmt.Errorf("%s: found no Kubernetes objects", strings.Join(paths, ", "))
	}
	for i, d := range survey.Deployments {
		survey.Deployments[i].Objects = slices.DeleteFunc(d.Objects, func(object manifest.Object) bool {
			err := object.DefaultNamespace(o.namespace())
			if err != nil {
				survey.Invalid = append(survey.Invalid, &manifest.InvalidError{Position: object.Position, Err: err})
			}
			return err != nil
		})
	}
	return survey, err
}

func objectsOf(survey manifest.Survey) (objects []manifest.Object) {
	for _, d := range survey.Deployments {
		objects = append(objects, d.Objects...)
	}
	return objects
}

// pair gives each old deployment to the new one that it has become: that with the most similar path among those
// that have some of its objects. It returns at least one deployment.
func pair(current, old []manifest.Deployment) (paired []*deployment) {
	for _, d := range current {
		paired = append(paired, &deployment{name: d.Name, manifests: d.Objects})
	}
	if len(current) == 1 && len(old) == 1 {
		paired[0].old = old[0].Objects
		return paired
	}
	type match struct{ current, old, sameParts, sameObjects int }
	var matches []match
	for i, d := range current {
		ids := idsOf(d.Objects)
		for k, earlier := range old {
			m := match{i, k, commonEnd(d.Name, earlier.Name), len(filter(earlier.Objects, ids.has, true))}
			if m.sameObjects > 0 || d.Name == earlier.Name {
				matches = append(matches, m)
			}
		}
	}
	slices.SortStableFunc(matches, func(a, b match) int {
		return cmp.Or(b.sameParts-a.sameParts, b.sameObjects-a.sameObjects)
	})
	isTaken := make([]bool, len(old))
	for _, m := range matches {
		if paired[m.current].old == nil && !isTaken[m.old] {
			paired[m.current].old, isTaken[m.old] = old[m.old].Objects, true
		}
	}
	for k, d := range old {
		if !isTaken[k] {
			paired = append(paired, &deployment{name: d.Name, old: d.Objects})
		}
	}
	followMoves(paired)
	if len(paired) == 0 { // the cluster may have mistakes
		return []*deployment{{}}
	}
	return paired
}

// followMoves gives an old object that its deployment drops to the one in which it is new.
func followMoves(deployments []*deployment) {
	newIn := map[manifest.ID]*deployment{}
	for _, d := range deployments {
		for _, o := range filter(d.manifests, idsOf(d.old).has, false) {
			newIn[sharedID(o)] = d
		}
	}
	for _, d := range deployments {
		isKept := idsOf(d.manifests)
		d.old = slices.DeleteFunc(d.old, func(o manifest.Object) bool {
			next := newIn[sharedID(o)]
			if next == nil || isKept.has(o) {
				return false
			}
			next.old = append(next.old, o)
			return true
		})
	}
}

// commonEnd returns how many of their last parts two paths share.
func commonEnd(a, b string) (n int) {
	first, second := strings.Split(filepath.ToSlash(a), "/"), strings.Split(filepath.ToSlash(b), "/")
	for n < min(len(first), len(second)) && first[len(first)-1-n] == second[len(second)-1-n] {
		n++
	}
	return n
}
