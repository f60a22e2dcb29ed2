package manifest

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
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// Build returns the YAML output of "kustomize build" for a directory. It returns nil if the path is not
// a directory with a kustomization. The kustomization can use all files in the Sandbox, as with
// "--load-restrictor LoadRestrictionsNone".
func (s *Sandbox) Build(directory string) ([]byte, error) {
	if s.kustomizationFile(directory) == "" {
		return nil, nil
	}
	built, err := s.build(directory)
	if err != nil {
		return nil, err
	}
	return append([]byte{}, built.YAML...), nil // not nil, also without objects
}

// build builds the kustomization in a directory.
func (s *Sandbox) build(directory string) (built buildResponse, err error) {
	if s == nil {
		built = kustomize(&buildFiles{FileSystem: filesys.MakeFsOnDisk()}, directory)
	} else {
		built, err = s.builder.build(buildRequest{Directory: directory, IsConfined: s.isConfined, Reach: s.reach})
	}
	file := s.kustomizationFile(directory)
	switch {
	case err != nil:
		return built, fmt.Errorf("%s: %w", file, err)
	case built.Remote != "":
		return built, &SkippedError{
			Path:   file,
			Reason: fmt.Sprintf("it needs %q, but Gatehouse fetches nothing for a kustomization", built.Remote),
			Remedy: fmt.Sprintf("If you trust it, run: kustomize build %s | gatehouse preflight -", directory),
		}
	case built.IsRefused:
		return built, fmt.Errorf("%s: %s", file, built.Problem)
	case built.Problem != "":
		return built, &InvalidError{Position: Position{File: file}, Err: errors.New(built.Problem)}
	}
	return built, nil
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
func kustomize(files *buildFiles, directory string) buildResponse {
	data, err := runKustomize(files, directory)
	if err != nil && files.refusal == nil && files.hasSecrets {
		// The error may quote the values of a generated Secret. The same build without them shows whether
		// they are the cause, and its error has none.
		files.omitsSecrets = true
		if _, err = runKustomize(files, directory); err == nil {
			err = errors.New("a secretGenerator is invalid: want KEY=VALUE in literals and envs, and files that " +
				"exist. kustomize build shows the whole error, which has the values")
		}
	}
	if err != nil {
		err = withoutSecrets(err, err.Error()) // it may quote a patch
		return buildResponse{Problem: err.Error(), IsRefused: files.refusal != nil}
	}
	return buildResponse{YAML: data, Files: files.read}
}

func runKustomize(files *buildFiles, directory string) (_ []byte, err error) {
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
		files.refusal = fmt.Errorf("the output: %w", TooLargeError(MaxFile))
		return nil, files.refusal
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
	// read has all files that the build has read, by their paths without links.
	read []string
	// hasSecrets means that a kustomization generates a Secret. If omitsSecrets is set, these have no values.
	hasSecrets, omitsSecrets bool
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
	f.read = append(f.read, identityOf(path))
	if !slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(path)) {
		return data, nil
	}
	f.kustomizations = append(f.kustomizations, path)
	var k types.Kustomization
	if k.Unmarshal(data) != nil || len(k.SecretGenerator) == 0 {
		return data, nil
	}
	f.hasSecrets = true
	if !f.omitsSecrets {
		return data, nil
	}
	for i := range k.SecretGenerator {
		k.SecretGenerator[i].KvPairSources = types.KvPairSources{}
	}
	return json.Marshal(k)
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
func (f *buildFiles) remoteBase(failure string) string {
	if !strings.Contains(failure, exec.ErrNotFound.Error()) { // kustomize does not wrap it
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
