package config_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

func TestVariables(t *testing.T) {
	lookup := func(name string) string { return map[string]string{"A": "one", "B": "${env:A}"}[name] }
	for run, want := range map[string]string{
		`{command: [x, "-a=${env:A}:${port}"], args: ["${env:B}"], env: {C: "${env:A}"}, dir: "${env:A}"}`: "" +
			"[x -a=one:${port}] [${env:A}] map[C:one] one",
		`{command: [x, $A, $(A)]}`:             "[x $A $(A)] [] map[]",
		`{command: [x, "${env:C}"]}`:           "${env:C} has no value: set the environment variable C",
		`{image: true, args: ["${env:A}"]}`:    "an image gets no variables of this machine: remove ${env:A}",
		`{command: [x, "${API_TOKEN}"]}`:       "for an environment variable, write ${env:API_TOKEN}",
		`{command: [x, "$${env:C} $${A:-b}"]}`: "[x ${env:C} ${A:-b}]",
		`{command: [x, "${A:-b}"]}`:            "for a literal ${, write $${",
		`{command: [x, "${PORT}"]}`:            `did you mean "port"?`,
		`{command: [x, "${env:a b}"]}`:         "unknown placeholder ${env:a b}",
	} {
		file, err := config.Parse(nil, "gatehouse.yaml", []byte("run: "+run))
		if err == nil {
			err = file.Run.ExpandVariables(lookup)
		}
		got := fmt.Sprint(err)
		if err == nil {
			got = config.Expand(fmt.Sprintln(file.Run.Command, file.Run.Args, file.Run.Env, file.Run.Dir), nil)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", run, got, want)
		}
	}
}

// TestArgumentMeansTheSameInAFile checks what init relies on.
func TestArgumentMeansTheSameInAFile(t *testing.T) {
	random, values := rand.New(rand.NewPCG(1, 2)), map[string]string{"port": "9443"}
	parts := []string{"${port}", "${A:-b}", "${", "}", "$", "a", "$${", "${A:-${port}}"}
	for range 1000 {
		argument := ""
		for range 4 {
			argument += parts[random.IntN(len(parts))]
		}
		written := config.ForFile(argument)
		_, err := config.Parse(nil, "gatehouse.yaml", fmt.Appendf(nil, "run: {command: [x, %q]}", written))
		if got, want := config.Expand(written, values), config.Expand(argument, values); err != nil || got != want {
			t.Fatalf("%s is written as %s: got %s and the error %v, want %s", argument, written, got, err, want)
		}
	}
}
