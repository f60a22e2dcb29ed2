package driver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// TestNoFileHasACredential ends a run in each way, and reads the files at its start and at its end.
func TestNoFileHasACredential(t *testing.T) {
	t.Setenv("REGISTRY_TOKEN", "madeUpInVariable1")
	quote := errors.New("cannot use madeUpInVariable1, madeUpInFlag2, madeUpInURL3 or madeUpInOption4")
	const want = "cannot use [redacted], [redacted], [redacted] or [redacted]"
	find := func(_ context.Context, r *reports.Result) error {
		r.Checked = append(r.Checked, FileItem("a.yaml"))
		r.Add(reports.ValidRule(), reports.Finding{Key: "a.yaml", Message: quote.Error()})
		return nil
	}
	reading := func(err error) func(*Baseline) error { return func(*Baseline) error { return err } }
	for name, job := range map[string]Job{
		"a finding":   {Run: find},
		"an error":    {Run: checking(quote)},
		"wrong input": {Read: reading(quote)},
		"a limit":     {Read: reading(errors.Join(source.ErrBuildLimit, quote))},
	} {
		dir := t.TempDir()
		o := Options{Unit: reports.KindFile, Reports: output.Files{Dir: dir}, Credentials: []string{"madeUpInOption4"}}
		o.Command = []string{"gatehouse", "--to=https://me:madeUpInURL3@example.com", "--", "--token", "madeUpInFlag2"}
		o.Baseline, o.WriteBaseline = filepath.Join(dir, "baseline.yaml"), true
		var atStart string
		o.OnStart = func(reports.Report) error {
			atStart = filesIn(t, dir)
			return nil
		}
		report, err := Run(t.Context(), o, job)
		all := fmt.Sprintln(atStart, filesIn(t, dir), Text(report), err)
		if strings.Contains(all, "madeUp") || !strings.Contains(all, want) {
			t.Errorf("%s: want no credential, but %q:\n%.3000s", name, want, all)
		}
		if err != nil && !errors.Is(err, quote) {
			t.Errorf("%s: the error %v has lost its cause", name, err)
		}
	}
}

func filesIn(t *testing.T, dir string) (all string) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is valid
	for _, name := range names {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all += string(content)
	}
	return all
}

// TestEachTextIsRedacted fails for a new field with the tag redact:"-", until this test names it too.
func TestEachTextIsRedacted(t *testing.T) {
	const credential = "madeUp8Qw2"
	// These fields identify something, or only have words of Gatehouse.
	kept := strings.Fields(`Result.Name WebhookServer Suite Selection Target.Name Target.Version Checked Rules Tests
		Decisions Kinds Findings.Rule Key Field Findings.Version Item Items Position Source Case Focus Saved Accepted
		Cases.ID Area Cases.Behaviors Untested Fault Cases.File Coverage.File Coverage.Name Decided.File Policy Binding
		AuditID Hook Cases.Title Transcript.Step Step.Step Failures.Step Retries.Step Wording.Step
		Areas Conformance.Mechanisms Levels Faults Reasons Behaviors.Behavior Behaviors.Cases Lacks Follows Input`)
	var result reports.Result
	eachText(reflect.ValueOf(&result).Elem(), "", func(text reflect.Value, _ string) { text.SetString(credential) })
	Redactor(Options{Credentials: []string{credential}}).All(&result)
	eachText(reflect.ValueOf(&result).Elem(), ".Result", func(text reflect.Value, path string) {
		isKept := slices.ContainsFunc(kept, func(name string) bool { return strings.Contains(path+".", "."+name+".") })
		if isRedacted := text.String() != credential; isRedacted == isKept {
			t.Errorf("%s is %q", path, text)
		}
	})
}

// eachText calls visit for each field of the type string. It gives each empty list and pointer one element.
func eachText(v reflect.Value, path string, visit func(text reflect.Value, path string)) {
	switch v.Kind() {
	case reflect.String:
		if v.Type() == reflect.TypeFor[string]() {
			visit(v, path)
		}
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		eachText(v.Elem(), path, visit)
	case reflect.Slice, reflect.Array:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		eachText(v.Index(0), path, visit)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				eachText(value, path+"."+field.Name, visit)
			}
		}
	default:
	}
}
