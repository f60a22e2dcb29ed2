package capture

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
	"github.com/gatehouse-dev/gatehouse/suites/webhookserver"
)

const (
	// checkNamespace is the namespace of objects that name no namespace.
	checkNamespace = "gatehouse-webhook-check"
	// plainNamespace is a namespace without labels.
	plainNamespace = "gatehouse-webhook-check-plain"
)

// matchedReview is a review that the API server sent because a request matched a webhook.
type matchedReview struct {
	webhook *manifests.Webhook
	variant Variant
	title   string
	review  map[string]any
	sample  *Sample
}

// requestsResult is the result of makeRequests. See Evidence for the fields.
type requestsResult struct {
	reviews      []matchedReview
	objects      map[group][]*unstructured.Unstructured // those for which the API server sent reviews
	matches      map[*manifests.Webhook]MatchCount
	unmatched    []*manifests.Webhook
	rejections   []Rejection
	failed       []string
	invalid      map[string]bool
	resendErrors map[string]map[string]string
}

// makeRequests makes every request on the API server that the webhooks' rules match, and returns
// the reviews that the API server sends. It uses the author's samples and objects that Gatehouse
// makes. Test servers, registered like the webhooks, receive the reviews and allow all requests.
func makeRequests(ctx context.Context, env *testEnv, in Input) (requestsResult, error) {
	if err := createSetup(ctx, env.api, in); err != nil {
		return requestsResult{}, err
	}
	if err := authorizeUser(ctx, env.api, in); err != nil {
		return requestsResult{}, err
	}
	r := &requester{api: env.api, clients: env.clients, webhooks: in.Manifests.Webhooks, definitions: in.Manifests.CRDs,
		samples: in.Samples, user: in.Config.Samples.User}
	r.result.matches, r.result.invalid = map[*manifests.Webhook]MatchCount{}, map[string]bool{}
	r.result.resendErrors, r.result.objects = map[string]map[string]string{}, map[group][]*unstructured.Unstructured{}
	if err := r.registerObservers(ctx, env.testServers, requestsOfCheck(in)); err != nil {
		return r.result, err
	}
	defer r.servers.Close()
	r.created, r.varied = map[schema.GroupVersionKind]bool{}, map[variationKey]bool{}
	for _, s := range in.Samples {
		if s.Setup {
			continue
		}
		if err := r.useSample(ctx, s); err != nil {
			return r.result, err
		}
	}
	for _, s := range generatedSamples(in, r.created) {
		if err := r.useSample(ctx, s); err != nil {
			return r.result, err
		}
	}
	if s := r.findDeniedPod(ctx); s != nil {
		if err := r.useSample(ctx, s); err != nil {
			return r.result, err
		}
	}
	for _, h := range r.webhooks {
		if !slices.ContainsFunc(r.result.reviews, func(m matchedReview) bool { return m.webhook == h }) {
			r.result.unmatched = append(r.result.unmatched, h)
		}
	}
	return r.result, env.api.unregister(ctx)
}

// generatedSamples returns objects of built-in kinds and of the custom resources in the manifests.
// It omits the kinds of which an object that the author provides was created. If one of these is a pod
// or a workload, the others have the same containers, because the webhook may allow only some images.
func generatedSamples(in Input, created map[schema.GroupVersionKind]bool) []*Sample {
	var samples []*Sample
	add := func(object *unstructured.Unstructured, fromSchema bool) {
		if !created[object.GroupVersionKind()] {
			samples = append(samples, &Sample{Object: object, FromSchema: fromSchema})
		}
	}
	i := slices.IndexFunc(in.Samples, func(s *Sample) bool {
		return !s.Setup && !s.MustBeDenied && isBuiltin(s.Object.Object) &&
			podTemplateOf(s.Object.Object) != nil
	})
	for _, object := range sample.Builtin() {
		if template := podTemplateOf(object.Object); i >= 0 && template != nil {
			object.SetNamespace(in.Samples[i].Object.GetNamespace())
			copyPod(podTemplateOf(in.Samples[i].Object.Object), template)
		}
		add(object, false)
	}
	for _, crd := range in.Manifests.CRDs {
		for _, version := range sample.ServedVersions(crd) {
			add(sample.Custom(crd, version), true)
		}
	}
	return samples
}

// copyPod replaces the spec of a pod template with that of another one, and adds its labels and annotations. It keeps
// the restartPolicy, because jobs need another one than deployments.
func copyPod(from, to map[string]any) {
	spec := deepCopy(specOf(from))
	delete(spec, "restartPolicy")
	delete(spec, "activeDeadlineSeconds")
	if policy := specOf(to)["restartPolicy"]; policy != nil {
		spec["restartPolicy"] = policy
	}
	to["spec"] = spec
	for _, field := range []string{"labels", "annotations"} {
		merged := map[string]any{}
		for _, template := range []map[string]any{from, to} {
			values, _, _ := unstructured.NestedMap(template, "metadata", field)
			maps.Copy(merged, values)
		}
		_ = unstructured.SetNestedMap(to, merged, "metadata", field) // every template has an object there, or nothing
	}
}

// requestsOfCheck returns a match condition that is true only for requests of this check, so that
// its webhooks do not affect other users of the cluster. It recognizes requests by the namespace or
// the name of the object. Requests of controllers in the webhook's process do not count.
func requestsOfCheck(in Input) admissionregistrationv1.MatchCondition {
	names := map[string]bool{checkNamespace: true, plainNamespace: true}
	for _, s := range in.Samples {
		names[s.Object.GetNamespace()], names[s.Object.GetName()] = true, true
	}
	delete(names, "")
	list := encodeJSON(slices.Sorted(maps.Keys(names)))
	account := in.Manifests.WebhookAccount()
	return admissionregistrationv1.MatchCondition{
		Name: "gatehouse-webhook-check",
		Expression: fmt.Sprintf(
			"request.userInfo.username != %q && (has(request.namespace) && request.namespace in %s || "+
				"!has(request.name) || request.name.startsWith('gatehouse-') || request.name in %s)",
			serviceaccount.MakeUsername(account.Namespace, account.Name), list, list),
	}
}

// requester makes requests and collects the reviews that the API server sends for them.
type requester struct {
	api         *apiClient
	clients     map[*manifests.Webhook]*exchange.Client
	webhooks    []*manifests.Webhook
	definitions []*apiextensionsv1.CustomResourceDefinition
	samples     []*Sample // of the author
	user        *config.User
	servers     *webhookserver.Servers
	observers   map[string]observer              // by the names of their servers
	created     map[schema.GroupVersionKind]bool // the kinds of the author's samples that must be admitted
	varied      map[variationKey]bool            // the variations that were sent
	result      requestsResult
}

// observer is a test server that is registered like a webhook, but matches more requests.
type observer struct {
	webhook *manifests.Webhook
	matches observed
}

// observed says which requests an observer matches.
type observed string

const (
	// sameRequests are those that the webhook matches.
	sameRequests observed = "same"
	// ruleRequests match the webhook's rules.
	ruleRequests observed = "rules"
	// selectedRequests match its rules and selectors.
	selectedRequests observed = "selected"
	// decidedRequests are the selectedRequests for which the match conditions are true or false, but do not fail.
	decidedRequests observed = "decided"
)

// limit changes an entry with the rules, selectors and match conditions of a webhook so that it matches these requests.
func (o observed) limit(entry *admissionregistrationv1.MutatingWebhook) {
	switch o {
	case ruleRequests:
		entry.NamespaceSelector, entry.ObjectSelector, entry.MatchConditions = nil, nil, nil
	case selectedRequests:
		entry.MatchConditions = nil
	case decidedRequests:
		var all []string
		for _, condition := range entry.MatchConditions {
			all = append(all, "("+condition.Expression+")")
		}
		holds := strings.Join(all, " && ") // as for API servers, this is false if one is false and another one fails
		entry.MatchConditions = []admissionregistrationv1.MatchCondition{
			{Name: "gatehouse-decided", Expression: holds + " || !(" + holds + ")"},
		}
	}
}

// hasOnlyRules reports whether a webhook has no selectors and no match conditions. Then it needs
// only one observer.
func hasOnlyRules(h *manifests.Webhook) bool {
	return h.NamespaceSelector.Size() == 0 && h.ObjectSelector.Size() == 0 && len(h.MatchConditions) == 0
}

// registerObservers registers observers for each webhook. The condition limits all of them.
func (r *requester) registerObservers(
	ctx context.Context, pool *webhookserver.Pool, condition admissionregistrationv1.MatchCondition,
) error {
	r.observers = map[string]observer{}
	scripts := map[string]fixtures.Webhook{}
	for i, h := range r.webhooks {
		kinds := []observed{sameRequests}
		if !hasOnlyRules(h) {
			kinds = append(kinds, ruleRequests)
		}
		if len(h.MatchConditions) > 0 {
			kinds = append(kinds, selectedRequests, decidedRequests)
		}
		for _, matches := range kinds {
			name := fmt.Sprintf("observer-%03d-%s", i, matches)
			r.observers[name] = observer{h, matches}
			scripts[name] = fixtures.Webhook{Answer: []fixtures.Answer{{}}} // allow the request
		}
	}
	var err error
	if r.servers, err = pool.Open("observers", scripts); err != nil {
		return err
	}
	if err := r.servers.Script(scripts); err != nil {
		return err
	}
	configs := r.servers.ClientConfigs()
	for _, name := range slices.Sorted(maps.Keys(r.observers)) {
		o, server := r.observers[name], configs[name]
		entry := o.webhook.MutatingWebhook.DeepCopy()
		entry.Name = "observer.gatehouse.example.com"
		entry.ClientConfig = admissionregistrationv1.WebhookClientConfig{URL: &server.URL, CABundle: server.CABundle}
		// Replace fields that the API server may reject. Other rules check them.
		entry.SideEffects = new(admissionregistrationv1.SideEffectClassNone)
		entry.FailurePolicy = new(admissionregistrationv1.Ignore)
		entry.AdmissionReviewVersions = []string{"v1"}
		o.matches.limit(entry)
		entry.MatchConditions = append(entry.MatchConditions, condition)
		rejections, err := r.api.register(ctx, name, o.webhook, entry)
		if err != nil {
			return err
		}
		for _, rejection := range rejections {
			if o.matches != decidedRequests && !slices.Contains(r.result.rejections, rejection) {
				r.result.rejections = append(r.result.rejections, rejection)
			}
		}
	}
	return r.api.waitUntilInEffect(ctx)
}

// matchesResource reports whether the rules of a webhook match a resource.
func (r *requester) matchesResource(resource apiResource) bool {
	return slices.ContainsFunc(r.webhooks, func(h *manifests.Webhook) bool {
		return h.MatchesResource(resource.GroupVersionResource)
	})
}

// matchedSubresources returns the subresources of a resource that a webhook's rules match.
func (r *requester) matchedSubresources(resource apiResource) []apiResource {
	var matched []apiResource
	for _, s := range r.api.resources {
		if s.GroupVersion() == resource.GroupVersion() && s.parent() == resource.Resource && s.subresource() != "" &&
			r.matchesResource(s) {
			matched = append(matched, s)
		}
	}
	return matched
}

// addMatchingLabels adds the labels that the objectSelectors of the webhooks require.
func (r *requester) addMatchingLabels(object *unstructured.Unstructured) {
	labels := object.GetLabels()
	for _, h := range r.webhooks {
		for key, value := range matchingLabels(h.ObjectSelector) {
			if labels == nil {
				labels = map[string]string{}
			}
			if _, found := labels[key]; !found {
				labels[key] = value
			}
		}
	}
	if labels != nil {
		object.SetLabels(labels)
	}
}

// matchingLabels returns labels that match the selector. It ignores requirements that an object
// meets without a label.
func matchingLabels(selector *metav1.LabelSelector) map[string]string {
	labels := map[string]string{}
	if selector == nil {
		return labels
	}
	maps.Copy(labels, selector.MatchLabels)
	for _, requirement := range selector.MatchExpressions {
		switch {
		case requirement.Operator == metav1.LabelSelectorOpIn && len(requirement.Values) > 0:
			labels[requirement.Key] = requirement.Values[0]
		case requirement.Operator == metav1.LabelSelectorOpExists:
			labels[requirement.Key] = "true"
		}
	}
	delete(labels, "kubernetes.io/metadata.name") // the API server sets this label
	return labels
}

// post sends a copy of a review to a webhook. The call is not part of the evidence.
func (r *requester) post(ctx context.Context, h *manifests.Webhook, review map[string]any) *Call {
	c := &Call{Webhook: h, Review: copyReview(review)}
	c.Review["apiVersion"] = "admission.k8s.io/" + h.ReviewVersions()[0]
	c.Exchange = r.clients[h].Post(ctx, h.Path(), h.Timeout(), encodeJSON(c.Review))
	return c
}

// collectReviews adds the reviews that the API server sent for a sample since the last call.
func (r *requester) collectReviews(ctx context.Context, s *Sample, v Variant) error {
	calls, err := r.servers.Drain(ctx)
	r.addReviews(calls, s, v, "")
	return err
}

// addReviews adds the reviews in calls of the observers. The suffix is added to the titles of
// requests whose match conditions return an error.
func (r *requester) addReviews(calls []webhookserver.Call, s *Sample, v Variant, suffix string) {
	selected, decided := map[*manifests.Webhook][]string{}, map[*manifests.Webhook][]string{}
	for _, call := range calls {
		o := r.observers[call.Webhook]
		count := r.result.matches[o.webhook]
		if o.matches == ruleRequests || hasOnlyRules(o.webhook) {
			count.Rules++
			if s.Position != "" {
				count.Samples++
			}
		}
		switch o.matches {
		case selectedRequests:
			selected[o.webhook] = append(selected[o.webhook], titleOf(call.Review))
		case decidedRequests:
			decided[o.webhook] = append(decided[o.webhook], titleOf(call.Review))
		case sameRequests:
			count.All++
			r.result.reviews = append(r.result.reviews, matchedReview{
				webhook: o.webhook, variant: refineVariant(v, call.Review), title: titleOf(call.Review),
				review: call.Review, sample: s,
			})
		}
		r.result.matches[o.webhook] = count
	}
	for h, titles := range selected {
		count := r.result.matches[h]
		for _, title := range titles {
			if !slices.Contains(decided[h], title) {
				count.Failed = append(count.Failed, title+suffix)
			}
		}
		r.result.matches[h] = count
	}
}

// addVaried is like addReviews, for a dry run whose object differs from the sample. It turns the
// reviews into those of a real request.
func (r *requester) addVaried(calls []webhookserver.Call, s *Sample, v Variant, difference string) {
	first := len(r.result.reviews)
	r.addReviews(calls, s, v, " ("+difference+")")
	varied := slices.Clone(r.result.reviews[first:])
	r.result.reviews = r.result.reviews[:first]
	for _, m := range varied {
		request, title := requestOf(m.review), m.title
		request["dryRun"] = false
		if options, ok := request["options"].(map[string]any); ok {
			delete(options, "dryRun")
		}
		m.title = title + " (" + difference + ")"
		r.result.reviews = append(r.result.reviews, m)
		if request["operation"] == "UPDATE" && v != StatusWrite { // users can make the opposite change too
			m.title = title + OldObject + difference + ")"
			m.review = copyReview(m.review)
			request = requestOf(m.review)
			request["object"], request["oldObject"] = request["oldObject"], request["object"]
			r.result.reviews = append(r.result.reviews, m)
		}
	}
}

// refineVariant returns the variant of a review that the API server sent for a request of variant
// v.
func refineVariant(v Variant, review map[string]any) Variant {
	request := requestOf(review)
	kind, requestKind := kindOf(request, "kind"), kindOf(request, "requestKind")
	switch {
	case v != Create && v != Update && v != Delete:
		return v
	case requestKind != kind && requestKind.Kind == kind.Kind:
		return Converted
	case v == Create && namespaceOf(review) == "":
		return CreateClusterScoped
	}
	return v
}

// kindOf returns the kind in a field of a review's request.
func kindOf(request map[string]any, field string) schema.GroupVersionKind {
	group, _, _ := unstructured.NestedString(request, field, "group")
	version, _, _ := unstructured.NestedString(request, field, "version")
	kind, _, _ := unstructured.NestedString(request, field, "kind")
	return schema.GroupVersionKind{Group: group, Version: version, Kind: kind}
}

// titleOf describes the request of a review, such as "CREATE pods default/web".
func titleOf(review map[string]any) string {
	text := func(field string) string {
		value, _, _ := unstructured.NestedString(review, "request", field)
		return value
	}
	resource := resourceOf(review).Resource
	if sub := text("subResource"); sub != "" {
		resource += "/" + sub
	}
	name := text("name")
	generateName, _, _ := unstructured.NestedString(review, "request", "object", "metadata", "generateName")
	switch {
	case generateName != "" && text("operation") == "CREATE":
		name = generateName + "…" // validating webhooks get the generated name, mutating ones get none
	case name == "":
		name = "(no name)"
	}
	if namespace := text("namespace"); namespace != "" {
		name = namespace + "/" + name
	}
	return text("operation") + " " + resource + " " + name
}
