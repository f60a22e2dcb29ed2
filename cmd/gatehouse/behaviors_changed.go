package main

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// parseUpgrade parses the value of --changed, such as 1.33..1.37.
func parseUpgrade(text string, newest *utilversion.Version) (from, to *utilversion.Version, err error) {
	first, last, _ := strings.Cut(text, "..")
	from, fromErr := utilversion.ParseMajorMinor(first)
	to, toErr := utilversion.ParseMajorMinor(last)
	const oldest = format.OldestVersion
	switch {
	case fromErr != nil || toErr != nil || !from.LessThan(to):
		return nil, nil, usageError("--changed is %q: want an older and a newer version, such as 1.33..1.37", text)
	case from.LessThan(utilversion.MustParse(oldest)) || (newest != nil && to.GreaterThan(newest)):
		return nil, nil, usageError("--changed is %q: want versions from %s to %s", text, oldest, newest)
	}
	return from, to, nil
}

// listChanges writes, for each minor version of an upgrade, the behaviors that end and begin with
// it.
func listChanges(selected []model.Behavior, upgrade string, newest *utilversion.Version, out io.Writer) error {
	from, to, err := parseUpgrade(upgrade, newest)
	if err != nil {
		return err
	}
	has := func(b model.Behavior, v *utilversion.Version) bool {
		return b.Versions().Contains(model.Release{Binary: v, Emulated: v})
	}
	var sections []string
	for before := from; before.LessThan(to); before = before.AddMinor(1) {
		after := before.AddMinor(1)
		var ended, begun string
		for _, b := range selected {
			switch {
			case has(b, before) && !has(b, after):
				ended += fmt.Sprintf("  - %s\n      No longer true: %s\n", b.ID, b.Statement)
			case !has(b, before) && has(b, after):
				begun += fmt.Sprintf("  + %s\n      %s\n", b.ID, b.Statement)
			}
		}
		sections = append(sections, fmt.Sprintf("Kubernetes %s\n%s", after, cmp.Or(ended+begun, "  no changes\n")))
	}
	_, err = io.WriteString(out, strings.Join(sections, "\n"))
	return err
}

// listFaults writes the known faults of a release.
func listFaults(listed *model.BehaviorList, text string, out io.Writer) error {
	release, err := utilversion.ParseGeneric(text)
	if err != nil || len(release.Components()) != 3 || release.Major() != 1 ||
		release.LessThan(utilversion.MustParse(format.OldestVersion)) {
		return usageError("--faults is %q: want a release of Kubernetes %s or later, such as 1.33.4", text,
			format.OldestVersion)
	}
	faults := slices.DeleteFunc(slices.Clone(listed.Faults), func(f model.Fault) bool { return !f.Affects(release) })
	w := bufio.NewWriter(out)
	fmt.Fprintf(w, "Kubernetes %s has %s in admission.\n", release, reports.Count(len(faults), "known fault"))
	newest := listed.Newest()
	fmt.Fprintf(w, "Gatehouse knows %s in all, as of Kubernetes %s. It cannot know about later faults and fixes.\n",
		reports.Count(len(listed.Faults), "fault"), newest)
	if release.Minor() > newest.Minor() {
		fmt.Fprintf(w, "%s is newer than that: it may have other faults, and these may be fixed.\n", release)
	}
	for _, f := range faults {
		fmt.Fprintf(w, "\n%s: %s\n  %s\n  %s (%s)\n", reports.FaultRule(f).ID, f.Outlook(release), f.Symptom, f.Issue,
			f.Confirmation())
	}
	return w.Flush()
}
