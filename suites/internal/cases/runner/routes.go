package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// This file finds the routes by which an API server can call the suite's webhook servers: a URL, a
// Service with an EndpointSlice, or an ExternalName Service. No route works everywhere: a managed
// control plane may reach the cluster's network only through Services, and
// --enable-aggregator-routing rules out ExternalName.

// The routes by which an API server can call a webhook server. byEndpoints and byExternalName are
// also the names of the Services that the suite creates for them.
const (
	byURL          = "url"
	byEndpoints    = "endpoint-slice"
	byExternalName = "external-name"
)

// routeTimeout is how long the suite waits for webhook calls to arrive through a new Service.
const routeTimeout = 10 * time.Second

// routes says how the API server can reach the suite's webhook servers: by URL, through a Service,
// or both.
type routes struct {
	service types.NamespacedName
	// urlErr and serviceErr say why webhook calls by URL or through a Service fail. Each is nil if
	// such calls work.
	urlErr, serviceErr error
}

// FindRoutes tests whether an existing cluster can call the suite's webhook servers by URL or
// through a Service. It returns an error if neither works.
func (s *Runner) FindRoutes(ctx context.Context) error {
	if s.webhooks == nil {
		return nil
	}
	_, err := s.routes(ctx)
	return err
}

// routesFor returns how the API server can reach the webhook servers of a case. It creates and
// tests Services only if necessary: on a server that the suite started itself, a URL always works.
func (s *Runner) routesFor(ctx context.Context, c *format.LoadedCase) (routes, error) {
	if !slices.Contains(c.Needs, format.NeedHooks) || (!c.UsesService && !s.target.IsExistingCluster()) {
		return routes{}, nil
	}
	return s.routes(ctx)
}

// whyUnfit returns the skip reason for a case that needs webhook calls by URL, or through a
// Service, if such calls do not work. Otherwise, it returns "".
func (r routes) whyUnfit(c *format.LoadedCase) string {
	switch {
	case c.UsesURL && r.urlErr != nil:
		return "the API server cannot call the suite at a URL (" + r.urlErr.Error() + ")"
	case c.UsesService && r.serviceErr != nil:
		return "the API server cannot call the suite through a Service (" + r.serviceErr.Error() + ")"
	}
	return ""
}

// openRoutes creates Services for the webhook servers, in a namespace that stays until the target
// stops. On an existing cluster, it also tests which routes work.
func (s *Runner) openRoutes(ctx context.Context) (routes, error) {
	namespace := uniqueName("gatehouse-webhooks")
	host, ports, err := s.webhooks.Ports()
	if err != nil {
		return routes{}, err
	}
	if err := s.createNamespace(ctx, namespace, format.Namespace{}); err != nil {
		return routes{}, err
	}
	found := routes{service: types.NamespacedName{Namespace: namespace, Name: byExternalName}}
	err = s.createService(ctx, found.service, corev1.ServiceSpec{
		Type: corev1.ServiceTypeExternalName, ExternalName: host,
	})
	if !s.target.IsExistingCluster() {
		return found, err
	}
	errs := map[string]error{byURL: nil, byExternalName: err, byEndpoints: s.createEndpoints(ctx, namespace, host, ports)}
	if err := s.tryRoutes(ctx, namespace, errs); err != nil {
		return routes{}, fmt.Errorf("check that the API server can reach the test webhooks: %w", err)
	}
	found.urlErr = errs[byURL]
	if errs[byEndpoints] == nil {
		found.service.Name = byEndpoints
	} else if errs[byExternalName] != nil {
		found.serviceErr = fmt.Errorf("EndpointSlice: %w; ExternalName: %w", errs[byEndpoints], errs[byExternalName])
	}
	if found.urlErr != nil && found.serviceErr != nil {
		return routes{}, fmt.Errorf("the API server cannot reach %s (URL: %w; %w): change --webhook-address, or leave "+
			"it out to run only the cases without webhooks", s.target.WebhookAddress(), found.urlErr, found.serviceErr)
	}
	return found, nil
}

func (s *Runner) createService(ctx context.Context, name types.NamespacedName, spec corev1.ServiceSpec) error {
	service := corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name.Name}, Spec: spec}
	_, err := s.client.Post(ctx, "/api/v1/namespaces/"+name.Namespace+"/services", service)
	return err
}

// createEndpoints creates the Service byEndpoints, with an EndpointSlice for this machine.
func (s *Runner) createEndpoints(ctx context.Context, namespace, host string, ports []int) error {
	addresses, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil {
		return err
	}
	if addresses[0].IsLoopback() {
		return errors.New("a Service endpoint cannot have a loopback address")
	}
	family := corev1.IPv4Protocol
	if addresses[0].To4() == nil {
		family = corev1.IPv6Protocol
	}
	spec := corev1.ServiceSpec{IPFamilies: []corev1.IPFamily{family}}
	slice := discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Name: byEndpoints, Labels: map[string]string{discoveryv1.LabelServiceName: byEndpoints},
		},
		AddressType: discoveryv1.AddressType(family),
		Endpoints: []discoveryv1.Endpoint{
			{Addresses: []string{addresses[0].String()}, Conditions: discoveryv1.EndpointConditions{Ready: new(true)}},
		},
	}
	for _, port := range ports {
		name := fmt.Sprint("https-", port)
		spec.Ports = append(spec.Ports, corev1.ServicePort{Name: name, Port: int32(port)})
		slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: &name, Port: new(int32(port))})
	}
	if err := s.createService(ctx, types.NamespacedName{Namespace: namespace, Name: byEndpoints}, spec); err != nil {
		return err
	}
	_, err = s.client.Post(ctx, "/apis/discovery.k8s.io/v1/namespaces/"+namespace+"/endpointslices", slice)
	return err
}

// routeTest describes the temporary webhooks, and the requests, with which tryRoutes tests how the
// API server can reach the webhook servers.
type routeTest struct {
	namespace string
	// configuration is ValidatingWebhookConfiguration or MutatingWebhookConfiguration. The test
	// sets only fields that both kinds have, so one Go type serves for both.
	configuration schema.GroupVersionKind
	// resource is what the test requests create: Leases, or ConfigMaps on a server where only the
	// simpler check for webhooks worked (reports.EffectPlain).
	resource client.Resource
}

func newRouteTest(namespace string, probes map[model.Mechanism]reports.Probe) routeTest {
	test := routeTest{
		namespace:     namespace,
		configuration: admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingWebhookConfiguration"),
		resource:      client.Resource{IsNamespaced: true, Kind: "Lease"},
	}
	test.resource.GroupVersionResource = coordinationv1.SchemeGroupVersion.WithResource("leases")
	if cluster.BestWebhooks(probes) == model.MutatingWebhooks {
		test.configuration.Kind = "MutatingWebhookConfiguration"
	}
	if probes[cluster.BestWebhooks(probes)].Effect == reports.EffectPlain {
		test.resource.Kind = "ConfigMap"
		test.resource.GroupVersionResource = corev1.SchemeGroupVersion.WithResource("configmaps")
	}
	return test
}

// tryRoutes makes the API server call a test webhook by each route whose entry in errs is nil, and
// stores the error of each failed call there. If the server does not even attempt a call, the entry
// stays nil: the network is not to blame, so the cases should run and fail.
func (s *Runner) tryRoutes(ctx context.Context, namespace string, errs map[string]error) error {
	probes := s.target.Info().Probes
	test := newRouteTest(namespace, probes)
	configurations, err := s.client.ResourceOf(ctx, test.configuration)
	if cluster.BestWebhooks(probes) == "" || s.checkDeletable(test.configuration.Kind) != nil ||
		errors.As(err, new(*client.NotServedError)) {
		return nil
	} else if err != nil {
		return err
	}
	script := map[string]format.Webhook{"hook": {}}
	servers, err := s.webhooks.Open(namespace, script)
	if err != nil {
		return err
	}
	defer servers.Close()
	candidates := slices.DeleteFunc([]string{byURL, byEndpoints, byExternalName},
		func(route string) bool { return errs[route] != nil })
	configuration := admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: namespace, Labels: s.target.Labels()},
	}
	configuration.SetGroupVersionKind(test.configuration)
	for _, route := range candidates {
		configuration.Webhooks = append(configuration.Webhooks, test.webhook(route, servers.ClientConfigs()["hook"]))
	}
	_, err = s.client.Post(ctx, configurations.Path("", "", ""), configuration)
	if err := errors.Join(err, servers.Script(script)); err != nil {
		return err
	}
	working := sets.New[string]()
	_ = wait.PollUntilContextTimeout(ctx, eventuallyInterval, routeTimeout, true, func(context.Context) (bool, error) {
		for _, route := range slices.DeleteFunc(slices.Clone(candidates), working.Has) {
			errs[route] = cmp.Or(test.call(ctx, s.client, route), errs[route])
			if calls, _ := servers.Drain(ctx); len(calls) > 0 { // without calls if ctx is done
				errs[route] = nil
				working.Insert(route)
			}
		}
		return working.Has(byURL) && len(working) > min(1, len(candidates)-1), nil
	})
	if working.Has(byExternalName) && !working.Has(byEndpoints) {
		errs[byEndpoints] = errors.New("no webhook call arrived")
	}
	// Delete the test configuration now: on a server that ignores selectors, its webhooks would get
	// the requests of the cases.
	return cmp.Or(context.Cause(ctx), s.Remove(ctx, []string{configurations.Path("", namespace, "")}))
}

// webhook returns the test webhook for a route, such as byURL. It matches only the objects that
// routeTest.call creates for that route.
func (t routeTest) webhook(route string, to webhookserver.ClientConfig) admissionregistrationv1.ValidatingWebhook {
	config := admissionregistrationv1.WebhookClientConfig{URL: &to.URL, CABundle: to.CABundle}
	if route != byURL {
		config.URL, config.Service = nil, &admissionregistrationv1.ServiceReference{
			Namespace: t.namespace, Name: route, Path: &to.Path, Port: new(int32(to.Port)),
		}
	}
	return admissionregistrationv1.ValidatingWebhook{
		Name: route + OwnDomain, ClientConfig: config, TimeoutSeconds: new(int32(3)),
		SideEffects: new(admissionregistrationv1.SideEffectClassNone), AdmissionReviewVersions: []string{"v1"},
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: t.namespace}},
		ObjectSelector:    &metav1.LabelSelector{MatchLabels: map[string]string{t.namespace: route}},
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{t.resource.Group}, APIVersions: []string{t.resource.Version},
				Resources: []string{t.resource.Resource},
			},
		}},
	}
}

// call sends a request that matches the test webhook of a route, such as byURL. It returns an error
// if the API server cannot call the webhook.
func (t routeTest) call(ctx context.Context, c *client.Client, route string) error {
	object := metav1.PartialObjectMetadata{
		ObjectMeta: metav1.ObjectMeta{Name: uniqueName("probe"), Labels: map[string]string{t.namespace: route}},
	}
	object.SetGroupVersionKind(t.resource.GroupVersion().WithKind(t.resource.Kind))
	_, err := c.Post(cluster.SendOnce(ctx), t.resource.Path(t.namespace, "", ""), object)
	if err == nil {
		return nil
	}
	_, denier := cluster.WebhookOrPolicyIn(err.Error())
	isNameless := denier == "" && cluster.CodeOf(err) >= http.StatusInternalServerError
	if !isNameless && !strings.Contains(err.Error(), route+OwnDomain) {
		return nil
	}
	parts := strings.Split(err.Error(), `": `) // the reason follows the name and the URL
	return errors.New(parts[len(parts)-1])
}

// OwnDomain is the name suffix of the webhooks that the suite creates for its own use, for example
// to find out whether a change is in effect.
const OwnDomain = ".settle.gatehouse.dev"
