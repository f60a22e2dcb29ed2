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

// Flags are the flags that all commands with a verdict share.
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
	set.BoolVar(&f.All, "all", false, "show all findings with all their evidence, and what has passed")
	set.BoolVar(&f.Strict, "strict", false, "let warnings and gaps fail the run")
	set.StringVar(&f.Baseline, "baseline", "", "accept the findings and gaps in this `FILE`")
	set.BoolVar(&f.WriteBaseline, "write-baseline", false, "write all findings and gaps to the file of --baseline")
	set.StringVar(&f.Out, "out", "", "write "+strings.Join(files, ", ")+" to this `DIR`")
	set.StringVar(&f.Output, "output", Text, "the `FORMAT` of standard output: "+reports.JoinOr(Outputs()))
	AddJUnitFlags(set, &f.JUnitFlavor, &f.JUnitPrefix)
}

// AddJUnitFlags defines only --junit-flavor and --junit-prefix.
func AddJUnitFlags(set *pflag.FlagSet, flavor, prefix *string) {
	set.StringVar(prefix, "junit-prefix", "",
		"the `NAME` that keeps the tests in junit.xml apart from those of other runs; default: the target")
	set.StringVar(flavor, "junit-flavor", JUnitFlavors()[0],
		"the `FORMAT` of junit.xml: portable, or for gitlab, github or testgrid")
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
		command = makeLine(command[2:]) // after gatehouse conformance or gatehouse webhook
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

// Print writes a report to stdout. If its format is for programs, stderr gets the verdict.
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

// RerunLine returns the words of a command and its flags, which show a finding again if --focus is added.
// It omits the flags that only select and report, and the named ones.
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

// flagsOfMake is the environment variable in which make conformance names the flags that it adds.
const flagsOfMake = "GATEHOUSE_FLAGS_OF_MAKE"

// makeLine returns the words of the make command that has started this run, with the user's flags.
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
