package report

import (
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/reach"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// Run is what a webhook check has selected and seen. It refers to no server.
type Run struct {
	Webhook
	// Project has the author's files.
	Project *project.Project
	Program Program
	Target  reports.TargetInfo

	// Cases are the selected cases. CaseResults has those that ran, by their ids.
	Cases       []*format.LoadedCase
	CaseResults map[string]check.CaseResult
	// LeftOut has the ids of the selected rules that debugging leaves out.
	LeftOut []string
	// Summaries has an entry for each selected check. Calls, if not nil, is about the failed calls that
	// no check has reported.
	Summaries []check.Summary
	Calls     *check.Summary

	// Rejected are the objects in the manifests that the API server rejected. Undefined are those of
	// kinds that it does not serve.
	Rejected  []*manifest.InvalidError
	Undefined []manifest.Object
	// Samples are the author's samples, and SampleTests are their JUnit tests.
	Samples     []Sample
	SampleTests []reports.Test
	// UnservedSetup names the setup objects whose kinds the API server does not serve. UnvariedCases has
	// the ids of the cases whose patched objects got no variations.
	UnservedSetup, UnvariedCases []string

	// Reached says which kinds, webhooks and samples the requests have reached.
	Reached   reach.Listing
	Requests  int
	Decisions []reports.Decisions
	Kinds     []reports.KindCounts
	// RealRequests names the steps that were not dry runs, for a webhook at a URL.
	RealRequests []string
	// ContainersWithoutToken names the containers that a webhook added to pods.
	ContainersWithoutToken []string

	// IsStarted means that the run needed the servers. IsInstalled means that no error has kept it from
	// installing the manifests.
	IsStarted, IsInstalled bool
	// Explain adds the responses in the cases that pass.
	Explain     bool
	HasBaseline bool
}

// Webhook is what the words of a single finding depend on.
type Webhook struct {
	Redactor secrets.Redactor
	// ManifestsFrom names the source of generated manifests. IsGo means that the program is written in Go.
	ManifestsFrom string
	IsGo          bool
	// ResourceOf and SchemaOf look up the kind of an object; see [check.UnderTest].
	ResourceOf func(check.Object) *check.Resource
	SchemaOf   func(check.Object) *edit.Schema
	CaseWriter casetext.Writer
}

// Program says how the webhook's server ran.
type Program struct {
	// HasExitedOnce means that the process exited with status 0 before it was ready.
	HasExitedOnce bool
	// CommandLine is nil unless Gatehouse started a process.
	CommandLine []string
	// ImageIDs has the id of each image that ran, by its name.
	ImageIDs map[string]string
	// Omitted says what the process did not get of its container.
	Omitted []string
	// Slowness says why each wait for caches was a full one, or is "".
	Slowness string
	// StackTraces are those that the program printed without a review.
	StackTraces   stacktrace.List
	FatalStatuses []FatalStatus
}

// FatalStatus is a made-up status for which the process ended outside a review.
type FatalStatus struct {
	Key string
	// Object is the stored object with the status.
	Object check.Object
	// Ending describes the exit, and Output is the end of what the process printed.
	Ending, Output string
}

// Sample is a sample of the author.
type Sample struct {
	*check.Sample
	// IsOnlySetup means that the object was created only because other samples need it.
	IsOnlySetup bool
	// Rejection says why the API server does not accept the sample, or is nil.
	Rejection error
	// EarlyRejection is the message with which the sample was rejected until a later one existed.
	EarlyRejection string
}
