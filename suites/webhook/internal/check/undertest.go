package check

import (
	"context"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// UnderTest is a webhook behind an API server. The tests of this package replace it.
type UnderTest interface {
	// ResourceOf returns the resource of an object, or nil if the API server does not serve its kind.
	ResourceOf(Object) *Resource
	// SchemaOf returns the schema of an object. It is empty if the API server publishes none.
	SchemaOf(Object) *edit.Schema
	// Matches reports whether the webhook rules of any webhook match the resource or subresource
	// with one of the operations. Checks use it only to save requests: the API server decides which
	// webhooks it calls.
	Matches(r *Resource, subresource string, operations ...admissionregistrationv1.OperationType) bool
	// Environment returns the webhooks, manifests and users that the checks work with.
	Environment() Environment
	// Send sends the request of a step and returns its result. It does nothing once Err returns an
	// error.
	Send(context.Context, Step) *Result
	// Recheck sends a denied request again after the full wait for the webhook's caches, if a slow
	// cache could explain the denial. It returns the same result unless that is so.
	Recheck(context.Context, *Result) *Result
	// TakeRecordedCalls returns the results that were recorded since it was last called and for
	// which [Result.MayBeWrong] is true. It omits the requests that made a case fail, because the
	// case already reports them.
	TakeRecordedCalls() []*Result
	// LateStackTraces waits for the webhook's buffered log output. It returns an updated result for
	// each earlier step whose stack trace was printed only after Send had returned.
	LateStackTraces(context.Context) []*Result
	// Count records that a check has evaluated the result of a step for an input.
	Count(*Result, Input)
	// SkipReason returns why a check with the given need cannot run. The Reason of the gap is empty
	// if the check can run.
	SkipReason(Need) reports.Gap
	// Err returns the first error that prevents further testing, such as a failure of the API
	// server.
	Err() error
}

// Environment is what checks know about a webhook.
type Environment struct {
	// Webhooks lists all webhooks under test, including conversion webhooks.
	Webhooks []*installation.Webhook
	// Manifests are the objects of the installation.
	Manifests []manifest.Object
	// ManifestsFrom is the file that names the manifests, or "" if there is none.
	ManifestsFrom string
	// HasOwnCluster means that the webhook was already running, so it cannot read the objects on
	// Gatehouse's API server.
	HasOwnCluster bool
	// User makes the requests for the samples that name no user.
	User *User
	// Controller is the user of the controllers in the webhook's process.
	Controller *User
	// AddedFinalizers returns the finalizers that the mutating webhooks, or the controllers in their
	// process, add to a sample.
	AddedFinalizers func(context.Context, *Sample) []string
	// ListedAs returns the version of a resource that stands for it in the report. The versions with
	// the same result need one allowed sample together. It returns nil if no webhook rule lists the
	// resource, so that it needs none.
	ListedAs func(*Resource) *Resource
	// GetsOnlyPodsOf reports whether a resource is a workload of which the webhooks get only the
	// pods.
	GetsOnlyPodsOf func(*Resource) bool
	// HasFailed reports whether the case with an id ran and failed.
	HasFailed func(id string) bool
	// Managers returns the field managers that the webhook's process has used in its writes.
	Managers func() sets.Set[string]
	// IsExpectedDenial reports whether one of the user's cases expects the denial of a request that
	// resembles the step: a deletion of the same kind, or a request for the same subresource.
	IsExpectedDenial func(Step) bool
	// ExpectedLike returns the allowed writes of passing cases that have the same user, operation,
	// resource and subresource as the step, which must be a creation or a patch. The Body of the
	// returned writes is nil.
	ExpectedLike func(context.Context, Step) []CaseWrite
}

// CaseWrite is a creation or an update that was allowed in a passing case.
type CaseWrite struct {
	*Result
	// Whole is the whole object after the write, even if the request was for a subresource.
	Whole Object
	// Namespaces lists where a check must repeat the write to reproduce the name and the labels of
	// the case's namespace. It is never empty.
	Namespaces []CaseNamespace
}

// CaseNamespace is a namespace in which a check repeats the write of a case. Setup contains the
// Namespace object if the step must create it first. The name is "" for a cluster-scoped kind.
type CaseNamespace struct {
	Namespace string
	Setup     []Object
}
