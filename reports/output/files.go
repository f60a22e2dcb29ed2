// Package output writes reports: as text for terminals, as JUnit XML for dashboards, as HTML and
// Markdown for people, and as JSON and SARIF for programs.
//
// [Files.Record] runs a suite and keeps its report files correct at all times. [WriteText] prints
// the summary of a report. [Diff] and [Matrix] compare reports. A [Bundle] saves a failed case.
package output

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/html"
	"github.com/gatehouse-dev/gatehouse/reports/internal/junit"
	"github.com/gatehouse-dev/gatehouse/reports/internal/markdown"
	"github.com/gatehouse-dev/gatehouse/reports/internal/sarif"
)

// Files names the files to which a report is written. A format whose name is empty is not written.
type Files struct {
	// JUnit is the JUnit XML file.
	JUnit string
	// JUnitFlavor is one of JUnitFlavors. The default is the first one.
	JUnitFlavor string
	// Bundles is the directory of the bundles of failed cases, relative to the GitLab project. A
	// JUnit file for GitLab links to them.
	Bundles string
	// SARIF is the file for code scanning.
	SARIF string
	// JSON is the report.json file.
	JSON string
	// HTML is the HTML page.
	HTML string
	// Markdown is the Markdown summary for pull requests.
	Markdown string
	// StepSummary is the file named by $GITHUB_STEP_SUMMARY. The Markdown summary is appended to
	// it.
	StepSummary string

	// dir is the directory of InDirectory, or "" if the user has named each file.
	dir string
}

// JUnitFlavors returns the variants of JUnit files: portable follows the common schema of Jenkins and
// xUnit, and gitlab, github and testgrid add what these readers show.
func JUnitFlavors() []string { return junit.Portable.Values() }

// InDirectory returns the files of all formats in a directory, with their usual names. If one of them
// is a link, Write replaces it.
func InDirectory(dir string) Files {
	return Files{
		JUnit: filepath.Join(dir, "junit.xml"), SARIF: filepath.Join(dir, "results.sarif"),
		JSON: filepath.Join(dir, "report.json"), HTML: filepath.Join(dir, "report.html"),
		Markdown: filepath.Join(dir, "report.md"), dir: dir,
	}
}

// Suite runs a suite and returns its report, also if the run ends early. After it has checked its
// input and before the first case, it calls onStart with a report that says that the run has not
// ended. The options of each suite have a field OnStart for this function.
type Suite func(onStart func(unfinished reports.Report) error) (reports.Report, error)

// Record runs a suite and writes its reports. It writes them first when the suite starts, so that a
// killed run does not leave the reports of an earlier one. The final report lists what has changed
// since the run whose JSON file it replaces. If the suite does not start, Record changes no file and
// returns a nil report.
func (f Files) Record(suite Suite) (*reports.Report, error) {
	var earlier *reports.Report
	hasStarted := false
	report, err := suite(func(unfinished reports.Report) error {
		earlier = f.readEarlier()
		first := f
		first.StepSummary = "" // the step summary is appended to, so it gets only the final report
		err := first.Write(unfinished)
		hasStarted = err == nil
		return err
	})
	if !hasStarted {
		return nil, err
	}
	report.Changes = report.ChangesSince(earlier)
	return &report, errors.Join(err, f.Write(report))
}

// readEarlier returns the report in the JSON file, or nil unless that is a regular file with a complete run.
func (f Files) readEarlier() *reports.Report {
	if info, err := os.Lstat(f.JSON); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	named, err := Read(f.JSON)
	if err != nil || named.Report.Interrupted != "" {
		return nil
	}
	return &named.Report
}

// Remove removes the report files that exist, so that they are not taken for the result of a run that has
// not started.
func (f Files) Remove() error {
	var errs []error
	for _, path := range []string{f.JSON, f.JUnit, f.SARIF, f.HTML, f.Markdown} {
		if info, err := os.Lstat(path); err == nil && !info.IsDir() {
			errs = append(errs, os.Remove(path))
		}
	}
	return errors.Join(errs...)
}

// Read reads a report.json, or the one in a directory. Its error is a *reports.InputError.
func Read(name string) (reports.NamedReport, error) {
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		name = InDirectory(name).JSON
	}
	named := reports.NamedReport{Name: name}
	data, err := manifest.ReadFile(name)
	if err == nil {
		named.Report, err = reports.ReadJSON(name, data)
	}
	if err != nil {
		return named, &reports.InputError{Err: err}
	}
	return named, nil
}

// Write writes one report, or several side by side, to the files. It replaces each file in one
// step. It continues after an error and returns all errors. JUnit, SARIF and JSON files can hold only
// one report, so they cause an error if there are several.
func (f Files) Write(all ...reports.Report) error {
	one := func(write func(io.Writer, reports.Report) error) func(io.Writer, ...reports.Report) error {
		return func(w io.Writer, all ...reports.Report) error {
			if len(all) != 1 {
				return fmt.Errorf("this format can hold only one report, not %d", len(all))
			}
			return write(w, all[0])
		}
	}
	writeJUnit := func(w io.Writer, r reports.Report) error {
		return junit.Write(w, r, junit.Options{Flavor: junit.Flavor(f.JUnitFlavor), Bundles: f.Bundles})
	}
	writeSARIF := func(w io.Writer, r reports.Report) error {
		return sarif.Write(w, r, sarif.Options{Directory: directoryInRepository()})
	}
	var errs []error
	for _, file := range []struct {
		path  string
		write func(io.Writer, ...reports.Report) error
	}{{f.JSON, one(reports.WriteJSON)}, {f.JUnit, one(writeJUnit)}, {f.SARIF, one(writeSARIF)},
		{f.HTML, html.Write}, {f.Markdown, markdown.Write}} {
		write := func(w io.Writer) error { return file.write(w, all...) }
		if f.dir != "" && file.path == filepath.Join(f.dir, filepath.Base(file.path)) {
			errs = append(errs, reports.WriteBelow(f.dir, filepath.Base(file.path), 0o644, write))
		} else {
			errs = append(errs, writeTo(file.path, write))
		}
	}
	if f.StepSummary != "" {
		errs = append(errs, appendFile(f.StepSummary, func(w io.Writer) error { return markdown.Write(w, all...) }))
	}
	return errors.Join(errs...)
}

// appendFile appends the output of write to a file.
func appendFile(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// writeTo writes a file, or does nothing if the name is empty.
func writeTo(name string, write func(io.Writer) error) error {
	if name == "" {
		return nil
	}
	return reports.WriteFile(name, write)
}

// directoryInRepository returns the path of the working directory in its Git repository. It returns
// "" if there is no repository.
func directoryInRepository() string {
	directory, err := os.Getwd()
	if err != nil {
		return ""
	}
	for root := directory; ; root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			inside, _ := filepath.Rel(root, directory) // no error, because root contains directory
			return filepath.ToSlash(inside)
		}
		if root == filepath.Dir(root) {
			return ""
		}
	}
}
