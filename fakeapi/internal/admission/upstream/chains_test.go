package upstream

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/initializer"
	mutatingpolicy "k8s.io/apiserver/pkg/admission/plugin/policy/mutating"
	validatingpolicy "k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	mutatingwebhook "k8s.io/apiserver/pkg/admission/plugin/webhook/mutating"
	validatingwebhook "k8s.io/apiserver/pkg/admission/plugin/webhook/validating"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/util/compatibility"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/apiserver/pkg/warning"
	"k8s.io/client-go/discovery"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/openapi"
	"k8s.io/client-go/openapi/openapitest"
	"k8s.io/kube-openapi/pkg/schemamutation"
	"k8s.io/kube-openapi/pkg/spec3"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/kubernetes/pkg/api/legacyscheme"

	chain "github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission"
)

// chainInterface is an admission chain: ours, or that of k8s.io/apiserver.
type chainInterface interface {
	admission.MutationInterface
	admission.ValidationInterface
}

// pluginNames are the compared plugins in the order in which they run.
var pluginNames = []string{mutatingpolicy.PluginName, mutatingwebhook.PluginName, validatingpolicy.PluginName,
	validatingwebhook.PluginName}

// newOurs returns our chain for a cluster.
func newOurs(t testing.TB, c *cluster) chainInterface {
	options := chain.Options{
		Namespaces: c, Configurations: c, Objects: c, Authorizer: rules{},
		TypeConverter: func(kind schema.GroupVersionKind) managedfields.TypeConverter {
			if kind.GroupVersion() != corev1.SchemeGroupVersion {
				return nil
			}
			return coreSchema().converter
		},
	}
	for _, name := range pluginNames {
		options.Plugins = append(options.Plugins, chain.Plugin{Name: name})
	}
	ours := chain.New(options)
	t.Cleanup(ours.Close)
	return ours
}

// newTheirs returns the chain of k8s.io/apiserver for a cluster. It ends with ctx.
func newTheirs(ctx context.Context, c *cluster) (chainInterface, error) {
	objects := c.objects()
	coreClient := fake.NewSimpleClientset(objects...)
	schemaClient := &schemaClient{}
	client := clientWithSchema{coreClient, schemaClient}
	factory := informers.NewSharedInformerFactory(client, 0)
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("ConfigMap"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Namespace"), meta.RESTScopeRoot)
	setUp := initializer.New(client, dynamicfake.NewSimpleDynamicClient(clientscheme.Scheme, objects...), factory,
		rules{}, utilfeature.DefaultFeatureGate, compatibility.DefaultBuildEffectiveVersion(), ctx.Done(), mapper)

	plugins := admission.NewPlugins()
	var handlers []*admission.Handler
	plugins.Register(mutatingpolicy.PluginName, func(io.Reader) (admission.Interface, error) {
		p, err := mutatingpolicy.NewPlugin(nil)
		handlers = append(handlers, p.Handler)
		return p, err
	})
	plugins.Register(validatingpolicy.PluginName, func(io.Reader) (admission.Interface, error) {
		p, err := validatingpolicy.NewPlugin(nil)
		handlers = append(handlers, p.Handler)
		return p, err
	})
	plugins.Register(mutatingwebhook.PluginName, func(io.Reader) (admission.Interface, error) {
		p, err := mutatingwebhook.NewMutatingWebhook(nil)
		handlers = append(handlers, p.Handler)
		return p, err
	})
	plugins.Register(validatingwebhook.PluginName, func(io.Reader) (admission.Interface, error) {
		p, err := validatingwebhook.NewValidatingAdmissionWebhook(nil)
		handlers = append(handlers, p.Handler)
		return p, err
	})
	theirs, err := plugins.NewFromPlugins(pluginNames, noConfig{}, setUp, nil)
	if err != nil {
		return nil, err
	}
	factory.Start(ctx.Done())
	for _, handler := range handlers {
		if !handler.WaitForReady() {
			return nil, errors.New("a plugin is not ready")
		}
	}
	for !schemaClient.isRead.Load() { // otherwise mutating policies find no schema
		time.Sleep(time.Millisecond)
	}
	return admission.WithAudit(theirs).(chainInterface), nil
}

type noConfig struct{}

func (noConfig) ConfigFor(string) (io.Reader, error) { return nil, nil }

// clientWithSchema is a client whose server publishes an OpenAPI schema.
type clientWithSchema struct {
	kubernetes.Interface
	schema openapi.Client
}

func (c clientWithSchema) Discovery() discovery.DiscoveryInterfaces {
	return discoveryWithSchema{c.Interface.Discovery(), c.schema}
}

// IsWatchListSemanticsUnSupported tells informers to list objects first, as the fake client does.
func (c clientWithSchema) IsWatchListSemanticsUnSupported() bool { return true }

type discoveryWithSchema struct {
	discovery.DiscoveryInterfaces
	schema openapi.Client
}

func (d discoveryWithSchema) OpenAPIV3() openapi.Client { return d.schema }

// schemaClient returns coreSchema.
type schemaClient struct{ isRead atomic.Bool }

func (c *schemaClient) Paths() (map[string]openapi.GroupVersion, error) {
	time.AfterFunc(5*time.Millisecond, func() { c.isRead.Store(true) }) // the caller stores the result first
	return map[string]openapi.GroupVersion{"api/v1": coreVersion{}}, nil
}

type coreVersion struct{}

func (coreVersion) Schema(string) ([]byte, error) { return coreSchema().document, nil }
func (coreVersion) ServerRelativeURL() string     { return "/openapi/v3/api/v1" }

type openAPISchema struct {
	document  []byte
	converter managedfields.TypeConverter
}

// coreSchema returns the schema of ConfigMaps, Namespaces and Pods. It is small, because each chain of
// k8s.io/apiserver parses it.
var coreSchema = sync.OnceValue(func() openAPISchema {
	document, err := func() (*spec3.OpenAPI, error) {
		paths, err := openapitest.NewEmbeddedFileClient().Paths()
		if err != nil {
			return nil, err
		}
		data, err := paths["api/v1"].Schema(runtime.ContentTypeJSON)
		if err != nil {
			return nil, err
		}
		var all spec3.OpenAPI
		return &all, json.Unmarshal(data, &all)
	}()
	if err != nil {
		panic(err)
	}
	needed := map[string]*spec.Schema{}
	for _, kind := range []string{"ConfigMap", "Namespace", "Pod"} {
		copySchema(needed, document.Components.Schemas, "io.k8s.api.core.v1."+kind)
	}
	document.Components.Schemas = needed
	document.Paths = nil
	encoded, err := json.Marshal(document)
	if err != nil {
		panic(err)
	}
	converter, err := managedfields.NewTypeConverter(document.Components.Schemas, false)
	if err != nil {
		panic(err)
	}
	return openAPISchema{encoded, converter}
})

// copySchema copies a schema, and all that it refers to.
func copySchema(to, from map[string]*spec.Schema, name string) {
	if from[name] == nil || to[name] != nil {
		return
	}
	to[name] = from[name]
	walker := schemamutation.Walker{
		SchemaCallback: schemamutation.SchemaCallBackNoop,
		RefCallback: func(ref *spec.Ref) *spec.Ref {
			copySchema(to, from, path.Base(ref.String()))
			return ref
		},
	}
	walker.WalkSchema(from[name])
}

// rules is an authorizer. It allows a request if its verb or path has the letter e, so that the decision
// depends on the expressions that ask it.
type rules struct{ authorizer.Authorizer }

func (rules) Authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	switch {
	case a.GetVerb() == "fail":
		return authorizer.DecisionNoOpinion, "", errors.New("the authorizer is down")
	case strings.Contains(a.GetVerb()+a.GetPath(), "e"):
		return authorizer.DecisionAllow, "", nil
	}
	return authorizer.DecisionDeny, "the letter e is missing", nil
}

// outcome is everything that a client, a webhook or an auditor sees of a request.
type outcome struct {
	Error       string            `json:"error,omitempty"`
	Object      json.RawMessage   `json:"object,omitempty"`
	Reviews     []string          `json:"reviews,omitempty"`
	Warnings    []string          `json:"warnings,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// send runs a request through a chain.
func send(ctx context.Context, c chainInterface, r request, server *webhookServer) outcome {
	server.drain()
	ctx = audit.WithAuditContext(ctx)
	audit.WithAuditID(ctx, "audit-1")
	if err := audit.AuditContextFrom(ctx).Init(audit.RequestAuditConfig{Level: auditinternal.LevelRequest},
		auditEverything{}); err != nil {
		return outcome{Error: err.Error()}
	}
	recorder := &warnings{}
	ctx = warning.WithWarningRecorder(ctx, recorder)
	a, interfaces := r.attributes(), endpoints[r.Endpoint].interfaces()
	err := c.Admit(ctx, a, interfaces)
	if err == nil {
		err = c.Validate(ctx, a, interfaces)
	}
	out := outcome{
		Error: describeError(err), Reviews: server.drain(), Warnings: recorder.texts,
		Annotations: maps.Clone(audit.AuditContextFrom(ctx).GetEventAnnotations()),
	}
	const failures = "validation.policy.admission.k8s.io/validation_failure" // a list, one item for each policy
	if text, found := out.Annotations[failures]; found {
		var list []json.RawMessage
		_ = json.Unmarshal([]byte(text), &list)
		slices.SortFunc(list, func(a, b json.RawMessage) int { return bytes.Compare(a, b) })
		sorted, _ := json.Marshal(list)
		out.Annotations[failures] = string(sorted)
	}
	slices.Sort(out.Warnings)
	if object := a.GetObject(); err == nil && object != nil {
		versioned, conversionErr := legacyscheme.Scheme.ConvertToVersion(object, a.GetKind().GroupVersion())
		if conversionErr != nil {
			versioned = object
		}
		out.Object, _ = json.Marshal(versioned)
	}
	return out
}

// random matches what differs between runs: the ports of a connection, the uid of a review, and pointers.
var random = regexp.MustCompile(`127\.0\.0\.1:[0-9]+|[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f-]{22}|0x[0-9a-f]+`)

// describeError returns the complete Status of an error. Policies are evaluated in any order, so it sorts
// the causes.
func describeError(err error) string {
	if err == nil {
		return ""
	}
	status := apierrors.APIStatus(nil)
	if !errors.As(err, &status) {
		return random.ReplaceAllString(fmt.Sprintf("%T: %v", err, err), "...")
	}
	content := status.Status()
	if content.Details != nil && len(content.Details.Causes) > 1 {
		content.Message = ""
		content.Reason = ""
		slices.SortFunc(content.Details.Causes, func(a, b metav1.StatusCause) int {
			return cmp.Compare(a.Message, b.Message)
		})
	}
	encoded, _ := json.Marshal(content)
	return random.ReplaceAllString(string(encoded), "...")
}

type warnings struct {
	mu    sync.Mutex
	texts []string
}

func (w *warnings) AddWarning(_, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.texts = append(w.texts, text)
}

type auditEverything struct{}

func (auditEverything) ProcessEvents(...*auditinternal.Event) bool { return true }
func (auditEverything) Run(<-chan struct{}) error                  { return nil }
func (auditEverything) Shutdown()                                  {}
func (auditEverything) String() string                             { return "test" }
