package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// Build returns the YAML output of "kustomize build" for a directory. It returns nil if the path is not
// a directory with a kustomization. The kustomization can use all files in the Sandbox, as with
// "--load-restrictor LoadRestrictionsNone".
func (s *Sandbox) Build(directory string) ([]byte, error) {
	file := s.kustomizationFile(directory)
	if file == "" {
		return nil, nil
	}
	var data []byte
	var err error
	if s == nil {
		data, err = kustomize(&buildFiles{FileSystem: filesys.MakeFsOnDisk()}, directory)
	} else {
		data, err = s.builder.build(buildRequest{Directory: directory, IsConfined: s.isConfined, Reach: s.reach})
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return append([]byte{}, data...), nil // not nil, also without objects
}

// buildAll returns the objects of the kustomizations in the directories. It omits kustomizations that are a
// part of another one, and objects that an earlier one contains, too.
func (s *Sandbox) buildAll(directories []string) ([]Object, error) {
	isPart := map[string]bool{}
	for _, directory := range directories {
		k := s.readKustomization(s.kustomizationFile(directory))
		for _, part := range slices.Concat(k.Resources, k.Components) {
			isPart[filepath.Join(directory, part)] = true
		}
	}
	var objects []Object
	var problems []error
	firstIn := map[[4]string]string{} // one kustomization may have an object in several versions
	for _, directory := range directories {
		if isPart[directory] {
			continue
		}
		built, err := s.buildObjects(directory)
		problems = append(problems, err)
		for _, o := range built {
			id := [...]string{o.GroupVersionKind().Group, o.GetKind(), o.GetNamespace(), o.GetName()}
			if firstIn[id] == "" || firstIn[id] == directory {
				firstIn[id] = directory
				objects = append(objects, o)
			}
		}
	}
	return objects, errors.Join(problems...)
}

// buildObjects returns the objects of a kustomization. Their lines are those of the output of "kustomize build".
func (s *Sandbox) buildObjects(directory string) ([]Object, error) {
	data, err := s.Build(directory)
	if err != nil {
		return nil, err
	}
	objects, err := Parse(directory+" (built)", data)
	file := s.kustomizationFile(directory)
	for i := range objects {
		objects[i].Kustomization = file
	}
	return objects, err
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

// readKustomization returns the zero value for an invalid file, because its build reports the mistake.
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
func kustomize(files *buildFiles, directory string) (_ []byte, err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("kustomize has crashed, probably because of a mistake in this file: %v", reason)
		}
	}()
	directory, err = absolute(directory) // a relative path can look like a repository
	if err != nil {
		return nil, err
	}
	options := krusty.MakeDefaultOptions()
	options.LoadRestrictions = types.LoadRestrictionsNone
	resources, err := krusty.MakeKustomizer(options).Run(files, directory)
	if err != nil {
		return nil, cmp.Or(files.refusal, err)
	}
	data, err := resources.AsYaml()
	if len(data) > MaxFile {
		return nil, fmt.Errorf("the output: %w", TooLargeError(MaxFile))
	}
	return data, err
}

// buildFiles is the file system of one build. It reads through a Sandbox, and limits aliases.
type buildFiles struct {
	// FileSystem has the methods that only remote bases and plugins use.
	filesys.FileSystem
	sandbox *Sandbox

	// refusal is the error about a limit or the Sandbox. Kustomize would report some such files as missing.
	refusal error
	// kustomizations are the paths of those that the build has read, in order.
	kustomizations []string
}

// ReadFile implements filesys.FileSystem.
func (f *buildFiles) ReadFile(path string) ([]byte, error) {
	if err := f.check(path); err != nil {
		return nil, err
	}
	data, err := f.sandbox.ReadFile(path)
	if errors.As(err, new(TooLargeError)) {
		f.refusal = err
	}
	if err != nil {
		return nil, err
	}
	if err := (&Aliases{InStrings: true}).addText(data); err != nil {
		f.refusal = fmt.Errorf("%s:%w", path, err)
		return nil, f.refusal
	}
	if slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(path)) {
		f.kustomizations = append(f.kustomizations, path)
	}
	return data, nil
}

// CleanedAbs implements filesys.FileSystem.
func (f *buildFiles) CleanedAbs(path string) (filesys.ConfirmedDir, string, error) {
	if err := f.check(path); err != nil {
		return "", "", err
	}
	return filesys.MakeFsOnDisk().CleanedAbs(path)
}

func (f *buildFiles) check(path string) error {
	err := f.sandbox.Check(path)
	if errors.Is(err, errOutside) || errors.Is(err, errInGit) { // kustomize also tries inline YAML as a path
		f.refusal = err
	}
	return err
}

// remoteBase returns the remote base for which a build has looked for git, or "" if it has failed for
// another reason. Kustomize's error does not always name the base.
func (f *buildFiles) remoteBase(failure error) string {
	if !strings.Contains(failure.Error(), exec.ErrNotFound.Error()) { // kustomize does not wrap it
		return ""
	}
	for _, file := range slices.Backward(f.kustomizations) {
		k := f.sandbox.readKustomization(file)
		for _, part := range slices.Concat(k.Resources, k.Components, k.Generators, k.Transformers, k.Validators) {
			isInline := strings.Contains(part, "\n")
			if _, err := os.Lstat(filepath.Join(filepath.Dir(file), part)); err != nil && !isInline {
				return part
			}
		}
	}
	return ""
}
