package reach

import "github.com/gatehouse-dev/gatehouse/reports"

// Listing says which kinds, webhooks and samples the requests have reached.
type Listing struct {
	Checklist reports.Checklist
	// Omitted are the items that are not on the checklist.
	Omitted []Omission
	// UnusedSamples are the samples in a directory that no webhook gets.
	UnusedSamples []Omission
}

// Omission is a webhook, a resource in its webhook rules or a sample that was not checked, but is
// reported as a note instead of a gap.
type Omission struct {
	Item reports.Item
	// Only one of these is set. Reason says why no request can reach the item. Cause names an
	// object that Gatehouse generated, if the item was registered only while that object existed.
	Reason, Cause string
}
