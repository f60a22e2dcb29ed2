package source

import (
	"encoding/json"
	"slices"
	"strconv"

	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// Kustomize writes a warning to os.Stderr for each deprecated field, and has no option to turn that
// off. The child process of a Sandbox may do that, but a library in the user's process must not.

// kustomizeQuietly builds a kustomization in this process, without its deprecated fields.
func kustomizeQuietly(directory string) buildResponse {
	built := kustomize(&buildFiles{FileSystem: filesys.MakeFsOnDisk(), modernizes: true}, directory)
	if built.Problem != "" { // the error must name the fields that the user wrote
		return kustomize(&buildFiles{FileSystem: filesys.MakeFsOnDisk()}, directory)
	}
	return built
}

// modernize replaces deprecated fields with those that have the same effect, in the same order. The
// field vars has no such replacement.
func modernize(k *types.Kustomization) {
	k.FixKustomization() // for bases and imageTags

	if len(k.CommonLabels) > 0 {
		k.Labels = append(k.Labels, types.Label{Pairs: k.CommonLabels, IncludeSelectors: true})
	}
	k.CommonLabels = nil

	var patches []types.Patch
	for _, entry := range k.PatchesStrategicMerge {
		patch := types.Patch{Path: string(entry)}
		if isInline(string(entry)) {
			patch = types.Patch{Patch: string(entry)}
		}
		patches = append(patches, patch)
	}
	k.Patches, k.PatchesStrategicMerge = slices.Concat(patches, k.Patches), nil

	// Only these fields take effect between patchesJson6902 and transformers.
	if len(k.Replicas)+len(k.Images)+len(k.Replacements) == 0 {
		k.Transformers, k.PatchesJson6902 = slices.Concat(transformersFor(k.PatchesJson6902), k.Transformers), nil
	}
}

// transformersFor returns the inline transformers that kustomize runs for patchesJson6902.
func transformersFor(patches []types.Patch) (transformers []string) {
	for i, patch := range patches {
		transformer, _ := json.Marshal(map[string]any{ // no error for these types
			"apiVersion": "builtin", "kind": "PatchJson6902Transformer",
			"metadata": map[string]any{"name": "patch-" + strconv.Itoa(i)},
			"target":   patch.Target, "path": patch.Path, "jsonOp": patch.Patch,
		})
		transformers = append(transformers, string(transformer))
	}
	return transformers
}
