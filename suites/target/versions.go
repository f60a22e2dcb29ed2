package target

import (
	"k8s.io/apimachinery/pkg/util/version"
	apiversion "k8s.io/apimachinery/pkg/version"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// The Kubernetes versions at which the targets must treat a server differently.
var (
	// oldestServer is the oldest supported version of an existing cluster. It is the last release
	// that serves v1beta1 webhook configurations. Only the cases for that API version run on it;
	// all other cases need format.OldestVersion.
	oldestServer = version.MajorMinor(1, 21)
	// watchTerminationSince added the flag --shutdown-watch-termination-grace-period.
	watchTerminationSince = version.MajorMinor(1, 27)
	// legacyWorkloadsRemoved is the first release in which the workload APIs that v1.16 disabled,
	// such as apps/v1beta1, can no longer be enabled.
	legacyWorkloadsRemoved = version.MajorMinor(1, 18)
)

// describe returns the description of a target from its response to GET /version.
func describe(name string, served *apiversion.Info) reports.TargetInfo {
	info := reports.TargetInfo{Name: name, Version: served.GitVersion}
	binary, err := version.ParseGeneric(served.GitVersion)
	emulated, emulatedErr := version.ParseMajorMinor(served.EmulationMajor + "." + served.EmulationMinor)
	if err == nil && emulatedErr == nil && emulated.Minor() != binary.Minor() {
		info.EmulatedVersion = emulated.String()
	}
	return info
}
