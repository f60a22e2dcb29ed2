// Package admission implements the admission chain of the API server: the checks and changes that
// every write passes through before it is stored. Start reading at Chain.
//
// A stage is the part of an admission plugin that runs in one phase. The Kubernetes API defines the
// order of the stages. The mutating phase runs first:
//
//   - Package lifecycle: the namespace must exist and must not be terminating.
//   - Kubernetes' own plugins, such as LimitRanger, set defaults. Package plugins creates them.
//   - Package policy: mutating policies change the object, one after the other.
//   - Package webhook: mutating webhooks change the object, one after the other.
//
// If a policy or a webhook changed the object, the mutating phase runs a second time. In this
// second round, a webhook is called again only if its reinvocationPolicy is IfNeeded and the object
// changed after its last call. There is no third round.
//
// After the mutating phase, the server completes and validates the object. Nothing can change the
// object in the validating phase:
//
//   - Kubernetes' own plugins, such as PodSecurity, check the object.
//   - Package policy: validating policies.
//   - Package webhook: validating webhooks.
//   - ResourceQuota, another plugin of Kubernetes.
//
// The first stage that rejects the request ends the chain.
//
// The stages share four packages. Package match decides whether a webhook or policy applies to a
// request. Package versions converts the request's objects to the version that a webhook or policy
// asks for. Package cel evaluates expressions. Package record collects what each stage decided, and
// why.
package admission

import (
	"cmp"
	"context"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/features"
	utilfeature "k8s.io/apiserver/pkg/util/feature"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lifecycle"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/policy"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/webhook"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
)

// Options configure a Chain.
type Options struct {
	// Namespaces, Configurations and Objects find stored objects. The chain asks them again for
	// every request. They are required.
	Namespaces     lookup.Namespaces
	Configurations lookup.Configurations
	Objects        lookup.Objects
	// Services finds the addresses of webhooks. The chain sets its Objects.
	Services services.Resolver
	// SkipUnreachable and NoSideEffects are described in webhook.Options.
	SkipUnreachable func(configuration, webhook string, reason error)
	NoSideEffects   bool
	// RecordAllDenials makes the validating phase continue after a stage has rejected the request.
	RecordAllDenials bool
	// Plugins are the enabled plugins in the order in which they run.
	Plugins []Plugin
	// Authorizer implements the variable authorizer of CEL expressions. If it is nil, expressions
	// that use the variable fail.
	Authorizer authorizer.UnconditionalAuthorizer
	// TypeConverter returns the converter that merges a mutating policy's applyConfiguration into
	// objects of a kind. It returns nil for a kind without a schema; policies cannot mutate objects
	// of such a kind. TypeConverter is required.
	TypeConverter func(schema.GroupVersionKind) managedfields.TypeConverter
	// TraceExpressions adds the values of all subexpressions to the decision records of policies.
	// It evaluates each expression twice. By default, records have these values only for
	// validations that are false and for errors.
	TraceExpressions bool
	// ReverseMutatingPolicies runs mutating policies in descending order of their names.
	ReverseMutatingPolicies bool
	// Metrics receives the admission metrics. If it is nil, they are not exposed.
	Metrics *metrics.Metrics
}

// Chain is the admission chain of one server. It implements the interfaces that the request
// handlers of k8s.io/apiserver call. It finds the recorders of audit annotations, warnings and
// decisions in the request's context; if one is missing, that output is dropped.
type Chain struct {
	mutating   []stage
	validating []stage
	metrics    *metrics.Metrics
	clients    []*webhook.Clients
	recordsAll bool // see Options.RecordAllDenials

	// audited wraps the chain and copies the annotations of the attributes to the audit event.
	audited admission.Interface
}

var (
	_ admission.MutationInterface   = (*Chain)(nil)
	_ admission.ValidationInterface = (*Chain)(nil)
)

// stage is the part of a plugin that runs in one phase.
type stage struct {
	plugin  string
	handles func(admission.Operation) bool
	// run runs the plugin and reports a step for each decision. A mutating stage uses the
	// ReinvocationContext of the attributes to find out whether this is the second round, and to
	// request a second round if it changes the object.
	run runStage
}

type runStage = func(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) error

// New returns a chain. The caller must call Close when the server stops.
func New(options Options) *Chain {
	if options.Metrics == nil {
		options.Metrics = metrics.New("")
	}
	policies := policy.Options{
		Metrics:       options.Metrics,
		Namespaces:    options.Namespaces,
		Policies:      options.Configurations,
		Objects:       options.Objects,
		Authorizer:    options.Authorizer,
		TypeConverter: options.TypeConverter,
		TraceAll:      options.TraceExpressions,
		Reverse:       options.ReverseMutatingPolicies,
	}
	options.Services.Objects = options.Objects
	c := &Chain{metrics: options.Metrics, recordsAll: options.RecordAllDenials}
	webhooks := func(plugin Plugin) webhook.Options {
		clients := webhook.NewClients(options.Services, plugin.Credentials)
		c.clients = append(c.clients, clients)
		return webhook.Options{
			Metrics:         options.Metrics,
			Namespaces:      options.Namespaces,
			Clients:         clients,
			Authorizer:      options.Authorizer,
			SkipUnreachable: options.SkipUnreachable,
			NoSideEffects:   options.NoSideEffects,
		}
	}
	for _, plugin := range options.Plugins {
		var admit, validate runStage
		handles := phases{}.Handles
		switch plugin.Name {
		case lifecycle.Plugin:
			admit = lifecycle.New(options.Namespaces).Admit
			handles = admission.NewHandler(admission.Create, admission.Update, admission.Delete).Handles
		case policy.MutatingPlugin:
			if utilfeature.DefaultFeatureGate.Enabled(features.MutatingAdmissionPolicy) {
				admit = policy.NewMutating(policies).Admit
			}
			handles = admission.NewHandler(admission.Create, admission.Update, admission.Connect).Handles
		case webhook.MutatingPlugin:
			admit = webhook.NewMutating(webhooks(plugin), options.Configurations.MutatingWebhooks).Admit
		case policy.ValidatingPlugin:
			validate = policy.NewValidating(policies).Validate
		case webhook.ValidatingPlugin:
			validate = webhook.NewValidating(webhooks(plugin), options.Configurations.ValidatingWebhooks).Validate
		default:
			handles = plugin.Handles
			if _, ok := plugin.Interface.(admission.MutationInterface); ok {
				admit = builtin{plugin}.Admit
			}
			if _, ok := plugin.Interface.(admission.ValidationInterface); ok {
				validate = builtin{plugin}.Validate
			}
		}
		if admit != nil {
			c.mutating = append(c.mutating, stage{plugin.Name, handles, admit})
		}
		if validate != nil {
			c.validating = append(c.validating, stage{plugin.Name, handles, validate})
		}
	}
	c.audited = admission.WithAudit(phases{c})
	return c
}

// Close closes idle connections to webhooks. It does not interrupt calls in progress.
func (c *Chain) Close() {
	for _, clients := range c.clients {
		clients.Close()
	}
}

// Handles implements admission.Interface.
func (c *Chain) Handles(operation admission.Operation) bool {
	return c.audited.Handles(operation)
}

// Admit runs the mutating phase. It changes the object of the attributes in place.
func (c *Chain) Admit(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	return c.audited.(admission.MutationInterface).Admit(ctx, a, o)
}

// Validate runs the validating phase.
func (c *Chain) Validate(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	return c.audited.(admission.ValidationInterface).Validate(ctx, a, o)
}

// phases runs the two phases of a chain. Chain.audited wraps it.
type phases struct{ chain *Chain }

func (phases) Handles(operation admission.Operation) bool {
	switch operation {
	case admission.Create, admission.Update, admission.Delete, admission.Connect:
		return true
	default:
		return false
	}
}

func (h phases) Admit(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) (err error) {
	pass, start := record.Begin(ctx, a, decision.Mutating), time.Now()
	defer func() {
		pass.End(err)
		h.chain.metrics.Phase(metrics.Admit, a.GetOperation(), err != nil, time.Since(start))
	}()
	if err := h.run(ctx, metrics.Admit, h.chain.mutating, a, o, pass.Report); err != nil {
		return err
	}
	reinvocation := a.GetReinvocationContext()
	if !reinvocation.ShouldReinvoke() {
		return nil
	}
	reinvocation.SetIsReinvoke()
	pass.Reinvoke()
	return h.run(ctx, metrics.Admit, h.chain.mutating, a, o, pass.Report)
}

func (h phases) Validate(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) (err error) {
	pass, start := record.Begin(ctx, a, decision.Validating), time.Now()
	defer func() {
		pass.End(err)
		h.chain.metrics.Phase(metrics.Validate, a.GetOperation(), err != nil, time.Since(start))
	}()
	return h.run(ctx, metrics.Validate, h.chain.validating, a, o, pass.Report)
}

// run runs stages until one rejects the request. With Options.RecordAllDenials, the remaining
// validating stages run too. It returns the first error.
func (h phases) run(
	ctx context.Context, phase metrics.Type, stages []stage,
	a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) (first error) {
	for _, stage := range stages {
		if !stage.handles(a.GetOperation()) {
			continue
		}
		start := time.Now()
		err := stage.run(ctx, a, o, report)
		h.chain.metrics.Plugin(stage.plugin, phase, a.GetOperation(), err != nil, time.Since(start))
		first = cmp.Or(first, err)
		if err != nil && !(h.chain.recordsAll && phase == metrics.Validate) {
			break
		}
	}
	return first
}
