package main

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/hack/internal/apireference"
)

// coverage is the content of COVERAGE.md.
type coverage struct {
	Documents documents
	// Differences are the reasons that say what kube-apiserver does instead, and Reasons the other ones.
	Differences, Reasons []model.Reason
	// Reference has the places of the API reference, sorted by name.
	Reference []string
	// Rows has the row of each place; see model.Omission.Places.
	Rows map[string]*row

	BehaviorCount, OmissionCount int

	// tables has the tables, as AREA/FILE, for the id of each behavior.
	tables   map[string][]string
	problems []string
}

// row has what covers a type, a field or a section.
type row struct {
	Behaviors []string
	// Reasons are the titles of the reasons that have an omission at this place.
	Reasons []string
}

// IsEmpty reports whether the row has neither a behavior nor a reason.
func (r *row) IsEmpty() bool { return len(r.Behaviors) == 0 && len(r.Reasons) == 0 }

func newCoverage(docs documents, entries []apireference.Entry, set *format.Set) *coverage {
	c := &coverage{Documents: docs, Rows: map[string]*row{}, tables: tablesOf(set)}
	required := slices.Clone(docs.SharedFields)
	for _, entry := range entries {
		c.Reference = appendNew(c.Reference, entry.Name)
		if entry.IsField() {
			required = appendNew(required, entry.Name)
		}
	}
	c.Reference = slices.Sorted(slices.Values(append(c.Reference, docs.SharedFields...)))
	for _, p := range docs.Pages {
		for _, anchor := range p.Sections {
			required = append(required, p.Name+"#"+anchor)
		}
	}
	for _, place := range slices.Concat(c.Reference, required) {
		c.Rows[place] = &row{}
	}
	for _, b := range set.BehaviorList.Behaviors {
		if b.Kind == model.Documented {
			c.addBehavior(b)
		}
	}
	for _, r := range set.BehaviorList.Reasons {
		c.addReason(r)
	}
	for _, place := range required {
		if c.Rows[place].IsEmpty() {
			c.problemf("%s is not covered: cite it in a documented behavior, or give a reason in behaviors.yaml", place)
		}
	}
	return c
}

func tablesOf(set *format.Set) map[string][]string {
	tables := map[string][]string{}
	for _, c := range set.Cases {
		for _, id := range c.Behaviors {
			tables[id] = appendNew(tables[id], path.Dir(c.ID))
		}
	}
	return tables
}

func (c *coverage) addBehavior(b model.Behavior) {
	if len(c.tables[b.ID]) == 0 {
		c.problemf("behavior %s has no case: add one, or move the statement to the reasons", b.ID)
		return
	}
	hasRow := false
	for _, source := range b.Sources {
		place := c.placeOf(source)
		if r := c.Rows[place]; r != nil {
			r.Behaviors = appendNew(r.Behaviors, b.ID)
			hasRow = true
		} else if place != "" {
			c.problemf("behavior %s: unknown source %q: cite a field, or a section in documents.yaml", b.ID, source)
		}
	}
	if hasRow {
		c.BehaviorCount++
	}
}

// placeOf returns the place that a source cites, or "" if the source is in another document.
func (c *coverage) placeOf(source string) string {
	for _, p := range c.Documents.Pages {
		if fragment, ok := strings.CutPrefix(source, p.URL); ok {
			return p.Name + fragment
		}
	}
	name := source[strings.LastIndex(source, " ")+1:]
	if strings.HasPrefix(source, "k8s.io/api admission") || slices.Contains(c.Documents.SharedFields, name) {
		return name
	}
	return ""
}

func (c *coverage) addReason(why model.Reason) {
	if slices.ContainsFunc(why.Omissions, func(o model.Omission) bool { return o.Server != "" }) {
		c.Differences = append(c.Differences, why)
	} else {
		c.Reasons = append(c.Reasons, why)
		c.OmissionCount += len(why.Omissions)
	}
	for _, o := range why.Omissions {
		for _, place := range o.Places {
			if r := c.Rows[place]; r != nil {
				r.Reasons = appendNew(r.Reasons, why.Title)
			} else {
				c.problemf("behaviors.yaml: reasons: unknown place %q: use Type, Type.field or page#anchor", place)
			}
		}
		for _, id := range o.See {
			if len(c.tables[id]) == 0 {
				c.problemf("behaviors.yaml: reasons: see: %q is not a behavior with a case", id)
			}
		}
	}
}

func (c *coverage) problemf(message string, args ...any) {
	c.problems = append(c.problems, fmt.Sprintf(message, args...))
}

// appendNew appends an item unless the list has it.
func appendNew(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
