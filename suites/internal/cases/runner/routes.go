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

// This file finds the ways in which an API server can call the suite's webhook servers. Managed clusters
// have a tunnel only for Services, and --enable-aggregator-routing rules out ExternalName.

// The ways. The last two are also the names of their Services.
const (
	byURL          = "url"
	byEndpoints    = "endpoint-slice"
	byExternalName = "external-name"
)

// routeTimeout is the time that a cluster gets to route a new Service.
const routeTimeout = 10 * time.Second

// routes are the ways that the cases use.
type routes struct {
	service types.NamespacedName
	// urlErr and serviceErr say why a way does not work, or are nil.
	urlErr, serviceErr error
}

// FindRoutes tries the ways to the webhook servers on an existing cluster. It returns an error if none works.
func (s *Runner) FindRoutes(ctx context.Context) error {
	if s.webhooks == nil {
		return nil
	}
	_, err := s.routes(ctx)
	return err
}

// routesFor returns the ways for a case. On a server of the suite, a URL always works.
func (s *Runner) routesFor(ctx context.Context, c *format.LoadedCase) (routes, error) {
	if !slices.Contains(c.Needs, format.NeedHooks) || (!c.UsesService && !s.target.IsExistingCluster()) {
		return routes{}, nil
	}
	return s.routes(ctx)
}

// whyUnfit returns why a case cannot run with the routes, or "".
func (r routes) whyUnfit(c *format.LoadedCase) string {
	switch {
	case c.UsesURL && r.urlErr != nil:
		return "the API server cannot call the suite at a URL (" + r.urlErr.Error() + ")"
	case c.UsesService && r.serviceErr != nil:
		return "the API server cannot call the suite through a Service (" + r.serviceErr.Error() + ")"
	}
	return ""
}

// openRoutes creates Services for the webhook servers, in a namespace that stays until the target stops.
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
		return routes{}, fmt.Errorf("try to call a webhook: %w", err)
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
		return errors.New("it cannot have a loopback address")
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

// routeTest describes the webhooks and the requests that try the ways.
type routeTest struct {
	namespace string
	// configuration is the kind of the webhooks. The fields that they use are the same in both kinds.
	configuration schema.GroupVersionKind
	// resource is what the requests create: Leases, or ConfigMaps if only the plain probe works.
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

// tryRoutes lets the API server call a webhook in each way that has no error yet, and sets the
// errors. If the server does not even try a call, the way has no error, and the cases will fail.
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
	ways := slices.DeleteFunc([]string{byURL, byEndpoints, byExternalName},
		func(way string) bool { return errs[way] != nil })
	configuration := admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: namespace, Labels: s.target.Labels()},
	}
	configuration.SetGroupVersionKind(test.configuration)
	for _, way := range ways {
		configuration.Webhooks = append(configuration.Webhooks, test.webhook(way, servers.ClientConfigs()["hook"]))
	}
	_, err = s.client.Post(ctx, configurations.Path("", "", ""), configuration)
	if err := errors.Join(err, servers.Script(script)); err != nil {
		return err
	}
	working := sets.New[string]()
	_ = wait.PollUntilContextTimeout(ctx, eventuallyInterval, routeTimeout, true, func(context.Context) (bool, error) {
		for _, way := range slices.DeleteFunc(slices.Clone(ways), working.Has) {
			errs[way] = cmp.Or(test.call(ctx, s.client, way), errs[way])
			if calls, _ := servers.Drain(ctx); len(calls) > 0 { // without calls if ctx is done
				errs[way] = nil
				working.Insert(way)
			}
		}
		return working.Has(byURL) && len(working) > min(1, len(ways)-1), nil
	})
	if working.Has(byExternalName) && !working.Has(byEndpoints) {
		errs[byEndpoints] = errors.New("no call has arrived")
	}
	// On a server that ignores selectors, the webhooks would get the requests of the cases.
	return cmp.Or(context.Cause(ctx), s.Remove(ctx, []string{configurations.Path("", namespace, "")}))
}

// webhook returns the webhook for a way.
func (t routeTest) webhook(way string, to webhookserver.ClientConfig) admissionregistrationv1.ValidatingWebhook {
	config := admissionregistrationv1.WebhookClientConfig{URL: &to.URL, CABundle: to.CABundle}
	if way != byURL {
		config.URL, config.Service = nil, &admissionregistrationv1.ServiceReference{
			Namespace: t.namespace, Name: way, Path: &to.Path, Port: new(int32(to.Port)),
		}
	}
	return admissionregistrationv1.ValidatingWebhook{
		Name: way + OwnDomain, ClientConfig: config, TimeoutSeconds: new(int32(3)),
		SideEffects: new(admissionregistrationv1.SideEffectClassNone), AdmissionReviewVersions: []string{"v1"},
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: t.namespace}},
		ObjectSelector:    &metav1.LabelSelector{MatchLabels: map[string]string{t.namespace: way}},
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{t.resource.Group}, APIVersions: []string{t.resource.Version},
				Resources: []string{t.resource.Resource},
			},
		}},
	}
}

// call sends a request that the webhook of a way matches. It returns an error if the API server
// cannot call the webhook.
func (t routeTest) call(ctx context.Context, c *client.Client, way string) error {
	object := metav1.PartialObjectMetadata{
		ObjectMeta: metav1.ObjectMeta{Name: uniqueName("probe"), Labels: map[string]string{t.namespace: way}},
	}
	object.SetGroupVersionKind(t.resource.GroupVersion().WithKind(t.resource.Kind))
	_, err := c.Post(cluster.SendOnce(ctx), t.resource.Path(t.namespace, "", ""), object)
	if err == nil {
		return nil
	}
	_, rule := cluster.RuleIn(err.Error())
	isNameless := rule == "" && cluster.CodeOf(err) >= http.StatusInternalServerError
	if !isNameless && !strings.Contains(err.Error(), way+OwnDomain) {
		return nil
	}
	parts := strings.Split(err.Error(), `": `) // the reason follows the name and the URL
	return errors.New(parts[len(parts)-1])
}

// OwnDomain is the suffix in the names of the webhooks that the suite creates for its probes.
const OwnDomain = ".settle.gatehouse.dev"
