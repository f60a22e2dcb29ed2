package source

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	kustomizeresource "sigs.k8s.io/kustomize/api/resource"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// build builds the kustomization in a directory.
func (s *Sandbox) build(directory string) (built buildResponse, err error) {
	file := s.kustomizationFile(directory)
	defer s.Begin(file)()
	if s == nil {
		built = kustomize(&buildFiles{FileSystem: filesys.MakeFsOnDisk()}, directory)
	} else {
		built, err = s.builder.build(buildRequest{Directory: directory, Confinement: s.confinement, Reach: s.reach})
	}
	switch {
	case err != nil:
		return built, fmt.Errorf("%s: %w", file, err)
	case built.Remote != "":
		return built, &SkippedError{
			Path:   file,
			Reason: fmt.Sprintf("it needs %q, but Gatehouse fetches nothing for a kustomization", built.Remote),
			Fix:    fmt.Sprintf("If you trust it, run: kustomize build %s | gatehouse preflight -", argument(directory)),
		}
	case built.Flags != "":
		return built, &SkippedError{
			Path: file, Reason: "it needs Helm or a plugin, but Gatehouse starts no program for a kustomization",
			Fix: fmt.Sprintf("If you trust it, run: kustomize build %s %s | gatehouse preflight -", built.Flags,
				argument(directory)),
		}
	case built.Limit != "":
		return built, fmt.Errorf("%s: %w of %s: look for bases that are included many times", file, ErrBuildLimit,
			built.Limit)
	case built.IsRejected:
		return built, fmt.Errorf("%s: %s", file, built.Problem)
	case built.Problem != "":
		at := cmp.Or(built.Position, manifest.Position{File: file})
		return built, &manifest.InvalidError{Position: at, Err: errors.New(built.Problem)}
	}
	return built, nil
}

// partsOf returns the set of paths, such as bases and components, that the kustomizations in some
// directories include. Symbolic links are resolved.
func (s *Sandbox) partsOf(directories []string) map[string]bool {
	isPart := map[string]bool{}
	for _, directory := range directories {
		for _, part := range referencesOf(s.readKustomization(s.kustomizationFile(directory))) {
			isPart[identityOf(filepath.Join(directory, part))] = true
		}
	}
	return isPart
}

// referencesOf returns the entries of a kustomization that can refer to other kustomizations.
func referencesOf(k types.Kustomization) []string {
	return slices.Concat(k.Resources, k.Components, k.Generators, k.Transformers, k.Validators)
}

// beside rewrites a resolved, absolute path so that it starts from directory as the user wrote it.
// For the directory overlays/prod in /repo, /repo/base/app.yaml becomes base/app.yaml.
func beside(directory, path string) string {
	inside, err := filepath.Rel(identityOf(directory), path)
	if err != nil {
		return path
	}
	return filepath.Join(directory, inside)
}

// identityOf returns the absolute path of a file with symbolic links resolved, so that different
// paths to the same file compare equal.
func identityOf(path string) string {
	resolved, _ := withoutLinks(path) // reading the file reports the error
	return cmp.Or(resolved, path)
}

// IsKustomization reports whether a file has the name of a kustomization.
func IsKustomization(file string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(file))
}

// HasKustomization reports whether a directory has a kustomization.
func (s *Sandbox) HasKustomization(directory string) bool {
	return s.kustomizationFile(directory) != ""
}

// kustomizationFile returns the path of the kustomization in a directory, or "".
func (s *Sandbox) kustomizationFile(directory string) string {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		if s.exists(directory, name) {
			return filepath.Join(directory, name)
		}
	}
	return ""
}

// readKustomization parses a kustomization file. It returns the zero value for an invalid file,
// because building it reports the error.
func (s *Sandbox) readKustomization(file string) types.Kustomization {
	var k types.Kustomization
	data, err := (&buildFiles{sandbox: s}).ReadFile(file)
	if err != nil || k.Unmarshal(data) != nil {
		return types.Kustomization{}
	}
	k.FixKustomization() // moves bases to resources
	return k
}

// kustomize builds a kustomization in this process.
func kustomize(files *buildFiles, directory string) buildResponse {
	built, err := runKustomize(files, directory, types.LoadRestrictionsRootOnly)
	switch outside := restrictedFile(err); {
	case outside == "" || files.rejection != nil:
	case files.sandbox != nil && files.sandbox.confinement == withinKustomization:
		files.rejection = fmt.Errorf("the file %s is outside the directory of its kustomization, and the webhook's "+
			"image could read it: move or remove it. Only if that is intended, run: kustomize build "+
			"--load-restrictor LoadRestrictionsNone %s | gatehouse webhook --image --manifests -",
			outside, argument(directory))
	default:
		*files = buildFiles{FileSystem: files.FileSystem, sandbox: files.sandbox}
		built, err = runKustomize(files, directory, types.LoadRestrictionsNone)
		built.IsUnrestricted = true
	}
	switch {
	case err == nil:
		return built
	case files.hasCharts || files.isAboutChartGenerator(err):
		return buildResponse{Flags: "--enable-helm"}
	case types.IsErrOnlyBuiltinPluginsAllowed(err):
		return buildResponse{Flags: "--enable-alpha-plugins --enable-exec"}
	case files.rejection != nil:
		return buildResponse{Problem: files.rejection.Error(), IsRejected: true}
	}
	at, problem := files.explain(directory, err)
	if at.File != "" {
		at.File = beside(directory, at.File)
	}
	return buildResponse{Problem: problem, Position: at, Remote: files.remoteBase(err.Error())}
}

func runKustomize(
	files *buildFiles, directory string, allowed types.LoadRestrictions,
) (built buildResponse, err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("kustomize crashed, probably because of an error in this file: %v", reason)
		}
	}()
	directory, err = absolute(directory) // a relative path can look like a repository
	if err != nil {
		return built, err
	}
	options := krusty.MakeDefaultOptions()
	options.LoadRestrictions = allowed
	resources, err := krusty.MakeKustomizer(options).Run(files, directory)
	if err != nil {
		return built, err
	}
	for _, resource := range resources.Resources() {
		from, _ := resource.GetOrigin() // a generator has none, or that of its configuration
		from = cmp.Or(from, &kustomizeresource.Origin{})
		built.Origins = append(built.Origins, cmp.Or(from.Path, from.ConfiguredIn))
	}
	if !files.wantsOrigins {
		if err := resources.RemoveOriginAnnotations(); err != nil {
			return built, err
		}
	}
	built.Files = files.read
	built.YAML, err = resources.AsYaml()
	if len(built.YAML) > manifest.MaxFile {
		files.rejection = fmt.Errorf("the output: %w", manifest.TooLargeError(manifest.MaxFile))
		return buildResponse{}, files.rejection
	}
	return built, err
}

// buildFiles is the file system that kustomize uses for one build. It reads through a Sandbox, and
// rejects files whose YAML aliases expand too much.
type buildFiles struct {
	// FileSystem provides the methods that buildFiles does not override. Only remote bases and
	// plugins use them.
	filesys.FileSystem
	sandbox *Sandbox

	// rejection is the error for a file that is too large or outside the Sandbox. It is kept here
	// because kustomize would report some such files as missing.
	rejection error
	// kustomizations are the paths of the kustomization files that the build read, in order.
	kustomizations []string
	// read lists all files that the build read, with symbolic links resolved.
	read []string
	// pathErrors are the errors for the paths that the build could not read or resolve, in order.
	pathErrors []error
	// hasCharts means that a kustomization needs Helm.
	hasCharts bool
	// wantsOrigins means that the top-level kustomization itself has originAnnotations in its
	// buildMetadata, so these annotations stay in the output.
	wantsOrigins bool
}

// ReadFile implements filesys.FileSystem.
func (f *buildFiles) ReadFile(path string) ([]byte, error) {
	if err := f.check(path); err != nil {
		return nil, err
	}
	data, err := f.sandbox.ReadFile(path)
	if errors.As(err, new(manifest.TooLargeError)) {
		f.rejection = err
	}
	if err != nil {
		return nil, f.fail(path, err)
	}
	if err := (&manifest.Aliases{InStrings: true}).AddText(data); err != nil {
		f.rejection = fmt.Errorf("%s:%w", path, err)
		return nil, f.rejection
	}
	f.read = append(f.read, identityOf(path))
	if !IsKustomization(path) {
		return data, nil
	}
	f.kustomizations = append(f.kustomizations, path)
	return f.adapt(data)
}

// adapt adds originAnnotations to the buildMetadata of the top-level kustomization, so that
// kustomize records the source file of each object. It returns other kustomizations unchanged. It
// also notes whether a kustomization needs Helm.
func (f *buildFiles) adapt(data []byte) ([]byte, error) {
	var k types.Kustomization
	if f.FileSystem == nil || k.Unmarshal(data) != nil || k.CheckEmpty() != nil { // no build, or one that fails
		return data, nil
	}
	f.hasCharts = f.hasCharts || len(k.HelmCharts)+len(k.HelmChartInflationGenerator) > 0
	if len(f.kustomizations) > 1 {
		return data, nil
	}
	f.wantsOrigins = slices.Contains(k.BuildMetadata, types.OriginAnnotations)
	k.BuildMetadata = append(k.BuildMetadata, types.OriginAnnotations)
	return json.Marshal(k)
}

// CleanedAbs implements filesys.FileSystem.
func (f *buildFiles) CleanedAbs(path string) (filesys.ConfirmedDir, string, error) {
	if err := f.check(path); err != nil {
		return "", "", err
	}
	dir, file, err := filesys.MakeFsOnDisk().CleanedAbs(path)
	return dir, file, f.fail(path, err)
}

// fail records the error for a path, if there is one, and returns it.
func (f *buildFiles) fail(path string, err error) error {
	if err != nil && !isInline(path) && !f.sandbox.isDirectory(path) { // kustomize first tries a base as a file
		f.pathErrors = append(f.pathErrors, err)
	}
	return err
}

// isInline reports whether an entry of a kustomization is inline YAML rather than a path. Kustomize
// also tries to open such entries as files.
func isInline(entry string) bool {
	return strings.ContainsAny(entry, "\n\"") || strings.Contains(entry, ": ")
}

func (f *buildFiles) check(path string) error {
	err := f.sandbox.Check(path)
	if errors.Is(err, errOutside) || errors.Is(err, errInGit) {
		f.rejection = err
	}
	return f.fail(path, err)
}

// remoteBase returns the remote base that made a build fail because git is not available, or "" if
// the build failed for another reason. Kustomize's error does not always name the base.
func (f *buildFiles) remoteBase(failure string) string {
	if !strings.Contains(failure, exec.ErrNotFound.Error()) { // kustomize does not wrap it
		return ""
	}
	for _, file := range slices.Backward(f.kustomizations) {
		k := f.sandbox.readKustomization(file)
		for _, part := range referencesOf(k) {
			if _, err := os.Lstat(filepath.Join(filepath.Dir(file), part)); err != nil && !isInline(part) {
				return part
			}
		}
	}
	return ""
}
