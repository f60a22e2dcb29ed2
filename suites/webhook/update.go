package webhook

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/scaffold"
)

// Update is the result of UpdateTable.
type Update struct {
	// Lines name each change, and each case that fails.
	Lines []string
	// Failed counts the cases in the table's directory that do not pass after the update.
	Failed int
}

// UpdateTable updates the table that Init has written. It renews the messages of denials and warnings
// in the cases that no person has changed, and adds the cases of Init that no table in its directory
// has. It keeps all other cases and all comments, and never changes the outcome that a case expects.
//
// The table is webhook.yaml in the first directory that has one: of Tests, or else of the tests in
// ConfigFile and test/admission. UpdateTable changes no other file, and writes nothing after an error.
// The errors are those of Start.
func UpdateTable(ctx context.Context, o Options) (Update, error) {
	configPath := config.PathOf(cmp.Or(o.ConfigFile, "."))
	o.ConfigFile, o.Focus, o.Inputs = "", "", max(o.Inputs, 0)
	if exists(configPath) {
		o.ConfigFile = configPath
	}
	file, original, err := findTable(o)
	if err != nil {
		return Update{}, &reports.InputError{Err: err}
	}
	var update Update
	i := newInitializer(o, filepath.Dir(file))
	updated, err := tree.EditText(original, func(text string) (_ string, err error) {
		text, update, err = i.update(ctx, file, text)
		return text, err
	})
	if err != nil {
		return Update{}, err
	}
	if bytes.Equal(updated, original) {
		update.Lines = append(update.Lines, "did not change "+file)
		return update, nil
	}
	if current, err := os.ReadFile(file); err != nil || !bytes.Equal(current, original) {
		return Update{}, cmp.Or(err, fmt.Errorf("%s has changed during the update: run the command again", file))
	}
	err = reports.WriteFile(file, func(w io.Writer) error {
		_, err := w.Write(updated)
		return err
	})
	if err != nil {
		return Update{}, err
	}
	update.Lines = append(update.Lines, "wrote "+file)
	return update, nil
}

// findTable returns the path and the content of the table to update.
func findTable(o Options) (file string, content []byte, _ error) {
	settings, files, err := newJob(o).readConfig()
	if err != nil {
		return "", nil, err
	}
	dirs := slices.Clone(settings.Tests)
	if len(o.Tests) == 0 {
		dirs = append(dirs, defaultTests)
	}
	for _, dir := range dirs {
		if filepath.Base(dir) == casetext.TableName {
			dir = filepath.Dir(dir)
		}
		file = filepath.Join(dir, casetext.TableName)
		if exists(file) {
			if err := files.Check(file); err != nil {
				return "", nil, err
			}
			content, err = manifest.ReadFile(file)
			return file, content, err
		}
	}
	return "", nil, fmt.Errorf("%s does not exist: name its directory with --tests, or remove --update",
		filepath.Join(dirs[0], casetext.TableName))
}

// update returns the updated text of the table in a file.
func (i *initializer) update(ctx context.Context, file, text string) (_ string, update Update, _ error) {
	shown := progress.New(i.Progress)
	defer shown.End()
	i.Tests = []string{i.dir}
	if err := i.newJob().load(); err != nil { // a typo must not wait for the search
		return "", update, &reports.InputError{Err: err}
	}
	i.Tests = []string{}
	table, err := i.search(ctx, shown)
	if err != nil {
		return "", update, err
	}
	if table.Draft() == "" {
		return "", update, errNoRequests
	}
	shown.Show("running the cases")
	earlier, err := i.runText(ctx, file, text)
	if err != nil {
		return "", update, err
	}
	var updated casetext.Document
	var last scaffold.Run
	i.Tests, i.drafts[i.draftPath()] = []string{i.draftPath(), i.dir}, table.Draft()
	err = i.run(ctx, func(j *job) (err error) {
		last = i.byTable(j.runCases(ctx), file)
		updated, err = table.Update(ctx, j.webhook, casetext.Document(text), earlier, last)
		if err != nil {
			return &reports.InputError{Err: fmt.Errorf("%s: %w", file, err)}
		}
		return nil
	})
	if err == nil && string(updated) != text {
		shown.Show("running the updated cases")
		last.Existing, err = i.runText(ctx, file, string(updated))
	}
	var failures []string
	hasPassed := func(c scaffold.Case) bool { return c.Outcome == reports.Pass }
	for _, c := range slices.DeleteFunc(last.Existing, hasPassed) {
		failures = append(failures, whyKept(c, file, updated))
	}
	for _, c := range slices.DeleteFunc(last.Others, hasPassed) {
		failures = append(failures, whyKept(c, c.File, ""))
	}
	return string(updated), Update{Lines: append(table.Remarks, failures...), Failed: len(failures)}, err
}

// byTable sorts cases by their files. existing is the table to update.
func (i *initializer) byTable(all []scaffold.Case, existing string) (run scaffold.Run) {
	for _, c := range all {
		switch filepath.Clean(c.Loaded.Position.File) {
		case i.draftPath():
			run.Draft = append(run.Draft, c)
		case existing:
			run.Existing = append(run.Existing, c)
		default:
			run.Others = append(run.Others, c)
		}
	}
	return run
}

// runText starts the webhook, and runs the cases of a table. Later starts also read this text, whatever
// happens to the file.
func (i *initializer) runText(ctx context.Context, file, text string) (results []scaffold.Case, _ error) {
	i.Tests, i.drafts[file] = []string{file}, text
	err := i.run(ctx, func(j *job) error {
		results = j.runCases(ctx)
		return nil
	})
	return results, err
}

// whyKept describes a case in a file that does not pass, and says why the update has not changed it.
// table is the text of that file, or "" if it is not the table to update.
func whyKept(c scaffold.Case, file string, table casetext.Document) string {
	name := path.Base(c.ID)
	head := fmt.Sprintf("FAIL %s (%s:%d)", name, file, c.Line)
	isGenerated := func(e casetext.Entry) bool { return e.Name == name && table.IsGenerated(e) }
	said := c.Redacted().Last().Reason()
	switch {
	case !c.HasOtherMessage():
		return head + " does not get the outcome that it expects: " + cmp.Or(c.Finding().Message, c.Reason)
	case slices.ContainsFunc(table.Entries(), isGenerated):
		return head + " keeps its message, because the new one varies or has a secret value: " + said
	}
	return head + " keeps its message, because it is not as init wrote it; the webhook now says: " + said
}
