package undertest

import (
	"context"
	"path/filepath"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file gives findings the cases that are saved with them.

// CaseWriter returns a writer for the samples of the last Check, and for a table in dir. If dir is "", the
// table can be anywhere.
func (w *Webhook) CaseWriter(dir string) casetext.Writer {
	set := w.Samples()
	return casetext.Writer{
		Redactor: w.Redactor(), User: w.API.User(), Controller: w.Environment().Controller,
		ResourceOf: w.ResourceOf, Mutates: w.Mutates, NamespaceFor: set.NamespaceFor, AsSample: set.AsSample,
		Files: sync.OnceValue(func() []casetext.File { return casetext.ReadFiles(w.Sandbox, dir, w.objectFiles()) }),
	}
}

// objectFiles returns the paths of the files with samples, and then those among the tests.
func (w *Webhook) objectFiles() []string {
	paths := sets.New[string]()
	for _, s := range slices.Concat(w.Written, w.Unlisted) {
		if !s.Position.IsGenerated() {
			paths.Insert(s.Position.File)
		}
	}
	return append(sets.List(paths), w.Tables.Files...)
}

// AddCases sets Finding.Case in up to limit wanted findings of a check, one for each cause. It runs each
// case, because one that passes with its bug would test nothing.
func (w *Webhook) AddCases(
	ctx context.Context, findings []check.Finding, isWanted func(check.Finding) bool, limit int,
) {
	writer, causes := w.CaseWriter(""), sets.New[string]()
	for i, f := range check.Numbered(findings) {
		if !isWanted(f) || causes.Has(f.Cause()) || len(causes) == limit {
			continue
		}
		causes.Insert(f.Cause())
		texts := writer.RegressionCases(w.formsOf(ctx, f, writer))
		failsForBug := func(text string) bool { return w.failsLike(ctx, f.Result, writer, text) }
		if best := slices.IndexFunc(texts, failsForBug); best >= 0 {
			findings[i].Case = texts[best]
		}
	}
}

// formsOf returns a finding, and also the one before shrinking if its sample has a file: that may need a
// shorter merge.
func (w *Webhook) formsOf(ctx context.Context, f check.Finding, writer casetext.Writer) []check.Finding {
	if f.Unshrunk == nil || f.Check.Expect == nil || !writer.HasFile(f.Unshrunk.Input.Sample.Object) {
		return []check.Finding{f}
	}
	unshrunk := *f.Unshrunk
	unshrunk.Result = w.Sender.WithoutDefaults(ctx, *unshrunk.Result, unshrunk.Input)
	return []check.Finding{f, unshrunk}
}

// failsLike reports whether a case fails, and its last request has the outcome of another request.
func (w *Webhook) failsLike(ctx context.Context, want *check.Result, writer casetext.Writer, text string) bool {
	// The draft is in a directory that does not exist, in the work tree of the user's files.
	path := filepath.Join(".draft", "case.yaml")
	if files := writer.Files(); len(files) > 0 {
		path = filepath.Join(filepath.Dir(files[0].Path), path)
	}
	options := tables.Options{OnlyListed: true, Sandbox: w.Sandbox, Drafts: map[string]string{path: "cases:\n" + text}}
	loaded, err := tables.Load(options, path)
	if err != nil || ctx.Err() != nil {
		return false
	}
	result := w.Cases.RunDraft(ctx, loaded.Cases[0])
	got := result.LastSent()
	return result.Outcome == reports.Fail && got.Code != 0 && got.Allowed() == want.Allowed() &&
		got.Denied() == want.Denied() && (got.FailedCall() == nil) == (want.FailedCall() == nil)
}
