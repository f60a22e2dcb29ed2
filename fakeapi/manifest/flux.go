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
		Substitute map[string]string `json:"substitute"`
	} `json:"postBuild"`
}

// IsFlux reports whether the object is one of Flux.
func (o Object) IsFlux() bool { return strings.HasSuffix(o.ID().Group, ".toolkit.fluxcd.io") }

// fluxSpecs has the different ways in which Flux applies directories, by their paths without links.
type fluxSpecs map[string][]fluxSpec

// add adds an object if it is a Kustomization of Flux whose path is a known directory. file has its manifest.
func (specs fluxSpecs) add(o Object, file string, isKnown map[string]bool) {
	if !o.IsFlux() || o.GetKind() != "Kustomization" {
		return
	}
	var spec fluxSpec
	data, err := json.Marshal(o.Object["spec"])
	if err != nil || json.Unmarshal(data, &spec) != nil { // its definition rejects it
		return
	}
	path, _ := field(o, "spec", "path").(string)
	file, target := identityOf(file), ""
	for root := filepath.Dir(file); root != filepath.Dir(root); root = filepath.Dir(root) {
		// The path starts at the top of a repository. One that contains the object may be in another repository.
		if dir := filepath.Join(root, path); isKnown[dir] && !isBelow(file, dir) {
			target = dir
		}
	}
	isSame := func(other fluxSpec) bool { return reflect.DeepEqual(other, spec) }
	if target != "" && !slices.ContainsFunc(specs[target], isSame) {
		specs[target] = append(specs[target], spec)
	}
}

func isBelow(path, dir string) bool { return strings.HasPrefix(path, dir+string(filepath.Separator)) }

// mayHaveFlux reports whether a text must be parsed to find the Kustomizations of Flux.
func mayHaveFlux(text []byte) bool { return bytes.Contains(text, []byte(fluxPrefix)) }
