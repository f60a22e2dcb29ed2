package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// waitsLine says what a run has waited for, if that was more than half of its time and a few
// seconds. Otherwise it returns "". slowness says why each wait for caches was a full one, or is "". It
// is always shown, because it may name a mismatch that has not counted.
func waitsLine(spent map[project.Purpose]time.Duration, total time.Duration, slowness string) string {
	const maxPurposes, minTime = 3, 3 * time.Second
	var waited time.Duration
	for _, d := range spent {
		waited += d
	}
	isShort := waited <= total/2 || waited < minTime
	if waited == 0 || (isShort && slowness == "") {
		return ""
	}
	purposes := slices.SortedFunc(maps.Keys(spent), func(a, b project.Purpose) int {
		return cmp.Or(cmp.Compare(spent[b], spent[a]), cmp.Compare(a, b))
	})
	var parts []string
	for _, purpose := range purposes[:min(len(purposes), maxPurposes)] {
		if spent[purpose] >= waited/10 {
			parts = append(parts, fmt.Sprintf("%.1fs for %s", spent[purpose].Seconds(), purpose))
		}
	}
	line := fmt.Sprintf("waited %.1fs: %s", waited.Seconds(), strings.Join(parts, ", "))
	if slowness != "" {
		line += "; each wait for caches was a full one, because " + slowness
	}
	return line
}
