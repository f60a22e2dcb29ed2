package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// catalog returns the rules of all commands, and one for each known fault in a list of behaviors.
func catalog(listed *model.BehaviorList) []reports.Rule {
	rules := slices.Concat(reports.Rules(), webhook.Rules(), policy.Rules(), preflight.Rules())
	for _, f := range listed.Faults {
		rules = append(rules, reports.FaultRule(f))
	}
	return rules
}

func rulesWithPrefix(listed *model.BehaviorList, prefix string) []reports.Rule {
	return slices.DeleteFunc(catalog(listed), func(r reports.Rule) bool { return !strings.HasPrefix(r.ID, prefix) })
}

func idsOf(rules []reports.Rule) []string {
	var ids []string
	for _, rule := range rules {
		ids = append(ids, rule.ID)
	}
	return ids
}

// listRules writes one line for each rule. If hasHeading is true, it starts with a heading, which
// separates the rules from a preceding list of behaviors.
func listRules(rules []reports.Rule, hasHeading bool, out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if hasHeading && len(rules) > 0 {
		fmt.Fprintln(w, "\nrules that Gatehouse checks:")
	}
	for _, rule := range rules {
		fmt.Fprintf(w, "  %s\t%s\t%s\n", rule.ID, rule.Level, rule.Statement)
	}
	return w.Flush()
}

// explainRule writes the id, statement, level, effect, fix and source of a rule.
func explainRule(rule reports.Rule, out io.Writer) error {
	fmt.Fprintf(out, "%s\n\n  %s\n\n", rule.ID, rule.Statement)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, fact := range factsOf(rule) {
		fmt.Fprintf(w, "%s:\t%s\n", fact.name, fact.text)
	}
	return w.Flush()
}

// ruleFact is a line in the explanation of a rule.
type ruleFact struct{ name, text string }

func factsOf(rule reports.Rule) []ruleFact {
	facts := []ruleFact{
		{"Level", string(rule.Level)}, {"Otherwise", rule.Effect}, {"Fix", rule.Fix}, {"Source", rule.Source},
	}
	return slices.DeleteFunc(facts, func(fact ruleFact) bool { return fact.text == "" })
}
