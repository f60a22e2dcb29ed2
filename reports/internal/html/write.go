// Package html writes reports as an HTML page.
package html

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"sync"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

//go:embed *.tmpl style.css script.js
var files embed.FS

// Write writes one or several reports, such as those of several targets or versions, as one
// HTML page. The page loads nothing else and is readable without its styles and its script, which
// Jenkins blocks. The script adds filters, whose state is part of the page's URL.
func Write(w io.Writer, all ...reports.Report) error {
	if len(all) == 0 {
		return errors.New("no report to write as HTML")
	}
	t, err := pageTemplate()
	if err != nil {
		return err
	}
	page, err := newPage(all)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := t.ExecuteTemplate(&out, "page.tmpl", page); err != nil {
		return fmt.Errorf("writing HTML: %w", err)
	}
	_, err = out.WriteTo(w)
	return err
}

var pageTemplate = sync.OnceValues(func() (*template.Template, error) {
	functions := template.FuncMap{
		"anchor": anchor, "contents": layout.Contents,
		"kindsCaption":      func() string { return layout.KindsCaption },
		"mechanismsHeading": func() string { return layout.MechanismsHeading },
	}
	return template.New("page.tmpl").Funcs(functions).ParseFS(files, "*.tmpl")
})

// asset returns the content of an embedded file.
func asset(name string) (string, error) {
	data, err := files.ReadFile(name)
	return string(data), err
}
