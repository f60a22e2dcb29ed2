package kubeapiserver

import (
	"fmt"
	"path/filepath"
	"regexp"

	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apiserver/pkg/util/compatibility"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	basecompatibility "k8s.io/component-base/compatibility"
)

// releases returns the minor versions of Kubernetes whose APIs and features this program has.
func releases() (oldest, newest *version.Version) {
	built := compatibility.DefaultBuildEffectiveVersion().BinaryVersion()
	newest = version.MajorMinor(built.Major(), built.Minor())
	return newest.SubtractMinor(3), newest // Kubernetes keeps old feature gates for three minor versions
}

// ParseRelease returns a version with three numbers, such as 1.35.0 for "1.35". It returns an error
// if this program cannot act as that version.
func ParseRelease(text string) (*version.Version, error) {
	oldest, newest := releases()
	release, err := version.ParseGeneric(text)
	if err != nil || release.LessThan(oldest) || release.AtLeast(newest.AddMinor(1)) {
		return nil, fmt.Errorf("%q is not supported: use %s to %s", text, oldest, newest)
	}
	return release.WithPatch(release.Patch()), nil
}

// SetRelease makes all API servers of this process act as the kube-apiserver of a release that
// ParseRelease returned. Call it before any server starts.
//
// It sets the binary version, because --emulated-version is not enough: a server would still report
// its own version. At the oldest emulated version, it would also accept too many CEL libraries,
// since a real server allows new expressions to use only the libraries of the previous minor
// version.
func SetRelease(release *version.Version) error {
	oldest, newest := releases()
	if release.AtLeast(newest) {
		return nil
	}
	registry := compatibility.DefaultComponentGlobalsRegistry
	registry.Reset()
	effective := basecompatibility.NewEffectiveVersion(release, false, oldest, oldest.SubtractMinor(1))
	return registry.Register(basecompatibility.DefaultKubeComponent, effective, utilfeature.DefaultMutableFeatureGate)
}

// SetNearestRelease calls SetRelease with the supported release that is nearest to the version of a
// cluster.
func SetNearestRelease(text string) error {
	release, err := version.ParseGeneric(text)
	if err != nil {
		return err
	}
	if oldest, _ := releases(); release.LessThan(oldest) {
		release = oldest
	}
	return SetRelease(release.WithPatch(release.Patch()))
}

// assetsDirectory matches the names of the directories that setup-envtest and gatehouse assets
// create, such as 1.35.0-linux-amd64.
var assetsDirectory = regexp.MustCompile(`^(\d+\.\d+\.\d+)-`)

// setReleaseOf calls SetRelease with the version in the name of the program's directory, such as
// 1.35.0 for 1.35.0-linux-amd64/kube-apiserver. It does nothing if that name has no version.
func setReleaseOf(program string) error {
	directory := filepath.Dir(program)
	match := assetsDirectory.FindStringSubmatch(filepath.Base(directory))
	if match == nil {
		return nil
	}
	release, err := ParseRelease(match[1])
	if err != nil {
		return fmt.Errorf("the version in the name of the directory %s: %w", directory, err)
	}
	return SetRelease(release)
}
