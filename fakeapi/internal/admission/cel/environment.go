package cel

import (
	"fmt"
	"sync"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"k8s.io/apimachinery/pkg/util/version"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/apiserver/pkg/cel/library"
	"k8s.io/apiserver/pkg/cel/mutation"
)

// Names of the variables that expressions can read.
const (
	objectVar          = "object"
	oldObjectVar       = "oldObject"
	requestVar         = "request"
	namespaceVar       = "namespaceObject"
	paramsVar          = "params"
	authorizerVar      = "authorizer"
	requestResourceVar = "authorizer.requestResource"
	variablesVar       = "variables"
)

// Mode selects the features that an expression may use.
type Mode = environment.Type

const (
	// New allows only features that the previous Kubernetes version supports too. It is for
	// expressions in a create or update request.
	New = environment.NewExpressions
	// Stored allows all features. It is for expressions that are already stored.
	Stored = environment.StoredExpressions
)

// Purpose is the field of the API that an expression comes from. It determines the variables that
// the expression can read and the type of its value.
type Purpose int

const (
	// MatchCondition is matchConditions[].expression.
	MatchCondition Purpose = iota
	// Variable is spec.variables[].expression of a policy.
	Variable
	// Validation is spec.validations[].expression of a policy.
	Validation
	// Message is spec.validations[].messageExpression of a policy.
	Message
	// AuditAnnotation is spec.auditAnnotations[].valueExpression of a policy.
	AuditAnnotation
	// ApplyConfiguration is spec.mutations[].applyConfiguration.expression of a policy.
	ApplyConfiguration
	// JSONPatch is spec.mutations[].jsonPatch.expression of a policy.
	JSONPatch
)

// resultTypes returns the types that the value of an expression can have. cel.AnyType allows all
// types.
func (p Purpose) resultTypes() []*cel.Type {
	switch p {
	case Variable:
		return []*cel.Type{cel.AnyType}
	case Message:
		return []*cel.Type{cel.StringType}
	case AuditAnnotation:
		return []*cel.Type{cel.StringType, cel.NullType}
	case ApplyConfiguration:
		return []*cel.Type{types.NewObjectType("Object")}
	case JSONPatch:
		return []*cel.Type{cel.ListType(types.NewObjectType("JSONPatch"))}
	default:
		return []*cel.Type{cel.BoolType}
	}
}

// declarations selects the optional variables and types of an environment.
type declarations struct {
	params     bool // params
	authorizer bool // authorizer and authorizer.requestResource
	patch      bool // the Object and JSONPatch types, and the jsonpatch library
}

func (p Purpose) declarations(params bool) declarations {
	return declarations{
		params:     params,
		authorizer: p != Message,
		patch:      p == ApplyConfiguration || p == JSONPatch,
	}
}

// firstVersion is the IntroducedVersion of CEL options that are available in all Kubernetes
// versions.
var firstVersion = version.MajorMinor(1, 0)

// environments has the environment for each set of declarations. Each one is built on first use.
var environments = func() map[declarations]func() (*environment.EnvSet, error) {
	built := map[declarations]func() (*environment.EnvSet, error){}
	for i := range 8 {
		decl := declarations{params: i&1 != 0, authorizer: i&2 != 0, patch: i&4 != 0}
		built[decl] = sync.OnceValues(func() (*environment.EnvSet, error) { return newEnvironment(decl) })
	}
	return built
}()

func newEnvironment(decl declarations) (*environment.EnvSet, error) {
	request, namespace := admissioncel.BuildRequestType(), admissioncel.BuildNamespaceType()
	options := environment.VersionedOptions{
		IntroducedVersion: firstVersion,
		EnvOptions: []cel.EnvOption{
			cel.Variable(objectVar, cel.DynType),
			cel.Variable(oldObjectVar, cel.DynType),
			cel.Variable(requestVar, request.CelType()),
			cel.Variable(namespaceVar, namespace.CelType()),
		},
		DeclTypes: []*apiservercel.DeclType{request, namespace},
	}
	if decl.params {
		options.EnvOptions = append(options.EnvOptions, cel.Variable(paramsVar, cel.DynType))
	}
	if decl.authorizer {
		options.EnvOptions = append(options.EnvOptions,
			cel.Variable(authorizerVar, library.AuthorizerType),
			cel.Variable(requestResourceVar, library.ResourceCheckType))
	}
	base := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())
	env, err := base.Extend(options, environment.StrictCostOpt)
	if err == nil && decl.patch {
		// This needs a second call of Extend: the resolver of patch types wraps the type provider
		// that the first call creates.
		env, err = env.Extend(environment.VersionedOptions{
			IntroducedVersion: firstVersion,
			EnvOptions: []cel.EnvOption{
				common.ResolverEnvOption(&mutation.DynamicTypeResolver{}),
				environment.UnversionedLib(library.JSONPatch),
			},
		})
	}
	if err != nil {
		return nil, fmt.Errorf("declaring the variables of expressions: %w", err)
	}
	return env, nil
}
