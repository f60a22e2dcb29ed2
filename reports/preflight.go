package reports

import (
	"fmt"
	"strings"
)

// PreflightInfo describes a check of manifests. Its results are the findings, and the objects that have none.
type PreflightInfo struct {
	// Manifests are the paths that were checked.
	Manifests []string `json:"manifests"`
	// Strict says that warnings fail the check.
	Strict bool `json:"strict,omitempty"`
	// Objects is the number of objects whose kind is built in or has a definition.
	Objects int `json:"objects"`
	// Admitted is the number of these objects that were admitted, with their pods.
	Admitted int `json:"admitted"`
	// NotChecked lists what could also deny the objects, such as webhooks that were not called.
	NotChecked []string `json:"notChecked,omitempty"`
	// Notes are observations that do not affect the verdict.
	Notes []string `json:"notes,omitempty"`
}

// preflightVerdict returns the verdict on a check of manifests, and its reasons.
func preflightVerdict(r Report) (Verdict, []string) {
	info, count := r.Preflight, r.Total.CaseCounts
	counts := strings.Join(append([]string{
		fmt.Sprintf("%d of %s admitted", info.Admitted, plural(info.Objects, "object", "objects")),
	}, toleratedReasons(r)...), ", ")
	switch {
	case r.Interrupted != "":
		return Inconclusive, []string{r.Interrupted}
	case count.Fail > 0:
		return TestsFailed, []string{counts}
	case count.Warn > 0 && info.Strict:
		return TestsFailed, []string{counts + " in strict mode"}
	case info.Objects == 0:
		return Partial, []string{"no object could be checked"}
	}
	return TestsPassed, []string{counts}
}

// remarks returns lines with what was not checked, and with the notes.
func (p PreflightInfo) remarks() []string {
	var lines []string
	if len(p.NotChecked) > 0 {
		lines = append(lines, "not checked: "+strings.Join(p.NotChecked, "; "))
	}
	for _, note := range p.Notes {
		lines = append(lines, "note: "+note)
	}
	return lines
}
