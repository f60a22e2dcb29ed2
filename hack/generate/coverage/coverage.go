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

// coverage is the content of coverage.md.
type coverage struct {
	Documents documents
	// Differences and Reasons hold the documented statements that no case requires. Differences
	// holds the groups in which kube-apiserver contradicts the documentation, and Reasons holds the
	// other groups, such as advice.
	Differences, Reasons []model.Reason
	// Reference lists the types and fields of the API reference, sorted by name.
	Reference []string
	// Rows maps each place in the documentation (Type, Type.field or page#anchor) to its row in
	// coverage.md.
	Rows map[string]*row

	BehaviorCount, OmissionCount int

	// tables maps the id of each behavior to the tables that cover it, as AREA/FILE.
	tables   map[string][]string
	problems []string
}

// row is a row of coverage.md. It lists the behaviors that cite one API type, API field or section
// of the documentation.
type row struct {
	Behaviors []string
	// Reasons says why some statements in this part of the documentation have no case. Each entry
	// is the title of a model.Reason.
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

// placeOf converts an entry of a behavior's sources to a key of Rows. It returns "" if the source
// is outside the documentation that coverage.md covers.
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
