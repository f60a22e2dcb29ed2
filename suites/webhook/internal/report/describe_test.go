package report

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

func TestOnlyTheTerminalHasTheArgumentsOfTheUser(t *testing.T) {
	const command = "/hook -p sesame --port 443"
	for settings, want := range map[string]string{
		`{command: [/hook, -p, sesame]}`:                        "/hook ... --port 443",
		`{command: [/hook], args: [-p, sesame, --port, "443"]}`: "/hook ...",
		`{image: true, args: [-p, sesame, --port, "443"]}`:      "/hook ...",
		`{image: true}`: command, // it comes from the image and the manifests
	} {
		run := Run{Project: project.New(), Program: Program{CommandLine: strings.Fields(command)}}
		run.Project.Config = &config.File{Run: decode[*config.Run](t, settings)}
		run.Project.Manifests = &installation.Installation{}
		var result reports.Result
		Build(&result, run, &Announcer{})
		if got := result.Explanations[0]; got.Text != want || got.TerminalText != command {
			t.Errorf("%s: got %q in files and %q in a terminal, want %q and %q", settings, got.Text, got.TerminalText,
				want, command)
		}
	}
}
