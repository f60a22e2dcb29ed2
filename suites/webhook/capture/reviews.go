package capture

import (
	"context"
	"net/http"
	"slices"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/defaults"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/process"
)

// reviewsResult is the result of sendReviews. See Evidence for the fields.
type reviewsResult struct {
	calls          []*Call
	invalidPatches []InvalidPatch
	bypasses       []*Call
	changedFiles   []string
}

// sendReviews sends the reviews from the API server to the webhooks, first unchanged and then with
// changes that a webhook must support. Like in real requests, the objects exist on the API server, except
// for CREATE requests. Those of different groups do not exist at the same time. It passes the
// result for the CREATE requests to afterCreates, so that users see the first findings early.
func sendReviews(
	ctx context.Context, env *testEnv, set *manifests.Set, requests requestsResult, afterCreates func(reviewsResult),
) (reviewsResult, error) {
	filesBefore, err := process.Snapshot(env.server.Dir)
	if err != nil {
		return reviewsResult{}, err
	}
	replicaSets, err := createReplicaSets(ctx, env.api, requests.reviews)
	if err != nil {
		return reviewsResult{}, err
	}
	env.waitUntilIdle(ctx)
	s := &sender{env: env, manifests: set, mutations: map[requestKey][]*Call{}, replicaSets: replicaSets,
		defaulter: defaults.New(set.CRDs), patched: map[patchKey]map[string]any{}}
	var creates []matchedReview
	others := map[group][]matchedReview{}
	for _, r := range requests.reviews {
		if request := requestOf(r.review); request["operation"] == "CREATE" && request["subResource"] == nil {
			creates = append(creates, r)
		} else {
			others[r.sample.group()] = append(others[r.sample.group()], r)
		}
	}
	s.sendAll(ctx, set.Webhooks, creates)
	var result reviewsResult
	if err := s.addResults(ctx, &result, s.calls); err != nil {
		return reviewsResult{}, err
	}
	afterCreates(result)
	first := len(s.calls)
	for _, g := range []group{usual, refused, fromSchema} {
		if err := s.sendStored(ctx, set.Webhooks, others[g], requests.objects[g]); err != nil {
			return reviewsResult{}, err
		}
	}
	assignRequests(s.calls, env.proxy.Requests())
	if err := s.addResults(ctx, &result, s.calls[first:]); err != nil {
		return reviewsResult{}, err
	}
	if result.bypasses, err = findBypasses(ctx, env.api, set, result.calls); err != nil {
		return reviewsResult{}, err
	}
	filesAfter, err := process.Snapshot(env.server.Dir)
	result.changedFiles = filesAfter.ChangedSince(filesBefore)
	return result, err
}

// addResults adds the calls that can occur in a cluster, and their invalid patches. The objects of
// the samples must not exist.
func (s *sender) addResults(ctx context.Context, result *reviewsResult, calls []*Call) error {
	calls = withoutUnstoredStatus(slices.Clone(calls))
	calls = slices.DeleteFunc(calls, func(c *Call) bool { return s.isImpossible(ctx, c) })
	invalid, err := findInvalidPatches(ctx, s.env.api, s.manifests, calls)
	result.calls, result.invalidPatches = append(result.calls, calls...), append(result.invalidPatches, invalid...)
	return err
}

// sendStored sends reviews while their objects exist.
func (s *sender) sendStored(
	ctx context.Context, webhooks []*manifests.Webhook, reviews []matchedReview, objects []*unstructured.Unstructured,
) error {
	if len(reviews) == 0 {
		return nil
	}
	deleteObjects, err := createObjects(ctx, s.env.api, objects)
	if err != nil {
		return err
	}
	s.env.waitUntilIdle(ctx)
	first := len(s.calls)
	if s.sendAgain(ctx, reviews); reviews[0].sample.group() == usual {
		s.sendCopies(ctx)
		s.releaseVaried(ctx)
	}
	s.sendAll(ctx, webhooks, reviews)
	s.removeFirstFinalizers(ctx, s.calls[first:])
	s.sendViaSubresources(ctx, s.calls[first:])
	return deleteObjects()
}

// createObjects creates the objects again for which the API server sent reviews, and returns a function that
// deletes them.
func createObjects(
	ctx context.Context, api *apiClient, objects []*unstructured.Unstructured,
) (deleteAll func() error, err error) {
	var paths []string
	for _, object := range objects {
		resource, found := api.findResource(object.GroupVersionKind())
		if !found {
			continue
		}
		clearServerFields(object)
		answer, err := api.do(ctx, http.MethodPost, resource.path(object.GetNamespace(), ""), object)
		if err != nil {
			return nil, err
		}
		if answer.err() != nil {
			continue // such as a second sample with the same name
		}
		path := resource.path(object.GetNamespace(), object.GetName())
		api.addCreated(path)
		paths = append(paths, path)
		if err := api.setStatus(ctx, object); err != nil {
			return nil, err
		}
	}
	return func() error {
		for _, path := range paths {
			answer, err := api.delete(ctx, path)
			if err == nil {
				err = api.removeFinalizers(ctx, path, answer)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// assignRequests adds each write and access review of the webhook to the call during which it was made. Controllers in
// the same process write too, at any time. So it ignores a kind of write that also occurs outside of calls, or in only
// one, or in less than a tenth of the similar calls.
func assignRequests(calls []*Call, requests []apiproxy.Request) {
	byControllers := map[string]bool{}
	writes := map[string][]*Call{} // the calls with a write, by its method and resource
	for _, request := range requests {
		if !request.IsWrite() && request.AccessReview == nil {
			continue
		}
		resource := request.Resource()
		i := slices.IndexFunc(calls, func(c *Call) bool {
			return !request.ReceivedAt.Before(c.SentAt) && request.ReceivedAt.Before(c.SentAt.Add(c.Took))
		})
		if request.AccessReview != nil {
			if i >= 0 {
				calls[i].AccessReviews = append(calls[i].AccessReviews, request.AccessReview)
			}
			continue
		}
		if i < 0 {
			byControllers[resource] = true
			continue
		}
		calls[i].Writes = append(calls[i].Writes, request)
		writes[resource] = append(writes[resource], calls[i])
	}
	for resource, during := range writes {
		similar := 0
		for _, c := range calls {
			if isSimilar(c, during[0]) {
				similar++
			}
		}
		during = slices.Compact(during)
		if !byControllers[resource] && len(during) > 1 && 10*len(during) >= similar {
			continue
		}
		for _, c := range during {
			c.Writes = slices.DeleteFunc(c.Writes, func(r apiproxy.Request) bool { return r.Resource() == resource })
		}
	}
}

// isSimilar reports whether two calls sent the same kind of request to the same webhook.
func isSimilar(a, b *Call) bool {
	return a.Webhook == b.Webhook && a.Resource() == b.Resource() &&
		a.Request()["operation"] == b.Request()["operation"] && a.Request()["dryRun"] == b.Request()["dryRun"]
}

// sender sends reviews and records the calls.
type sender struct {
	env       *testEnv
	manifests *manifests.Set
	calls     []*Call
	defaulter defaults.Defaulter
	// mutations are the calls of the mutating webhooks so far.
	mutations map[requestKey][]*Call
	// patched has the results of patchInVersion, because many updates have the same old object.
	patched map[patchKey]map[string]any
	// replicaSets has owner references to existing ReplicaSets, by their namespaces.
	replicaSets map[string]map[string]any
	retries     int // the number of repeated calls
	// edgeCaseTime is how long the webhook took for edge cases. They have their own time limit, so
	// that a slow webhook still gets the other reviews.
	edgeCaseTime time.Duration
}

// variedVariants are the variants whose object differs from the sample.
var variedVariants = []Variant{
	Varied, Extended, OtherForm, EdgeCase, Scaled, OtherStatus, OtherMetadata, OtherQuantities, OtherNamespace,
	GenerateName, StatusWrite,
}

// maxRetries is the number of slow calls that are repeated.
const maxRetries = 3

// send sends the review of a call and records the call. It repeats slow calls and records the faster
// one, because this machine may have been busy. If the webhook does not match the review, send
// returns an allowed call and does not record it.
func (s *sender) send(ctx context.Context, c *Call) *Call {
	h := c.Webhook
	if c.Variant != BothObjects && !s.env.wouldSend(ctx, c) {
		allowed := &admissionv1.AdmissionResponse{Allowed: true}
		c.Exchange = &exchange.Exchange{Answer: &exchange.Answer{Response: allowed}}
		return c
	}
	post := func() *exchange.Exchange {
		return s.env.clients[h].Post(ctx, h.Path(), h.Timeout(), encodeJSON(c.Review))
	}
	c.Exchange = post()
	last := len(s.calls) - 1
	if c.Fault == exchange.ConnectionClosed && last >= 0 && s.calls[last].Fault == exchange.ConnectionClosed {
		c.Exchange = post() // the process may have ended with the last review
	}
	if c.Fault == exchange.Unreachable && s.env.startAgain(ctx) {
		c.Exchange = post()
	}
	if c.Took > h.Timeout()/2 && s.retries < maxRetries {
		s.retries++
		if again := post(); again.Took < c.Took {
			c.Exchange = again
		}
	}
	if c.Variant == EdgeCase {
		s.edgeCaseTime += c.Took
	} else {
		s.env.answering += c.Took
	}
	s.env.answered += len(c.Body)
	s.env.addLastPanic(c)
	s.calls = append(s.calls, c)
	return c
}

// sendAll sends reviews to their webhooks: first to the mutating ones, as API servers do.
func (s *sender) sendAll(ctx context.Context, webhooks []*manifests.Webhook, reviews []matchedReview) {
	start := len(s.calls)
	for _, mutating := range []bool{true, false} {
		if !mutating {
			s.reinvokeAll(ctx, s.calls[start:])
		}
		for _, h := range webhooks {
			if h.Mutating != mutating {
				continue
			}
			first := len(s.calls)
			for _, r := range reviews {
				if r.webhook == h {
					s.sendOriginal(ctx, r)
				}
			}
			if !hasNoAnswers(s.calls, h) {
				s.sendChanged(ctx, h, s.calls[first:])
			}
		}
	}
}

// find returns the first call for the webhook and the sample of a review that is selected, or nil.
func (s *sender) find(r matchedReview, selects func(*Call) bool) *Call {
	i := slices.IndexFunc(s.calls, func(c *Call) bool {
		return c.Webhook == r.webhook && c.Sample == r.sample && selects(c)
	})
	if i < 0 {
		return nil
	}
	return s.calls[i]
}

// sendOriginal sends a review as the API server sent it, in the first version of AdmissionReview that the webhook
// supports. It may send others for the same object afterwards.
func (s *sender) sendOriginal(ctx context.Context, r matchedReview) {
	h, isVaried := r.webhook, slices.Contains(variedVariants, r.variant)
	review := copyReview(r.review)
	review["apiVersion"] = "admission.k8s.io/" + h.ReviewVersions()[0]
	c := &Call{Webhook: h, Variant: r.variant, Title: r.title, Review: review, Sample: r.sample, defaulter: s.defaulter}
	switch {
	case c.isCreate():
		if slices.ContainsFunc(s.calls, func(other *Call) bool {
			return other.Webhook == h && other.isCreate() && other.Resource() == c.Resource() &&
				kindOf(other.Request(), "kind").Version != kindOf(c.Request(), "kind").Version
		}) {
			c.Variant = CreateOtherVersion
		}
	case c.Variant == EdgeCase && s.edgeCaseTime > maxEdgeCaseTime:
		s.env.omitted++
		return
	case isVaried:
		c.Base = s.find(r, func(other *Call) bool {
			return other.Request()["operation"] == c.Request()["operation"] &&
				!slices.Contains(variedVariants, other.Variant)
		})
		if c.Base == nil || c.Base.Fault != exchange.NoFault || c.Base.DeniedByError() {
			return // do not report again what is wrong with the original request
		}
		if s.isStopped(c.requestKey()) || s.env.omits() {
			return
		}
	case c.Variant == DeleteCollection:
		c.Base = s.find(r, func(other *Call) bool { return other.Variant == Delete })
	case c.Variant != CreateDenied:
		c.Base = s.find(r, func(other *Call) bool {
			return (other.isCreate() || other.Variant == CreateDenied) && other.ObjectKey() == c.ObjectKey()
		})
	}
	if c.Request()["subResource"] == "status" && !isBuiltin(c.Object()) {
		setUser(accountUser(s.manifests.WebhookAccount()))(review) // others may not write the status
	}
	s.applyMutations(ctx, c)
	if isVaried && !h.Mutating && s.isMutated(c.requestKey()) && !s.isValid(ctx, c.Object()) {
		return // API servers validate the changed object before they call validating webhooks
	}
	s.send(ctx, c)
	if c.hasFailed() && slices.ContainsFunc(s.mutations[c.requestKey()], (*Call).Denied) {
		s.calls = s.calls[:len(s.calls)-1] // API servers call no further webhook after a denial
		return
	}
	s.recordMutation(c)
	s.sendFollowUps(ctx, c, r.review)
}

// sendChanged sends the reviews of the webhook's calls again, with changes.
func (s *sender) sendChanged(ctx context.Context, h *manifests.Webhook, calls []*Call) {
	var answered []*Call
	for _, c := range calls {
		if c.Webhook == h && c.Fault == exchange.NoFault && (!c.DeniedByError() || c.isRefusal()) {
			answered = append(answered, c)
		}
	}
	for _, change := range append(s.changesFor(h), s.changesToOwnPods(ctx, h, answered)...) {
		done := map[schema.GroupResource]bool{}
		for _, c := range answered {
			if !c.IsFromAPIServer() || !change.appliesTo(c) ||
				change.scope == oncePerResource && done[c.Resource()] || change.scope == once && len(done) > 0 ||
				len(done) > 0 && s.env.omits() {
				continue
			}
			done[c.Resource()] = true
			if !h.Mutating && c.isCreate() && slices.Contains(chainedVariants, change.variant) {
				s.sendThroughChain(ctx, c, change)
			} else {
				s.sendChange(ctx, c, change)
			}
		}
	}
	for _, c := range answered {
		if c.isCreate() {
			s.sendOutput(ctx, c)
		}
	}
	s.repeat(ctx, answered)
	if slices.ContainsFunc(answered, patchesDifferently) {
		for _, c := range answered {
			if c.isCreate() {
				s.repeatOutput(ctx, c)
			}
		}
	}
}

// allowedCreates returns the calls for CREATE requests that a webhook allowed.
func (s *sender) allowedCreates(h *manifests.Webhook) []*Call {
	var allowed []*Call
	for _, c := range s.calls {
		if c.Webhook == h && c.isCreate() && c.Allowed() {
			allowed = append(allowed, c)
		}
	}
	return allowed
}

// sendChange sends the review of base with a change.
func (s *sender) sendChange(ctx context.Context, base *Call, change change) *Call {
	c := s.send(ctx, change.apply(base))
	if c.Variant == FinalizerRemoval && c.isDecision() && s.protectsFromUsers(ctx, c) {
		s.calls = s.calls[:len(s.calls)-1] // in a cluster, controllers remove the finalizers
	}
	return c
}

// repeat sends the same reviews again: the first CREATE several times, and the others once.
func (s *sender) repeat(ctx context.Context, answered []*Call) {
	firstCreate := slices.IndexFunc(answered, (*Call).isCreate)
	for i, base := range answered {
		if !base.IsFromAPIServer() {
			continue
		}
		times := 1
		if i == firstCreate {
			times = 5
		}
		for range times {
			base.Repeats = append(base.Repeats, s.sendChange(ctx, base, change{
				variant: Repeated, title: "the same request again", edit: func(map[string]any) {},
			}))
		}
	}
}
