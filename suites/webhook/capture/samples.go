package capture

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhookserver"
)

// samplesResult is the result of createSamples. See Evidence for the fields.
type samplesResult struct {
	samples    []SampleResult
	tables     []reports.Result
	times      CreateTimes
	rejections []Rejection
}

// availableWebhooks returns the webhooks that answer and that the API server accepts.
func availableWebhooks(e *Evidence) []*manifests.Webhook {
	var available []*manifests.Webhook
	for _, h := range e.Manifests.Webhooks {
		isRejected := slices.ContainsFunc(e.Rejections, func(r Rejection) bool { return r.Webhook == h })
		if !isRejected && !hasNoAnswers(e.Calls, h) {
			available = append(available, h)
		}
	}
	return available
}

// createSamples registers the webhooks as their manifests say, creates the author's samples and
// runs the author's test cases. Test servers forward the reviews to the webhook and record them.
func createSamples(
	ctx context.Context, env *testEnv, in Input, webhooks []*manifests.Webhook, calls []*Call,
) (result samplesResult, err error) {
	if len(webhooks) == 0 {
		return result, nil
	}
	if result.times.Without, err = timeCreate(ctx, env.api, in, calls); err != nil {
		return result, err
	}
	condition := requestsOfCheck(in)
	if in.Tables != nil { // their requests have other names
		condition.Expression = "!has(request.name) || !request.name.startsWith('0-gatehouse-settle-')"
	}
	servers, rejections, err := env.forwardReviews(ctx, webhooks, condition)
	if err != nil {
		return result, err
	}
	defer servers.Close()
	result.rejections = rejections
	for _, s := range in.Samples {
		if s.Setup {
			continue
		}
		stop := env.api.impersonate(in.Config.Samples.User)
		created, err := createSample(ctx, env.api, servers, s)
		stop()
		if err != nil {
			return result, err
		}
		result.samples = append(result.samples, created)
	}
	if result.tables, err = runTables(ctx, env, in.Tables); err != nil {
		return result, err
	}
	if result.times.With, err = timeCreate(ctx, env.api, in, calls); err != nil {
		return result, err
	}
	return result, env.api.unregister(ctx)
}

// forwardReviews registers webhooks as their manifests say, for the requests that meet a condition. It returns the
// test servers that forward the reviews to the webhooks and record them.
func (env *testEnv) forwardReviews(
	ctx context.Context, webhooks []*manifests.Webhook, condition admissionregistrationv1.MatchCondition,
) (*webhookserver.Servers, []Rejection, error) {
	const nameFormat = "live-%03d" // API servers sort configurations by name
	names := map[string]fixtures.Webhook{}
	for i := range webhooks {
		names[fmt.Sprintf(nameFormat, i)] = fixtures.Webhook{}
	}
	servers, err := env.testServers.Open("live", names)
	if err != nil {
		return nil, nil, err
	}
	configs := servers.ClientConfigs()
	var rejections []Rejection
	for i, h := range webhooks {
		name := fmt.Sprintf(nameFormat, i)
		if err := servers.Forward(name, env.clients[h].URL(h.Path(), 0), env.clients[h].TLS()); err != nil {
			return nil, nil, err
		}
		rejected, err := env.api.registerAsDeployed(ctx, name, h, configs[name], condition)
		if err != nil {
			return nil, nil, err
		}
		rejections = append(rejections, rejected...)
	}
	return servers, rejections, env.api.waitUntilInEffect(ctx)
}

// createSample creates a sample, records what happens, and deletes the object.
func createSample(
	ctx context.Context, api *apiClient, servers *webhookserver.Servers, s *Sample,
) (SampleResult, error) {
	resource, found := api.findResource(s.Object.GroupVersionKind())
	if !found {
		return SampleResult{}, notServedError(s)
	}
	object, namespace := newObject(s, resource)
	dryRun, err := api.dryRunCreate(ctx, resource, namespace, object)
	if err != nil {
		return SampleResult{}, err
	}
	if _, err := servers.Drain(ctx); err != nil { // discard the calls of earlier requests
		return SampleResult{}, err
	}
	answer, err := api.do(ctx, http.MethodPost, resource.path(namespace, ""), object)
	if err != nil {
		return SampleResult{}, err
	}
	calls, err := servers.Drain(ctx)
	if err != nil {
		return SampleResult{}, err
	}
	result := SampleResult{
		Position: s.Position, Title: "CREATE " + resource.Resource + " " + object.GetName(),
		MustBeDenied: s.MustBeDenied, WantMessage: s.WantMessage, Code: answer.code,
	}
	for _, call := range calls {
		result.Calls = append(result.Calls, reports.Call{
			Hook: call.Webhook, Review: string(call.Raw), Answer: string(call.Answer),
		})
	}
	if err := answer.err(); err != nil {
		result.Error = err.Error()
		result.DeniedByWebhook = strings.Contains(result.Error, "denied the request")
		return result, nil
	}
	if err := dryRun.err(); err != nil {
		result.DryRunError = err.Error()
	}
	path := resource.path(namespace, answer.object.GetName())
	if result.ResendErrors, err = api.resend(ctx, path, "", object); err != nil {
		return result, err
	}
	if answer, err = api.delete(ctx, path); err != nil {
		return result, err
	}
	return result, api.removeFinalizers(ctx, path, answer)
}

// runTables runs the author's test cases.
func runTables(ctx context.Context, env *testEnv, tables *fixtures.Set) ([]reports.Result, error) {
	if tables == nil || len(tables.Cases) == 0 {
		return nil, nil
	}
	server, err := runner.New(env.target, env.testServers)
	if err != nil {
		return nil, err
	}
	var results []reports.Result
	for _, c := range tables.Cases {
		results = append(results, runner.Run(ctx, server, c))
	}
	return results, nil
}

// TimedCreates is the number of requests whose median time CreateTimes contains.
const TimedCreates = 11

// timeCreate returns the median time of a CREATE request that a webhook matches, in dry runs. It
// returns 0 if no such request succeeds.
func timeCreate(ctx context.Context, api *apiClient, in Input, calls []*Call) (time.Duration, error) {
	for _, h := range in.Manifests.Webhooks {
		call := typicalCall(calls, h)
		if !isAllowedCreate(call) {
			continue
		}
		var times []time.Duration
		for range TimedCreates {
			answer, err := repeatCreate(ctx, api, in.Config.Samples.User, call)
			if errors.Is(err, errNotServed) {
				break
			}
			if err != nil {
				return 0, err
			}
			if answer.err() != nil {
				return 0, nil
			}
			times = append(times, answer.took)
		}
		if len(times) > 0 {
			slices.Sort(times)
			return times[len(times)/2], nil
		}
	}
	return 0, nil
}

func isAllowedCreate(c *Call) bool { return c != nil && c.isCreate() && c.Allowed() }

var errNotServed = errors.New("the API server no longer serves this kind")

// repeatCreate sends the CREATE request for which the API server called a webhook again, as a dry
// run. It returns errNotServed if the API server does not serve the object's kind.
func repeatCreate(ctx context.Context, api *apiClient, user *config.User, c *Call) (apiResponse, error) {
	defer api.impersonate(user)()
	object := &unstructured.Unstructured{Object: deepCopy(c.Object())}
	object.SetManagedFields(nil)
	resource, found := api.findResource(object.GroupVersionKind())
	if !found {
		return apiResponse{}, fmt.Errorf("%s: %w", object.GroupVersionKind(), errNotServed)
	}
	return api.dryRunCreate(ctx, resource, namespaceOf(c.Review), object)
}

// simulateOutages registers webhooks at an address where no server listens, and records what users
// see. It does this for at most maxMeasured webhooks.
func simulateOutages(ctx context.Context, env *testEnv, in Input, calls []*Call) ([]Outage, []Rejection, error) {
	var outages []Outage
	var rejections []Rejection
	for i, h := range in.Manifests.Webhooks[:min(maxMeasured, len(in.Manifests.Webhooks))] {
		call := typicalCall(calls, h)
		if !isAllowedCreate(call) {
			continue
		}
		name := fmt.Sprintf("down-%d", i)
		servers, err := env.testServers.Open(name, map[string]fixtures.Webhook{name: {Refuse: true}})
		if err != nil {
			return outages, rejections, err
		}
		outage, rejected, err := simulateOutage(ctx, env.api, name, call, servers.ClientConfigs()[name], in)
		servers.Close()
		rejections = append(rejections, rejected...)
		if err != nil {
			return outages, rejections, err
		}
		outages = append(outages, outage)
	}
	return outages, rejections, nil
}

// simulateOutage repeats the request of a call while its webhook is registered at server, where
// nothing listens.
func simulateOutage(
	ctx context.Context, api *apiClient, name string, c *Call, server webhookserver.ClientConfig, in Input,
) (Outage, []Rejection, error) {
	rejections, err := api.registerAsDeployed(ctx, name, c.Webhook, server, requestsOfCheck(in))
	if err != nil {
		return Outage{}, rejections, err
	}
	if err := api.waitUntilInEffect(ctx); err != nil {
		return Outage{}, rejections, err
	}
	answer, err := repeatCreate(ctx, api, in.Config.Samples.User, c)
	if err := errors.Join(err, api.unregister(ctx)); err != nil {
		return Outage{}, rejections, err
	}
	return Outage{Webhook: c.Webhook, Request: c.Title, Error: answer.err()}, rejections, nil
}
