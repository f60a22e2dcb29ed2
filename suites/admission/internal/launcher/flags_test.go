package launcher

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseFlags(t *testing.T) {
	for args, test := range map[string]struct{ has, lacks, err string }{
		"":                      {has: "--procs=7 --succinct --randomize-all --no-color"},
		"-v":                    {has: "--procs=7", lacks: "--succinct"},
		"--vv":                  {lacks: "--succinct"},
		"--dry-run":             {has: " -v ", lacks: "--procs"},
		"--fd":                  {lacks: "--randomize-all"},
		"-p":                    {lacks: "--procs"},
		"--nodes 2":             {lacks: "--procs"},
		"--sleep-on-failure=1s": {lacks: "--procs"},

		"--dry-run --procs=2":         {err: "serial"},
		"-v --succinct":               {err: "more than one"},
		"--repeat=1 --until-it-fails": {err: "both"},
		"--race":                      {err: "hack/go tool ginkgo"},
		"--skip-package=a":            {err: "FOCUS"},
		"--focus=(":                   {err: "missing closing )"},
		"--label-filter=(":            {err: "Label Filter"},
		"--misspelled":                {err: "not defined: -misspelled"},
		"./other":                     {err: "want only flags"},
	} {
		const hasColor = false
		flags, err := ParseFlags(strings.Fields(args), 7, hasColor)
		got := strings.Join(flags.Args, " ")
		switch {
		case err != nil || test.err != "":
			if test.err == "" || !strings.Contains(fmt.Sprint(err), test.err) {
				t.Errorf("%s: got the error %v, want %q", args, err, test.err)
			}
		case !strings.HasSuffix(got, args), !strings.Contains(got, test.has),
			test.lacks != "" && strings.Contains(got, test.lacks):
			t.Errorf("%s: got %q, want %+v", args, got, test)
		}
	}
}
