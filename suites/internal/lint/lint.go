// Package lint finds mistakes in the manifests of a webhook without running the webhook. [Rules]
// returns its rules, and [Check] evaluates them all.
package lint

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
)

// Finding is a mistake in a manifest.
type Finding struct {
	// Rule is the id of the broken rule, such as contract.registration.names-unique.
	Rule string
	// Webhook is nil if the finding is about another object.
	Webhook *manifests.Webhook
	// Position is the position of the object.
	Position tree.Position
	// Path is the field, such as webhooks[0].timeoutSeconds.
	Path string
	// Message describes the mistake.
	Message string
	// Level replaces that of the rule, unless it is empty.
	Level reports.Level
}

// Check returns the mistakes in the manifests. It compares the validity of certificates with the
// time now.
func Check(set *manifests.Installation, now time.Time) []Finding {
	c := &checker{set: set, now: now}
	for _, h := range set.Webhooks {
		c.webhook, c.dead = h, sets.New[ruleEntry]()
		for _, check := range []func(){
			// registration.go
			c.name, c.clientConfig,
			// versions.go
			c.builtinVersions, c.resourceVersions, c.resourceNames, c.resourceGroups,
			// rules.go
			c.busyResources, c.webhookConfigurations, c.connectOperation, c.otherOperations,
			// outages.go
			c.namespaces, c.bootstrap, c.installation, c.ownStatus,
		} {
			check()
		}
		c.weighDeadEntries()
	}
	c.certificates()
	return c.findings
}

// checker checks the webhooks one after the other and collects the findings.
type checker struct {
	set      *manifests.Installation
	now      time.Time
	webhook  *manifests.Webhook // the webhook to check
	findings []Finding
	// dead are the entries in its rules for which the webhook is never called.
	dead sets.Set[ruleEntry]
}

// report adds a finding about a field of the current webhook, and returns it.
func (c *checker) report(rule, field, format string, args ...any) *Finding {
	path := c.webhook.Field()
	if field != "" {
		path += "." + field
	}
	c.findings = append(c.findings, Finding{
		Rule: prefix + rule, Webhook: c.webhook, Position: c.webhook.Position, Path: path,
		Message: fmt.Sprintf(format, args...),
	})
	return &c.findings[len(c.findings)-1]
}
