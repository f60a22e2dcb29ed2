package crdrules

import (
	"context"
	"fmt"
	"strings"
	"sync"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	"k8s.io/apimachinery/pkg/util/version"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	admissioncel "github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
)

// node is a field of an object with its schema.
type node struct {
	schema *schema.Structural
	value  any
	// old is the field before the update, if Kubernetes can find it.
	old *common.CorrelatedObject
}

// find returns the node at the path of a field, as Kubernetes writes it: spec.rules[0].labels[key].
// The path is ambiguous if a key contains . or [, so find tries all keys.
func (n node) find(path string) (node, bool) {
	if path == "" {
		return n, true
	}
	try := func(step string, next node) (node, bool) {
		rest, ok := strings.CutPrefix(path, step)
		if !ok || next.schema == nil || (rest != "" && rest[0] != '.' && rest[0] != '[') {
			return node{}, false
		}
		return next.find(rest)
	}
	switch value := n.value.(type) {
	case map[string]any:
		for key, field := range value {
			if property, ok := n.schema.Properties[key]; ok {
				if found, ok := try("."+key, node{&property, field, n.old.Key(key)}); ok {
					return found, true
				}
			}
			if more := n.schema.AdditionalProperties; more != nil {
				if found, ok := try("["+key+"]", node{more.Structural, field, n.old.Key(key)}); ok {
					return found, true
				}
			}
		}
	case []any:
		for i, item := range value {
			if found, ok := try(fmt.Sprintf("[%d]", i), node{n.schema.Items, item, n.old.Index(i)}); ok {
				return found, true
			}
		}
	}
	return node{}, false
}

// trace evaluates source, which is the rule or the messageExpression of a CRD validation rule, with
// self set to the field e.Field. It stores the values of the subexpressions in e.Parts.
func (r *Rules) trace(
	ctx context.Context, root node, rule apiextensionsv1.ValidationRule, source string, e *decision.Evaluation,
) error {
	found, ok := root, true
	if e.Field != "" {
		found, ok = root.find("." + e.Field)
	}
	if !ok {
		return fmt.Errorf("the object has no field %s", e.Field)
	}
	isResource := e.Field == "" || found.schema.XEmbeddedResource
	optional := rule.OptionalOldSelf != nil && *rule.OptionalOldSelf
	self := found.schema // the cached closure must not capture found, which holds the object
	compile, _ := r.traced.LoadOrStore(e.Expression, sync.OnceValues(func() (*admissioncel.Traced, error) {
		env, err := environmentOf(model.SchemaDeclType(self, isResource), optional)
		if err != nil {
			return nil, err
		}
		return admissioncel.CompileTraced(env, source)
	}))
	traced, err := compile.(func() (*admissioncel.Traced, error))()
	if err != nil {
		return err
	}
	structural := found.schema
	if isResource {
		structural = model.WithTypeAndObjectMeta(structural)
	}
	variables := map[string]any{cel.ScopedVarName: cel.UnstructuredToVal(found.value, structural)}
	if found.old != nil && found.old.OldValue != nil {
		old := cel.UnstructuredToVal(found.old.OldValue, structural)
		variables[cel.OldScopedVarName] = old
		if optional {
			variables[cel.OldScopedVarName] = types.OptionalOf(old)
		}
	} else if optional {
		variables[cel.OldScopedVarName] = types.OptionalNone
	}
	_, evaluated, err := traced.Eval(ctx, variables)
	e.Parts = evaluated
	return err
}

// environmentOf returns the CEL environment of the rules for a type.
func environmentOf(self *apiservercel.DeclType, optionalOldSelf bool) (*celgo.Env, error) {
	if self == nil {
		return nil, fmt.Errorf("the schema has no type")
	}
	self = self.MaybeAssignTypeName("selfType") // must differ from the names of variables
	old := self.CelType()
	if optionalOldSelf {
		old = types.NewOptionalType(old)
	}
	base := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())
	envs, err := base.Extend(environment.VersionedOptions{
		IntroducedVersion: version.MajorMinor(1, 0),
		EnvOptions: []celgo.EnvOption{
			celgo.Variable(cel.ScopedVarName, self.CelType()), celgo.Variable(cel.OldScopedVarName, old),
		},
		DeclTypes: []*apiservercel.DeclType{self},
	})
	if err != nil {
		return nil, err
	}
	return envs.Env(environment.StoredExpressions)
}
