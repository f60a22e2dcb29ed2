package target

import (
	"k8s.io/apimachinery/pkg/util/version"
	apiversion "k8s.io/apimachinery/pkg/version"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// The Kubernetes versions in which something changed that the targets use.
var (
	// oldestServer is the oldest version of an existing cluster: the last with v1beta1 configurations. Only their
	// cases run on it; all others need format.OldestVersion.
	oldestServer = version.MajorMinor(1, 21)
	// watchTerminationSince added the flag --shutdown-watch-termination-grace-period.
	watchTerminationSince = version.MajorMinor(1, 27)
	// legacyWorkloadsRemoved can no longer serve the workloads that v1.16 disabled.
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
