package manifest

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

// fluxSpec is what the spec of a Kustomization of Flux says about how a directory is applied. The zero value
// applies it as it is.
type fluxSpec struct {
	overlay
	Force     bool `json:"force"`
	PostBuild *struct {
		Substitute     map[string]string `json:"substitute"`
		SubstituteFrom []any             `json:"substituteFrom"`
	} `json:"postBuild"`
}

// IsFlux reports whether the object is one of Flux.
func (o Object) IsFlux() bool { return strings.HasSuffix(o.ID().Group, ".toolkit.fluxcd.io") }

// fluxSpecs has the different ways in which Flux applies directories, by their paths without links.
type fluxSpecs map[string][]fluxSpec

// add adds an object if it is a Kustomization of Flux. file has its manifest. The error is a *SkippedError if its path
// is not a known directory.
func (specs fluxSpecs) add(o Object, file string, isKnown map[string]bool) error {
	if !o.IsFlux() || o.GetKind() != "Kustomization" {
		return nil
	}
	var spec fluxSpec
	data, err := json.Marshal(o.Object["spec"])
	if err != nil || json.Unmarshal(data, &spec) != nil { // its definition rejects it
		return nil
	}
	path, _ := field(o, "spec", "path").(string)
	path, target := filepath.Clean(path), ""
	// The path starts at the top of a repository. If it is the top, that is most likely another repository.
	for root := filepath.Dir(identityOf(file)); path != "." && root != filepath.Dir(root); root = filepath.Dir(root) {
		if dir := filepath.Join(root, path); isKnown[dir] {
			target = dir
		}
	}
	if target == "" {
		return &SkippedError{
			Path: path, Group: file, Reason: "a Kustomization of Flux applies a directory that is not in the input",
			Remedy: "Correct its path. If it is in another source, check that, and accept the gap in a baseline.",
		}
	}
	if !slices.ContainsFunc(specs[target], func(other fluxSpec) bool { return reflect.DeepEqual(other, spec) }) {
		specs[target] = append(specs[target], spec)
	}
	return nil
}

// mayHaveFlux reports whether a text must be parsed to find the Kustomizations of Flux.
func mayHaveFlux(text []byte) bool { return bytes.Contains(text, []byte(fluxPrefix)) }
