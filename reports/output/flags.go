package output

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Flags are the flags of all commands that check something and report a verdict.
type Flags struct {
	Focus, Baseline            string
	Out, Output                string
	JUnitFlavor, JUnitPrefix   string
	All, Strict, WriteBaseline bool
}

// Text is the default of --output.
const Text = "text"

// Outputs returns the values of --output.
func Outputs() []string {
	names := []string{Text}
	for _, format := range Formats() {
		if !format.IsForPeople {
			names = append(names, format.Name)
		}
	}
	return names
}

// AddTo defines the flags. focus says what --focus selects.
func (f *Flags) AddTo(set *pflag.FlagSet, focus string) {
	var files []string
	for _, format := range Formats() {
		files = append(files, format.File)
	}
	set.StringVar(&f.Focus, "focus", "", "check only "+focus)
	set.BoolVar(&f.All, "all", false, "show all findings with all their evidence, and what passed")
	set.BoolVar(&f.Strict, "strict", false, "turn warnings and gaps into failures")
	set.StringVar(&f.Baseline, "baseline", "", "accept the findings and gaps in this `FILE`")
	set.BoolVar(&f.WriteBaseline, "write-baseline", false,
		"accept this run's findings and gaps in the file of --baseline, and remove what is fixed")
	set.StringVar(&f.Out, "out", "", "write "+strings.Join(files, ", ")+" to this `DIR`")
	set.StringVar(&f.Output, "output", Text, "the `FORMAT` of standard output: "+reports.JoinOr(Outputs()))
	AddJUnitFlags(set, &f.JUnitFlavor, &f.JUnitPrefix)
}

// AddJUnitFlags defines only --junit-flavor and --junit-prefix.
func AddJUnitFlags(set *pflag.FlagSet, flavor, prefix *string) {
	set.StringVar(prefix, "junit-prefix", "",
		"the `NAME` that keeps the JUnit tests and the SARIF category apart from those of other runs")
	set.StringVar(flavor, "junit-flavor", JUnitFlavors()[0],
		"the `FORMAT` of junit.xml: portable, or for gitlab, github or testgrid")
}

// plainValue hides all but the basic methods of a flag's value.
type plainValue struct{ pflag.Value }

// ShortenSwitches makes the help for some flags show --strict, instead of --strict[=true|false].
func ShortenSwitches(set *pflag.FlagSet) {
	set.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = plainValue{f.Value}
		}
	})
}

// Check returns a *reports.InputError if Output or JUnitFlavor is invalid.
func (f Flags) Check() error {
	check := func(flag, value string, known []string, advice string) error {
		if slices.Contains(known, value) {
			return nil
		}
		advice = cmp.Or(tree.DidYouMean(value, known), advice)
		err := fmt.Errorf("--%s is %q: want %s%s", flag, value, reports.JoinOr(known), advice)
		return &reports.InputError{Err: err}
	}
	return cmp.Or(check("output", f.Output, Outputs(), "; --out names the directory for the reports"),
		check("junit-flavor", f.JUnitFlavor, JUnitFlavors(), ""))
}

// Reporting returns the options that all suites share. command is the result of RerunLine.
func (f Flags) Reporting(command []string, progress io.Writer) reports.Reporting {
	if os.Getenv(flagsOfMake) != "" {
		command = makeLine(command[2:]) // skip "gatehouse conformance" or "gatehouse webhook"
	}
	return reports.Reporting{
		Strict: f.Strict, Baseline: f.Baseline, WriteBaseline: f.WriteBaseline, Command: command, Progress: progress,
	}
}

// Failures returns the directory for the requests of findings, or "" without --out.
func (f Flags) Failures() string {
	if f.Out == "" {
		return ""
	}
	return filepath.Join(f.Out, "failures")
}

// Files returns where the reports go.
func (f Flags) Files() Files {
	return Files{
		Dir: f.Out, StepSummary: os.Getenv("GITHUB_STEP_SUMMARY"),
		Options: Options{
			JUnitFlavor: f.JUnitFlavor, JUnitPrefix: f.JUnitPrefix, Bundles: filepath.ToSlash(inProject(f.Failures())),
		},
	}
}

// inProject returns the path of a file relative to the root of the GitLab project, as GitLab
// expects it. It returns other paths unchanged.
func inProject(name string) string {
	project := os.Getenv("CI_PROJECT_DIR")
	if project == "" || !filepath.IsAbs(name) {
		return name
	}
	inside, err := filepath.Rel(project, name)
	if err != nil || inside == ".." || strings.HasPrefix(inside, "../") {
		return name
	}
	return inside
}

// Print writes a report to stdout in the format of --output. If that format is not text, it also
// prints the line with the verdict to stderr.
func (f Flags) Print(stdout, stderr io.Writer, report reports.Report, text reports.TextOptions) error {
	for _, format := range Formats() {
		if format.Name == f.Output {
			fmt.Fprintln(stderr, Escape(report.Summary))
			return format.Write(stdout, f.Files().Options, report)
		}
	}
	text.All, text.Out = f.All, f.Out
	return WriteText(stdout, report, text)
}

// RerunLine returns the command and the flags that the user set, as a list of arguments. Reports
// add --focus to it to show how to reproduce a finding. It omits --focus, the flags that control
// report files, the flags that make added, and those in except.
func RerunLine(command string, set *pflag.FlagSet, except ...string) []string {
	except = append(except, "focus", "out", "output", "junit-flavor", "junit-prefix", "write-baseline")
	except = append(except, strings.Fields(os.Getenv(flagsOfMake))...)
	words := strings.Fields(command)
	set.Visit(func(f *pflag.Flag) {
		if slices.Contains(except, f.Name) {
			return
		}
		if f.Value.String() == f.NoOptDefVal && f.Value.Type() == "bool" {
			words = append(words, "--"+f.Name)
			return
		}
		values := []string{f.Value.String()}
		if several, ok := f.Value.(pflag.SliceValue); ok {
			values = several.GetSlice()
		}
		for _, value := range values {
			words = append(words, "--"+f.Name+"="+value)
		}
	})
	return words
}

// flagsOfMake is the environment variable in which "make conformance" lists the flags that the
// Makefile adds. If it is set, reports show a make command to reproduce a finding, without these
// flags.
const flagsOfMake = "GATEHOUSE_FLAGS_OF_MAKE"

// makeLine reconstructs the "make conformance" command that started this run, with the user's flags
// in the variable FLAGS.
func makeLine(flags []string) []string {
	words := []string{"make", "conformance"}
	add := func(variable, value string) {
		if value != "" {
			words = append(words, variable+"="+strings.ReplaceAll(value, "$", "$$"))
		}
	}
	ofTarget := map[string][]string{"envtest": {"KUBERNETES", "KUBEBUILDER_ASSETS"}, "kubeconfig": {"KUBECONFIG"}}
	for _, variable := range append([]string{"WEBHOOK", "TARGET"}, ofTarget[os.Getenv("TARGET")]...) {
		add(variable, os.Getenv(variable)) // make exports the variables of its command line
	}
	add("FLAGS", CommandLine(flags))
	return words
}
