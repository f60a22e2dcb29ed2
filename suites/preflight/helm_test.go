package preflight

import (
	"fmt"
	"strings"
	"testing"
)

func TestPhaseOfHook(t *testing.T) {
	const format = "---\n# Source: shop/templates/a.yaml\n" +
		"{apiVersion: v1, kind: %s, metadata: {name: a, annotations: {helm.sh/hook: %q}}}"
	for _, test := range []struct {
		kind, hook       string
		install, upgrade phase
	}{
		{"ConfigMap", "", phaseMain, phaseMain},
		{"ConfigMap", "pre-install", phaseBefore, phaseFirst},
		{"Pod", "pre-install", phaseBefore, phaseLast},
		{"Pod", "post-install, Pre-Upgrade", phaseAfter, phaseBefore},
		{"Pod", "post-upgrade", phaseLast, phaseAfter},
	} {
		text := fmt.Sprintf(format, test.kind, test.hook)
		in, err := readInput(Options{Manifests: []string{"-"}, Stdin: strings.NewReader(text)})
		if err != nil {
			t.Fatal(err)
		}
		hook := in.allManifests()[0]
		install, upgrade := release{}.phaseOf(hook), release{isUpgrade: true}.phaseOf(hook)
		if install != test.install || upgrade != test.upgrade {
			t.Errorf("%s with the hook %q: got the phases %d and %d, want %d and %d",
				test.kind, test.hook, install, upgrade, test.install, test.upgrade)
		}
	}
}
