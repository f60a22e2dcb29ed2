package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestRunMutant has a script in place of gatehouse.
func TestRunMutant(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "gatehouse")
	script := `#!/bin/sh
[ "$*" = "conformance --exact --procs 1 --focus ^(warnings)/" ] || exit 2
case $GATEHOUSE_MUTANT in
fails) echo "FAIL warnings/one: no warning" >&2; sleep 600 ;;
crashes) exit 3 ;;
esac
`
	if err := os.WriteFile(binary, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	areas := []area{{name: "audit"}, {name: "warnings", reached: []string{"passes", "fails", "crashes"}}}
	for id, want := range map[string]outcome{
		"passes": survived, "fails": killed, "crashes": killed, "elsewhere": notReached,
	} {
		if got, err := runMutant(t.Context(), binary, mutant{id: id}, areas); got != want || err != nil {
			t.Errorf("%s: %q (%v), want %q", id, got, err, want)
		}
	}
}

// TestAnyFails has scripts in place of test binaries.
func TestAnyFails(t *testing.T) {
	dir := t.TempDir()
	var tests []testBinary
	for _, name := range []string{"cel", "match"} {
		test := testBinary{path: filepath.Join(dir, name+".test"), dir: filepath.Join(dir, name)}
		script := "#!/bin/sh\necho " + name + " >> ../order\n[ $GATEHOUSE_MUTANT != " + name + " ]\n"
		err := errors.Join(os.Mkdir(test.dir, 0o755), os.WriteFile(test.path, []byte(script), 0o755))
		if err != nil {
			t.Fatal(err)
		}
		tests = append(tests, test)
	}
	for id, want := range map[string]bool{"cel": true, "other": false} {
		if got, err := anyFails(t.Context(), tests, mutant{id: id, file: "match/match.go"}); got != want || err != nil {
			t.Errorf("%s: %t (%v), want %t", id, got, err, want)
		}
	}
	if order, err := os.ReadFile(filepath.Join(dir, "order")); err != nil || !strings.HasPrefix(string(order), "match\ncel\n") {
		t.Errorf("the tests ran in the order %q (%v), want match first", order, err)
	}
}
