package policy

import (
	"context"
	"errors"
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// checkParamKind returns an error if the server does not serve the kind of the policy's params. A
// nil kind is valid.
func checkParamKind(options *Options, kind *admissionregistrationv1.ParamKind) error {
	if kind == nil {
		return nil
	}
	gvk := schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind)
	if _, served := options.Objects.Scope(gvk); !served {
		return fmt.Errorf("failed to find resource referenced by paramKind: '%v'", gvk)
	}
	return nil
}

// findParams returns the params that a binding selects for a request in the namespace. If the
// policy has no paramKind or the binding no paramRef, the result is a single nil param. The result
// is empty if no params exist and parameterNotFoundAction is Allow.
func findParams(
	ctx context.Context, options *Options,
	kind *admissionregistrationv1.ParamKind, ref *admissionregistrationv1.ParamRef, namespace string,
) ([]runtime.Object, error) {
	if kind == nil || ref == nil {
		return []runtime.Object{nil}, nil
	}
	gvk := schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind)
	namespaced, _ := options.Objects.Scope(gvk)
	switch {
	case !namespaced && ref.Namespace != "":
		return nil, errors.New("paramRef.namespace must not be provided for a cluster-scoped `paramKind`")
	case !namespaced:
		namespace = ""
	case ref.Namespace != "":
		namespace = ref.Namespace
	case namespace == "":
		return nil, errors.New(
			"cannot use namespaced paramRef in policy binding that matches cluster-scoped resources",
		)
	}
	found, err := lookUp(ctx, options, gvk, namespace, ref)
	if err != nil {
		return nil, err
	}
	action := ref.ParameterNotFoundAction
	if len(found) == 0 && action != nil && *action == admissionregistrationv1.DenyAction {
		return nil, errors.New("no params found for policy binding with `Deny` parameterNotFoundAction")
	}
	for i := range found {
		found[i] = withKind(found[i], gvk)
	}
	return found, nil
}

func lookUp(
	ctx context.Context, options *Options,
	kind schema.GroupVersionKind, namespace string, ref *admissionregistrationv1.ParamRef,
) ([]runtime.Object, error) {
	if ref.Name != "" {
		param, err := options.Objects.Object(ctx, kind, namespace, ref.Name)
		switch {
		case apierrors.IsNotFound(err):
			return nil, nil
		case err != nil:
			return nil, err
		}
		return []runtime.Object{param}, nil
	}
	if ref.Selector == nil {
		return nil, errors.New("one of name or selector must be provided")
	}
	selector, err := metav1.LabelSelectorAsSelector(ref.Selector)
	if err != nil {
		return nil, err
	}
	return options.Objects.ListObjects(ctx, kind, namespace, selector)
}

// withKind sets apiVersion and kind, which expressions can read but Go values often lack.
func withKind(param runtime.Object, kind schema.GroupVersionKind) runtime.Object {
	if !param.GetObjectKind().GroupVersionKind().Empty() {
		return param
	}
	param = param.DeepCopyObject()
	param.GetObjectKind().SetGroupVersionKind(kind)
	return param
}

// withoutBuiltInKind removes apiVersion and kind from a param of a built-in kind. The informers of
// kube-apiserver drop these fields, and only its validating policies restore them.
func withoutBuiltInKind(param runtime.Object) runtime.Object {
	if _, isCustom := param.(runtime.Unstructured); isCustom || param == nil {
		return param
	}
	param = param.DeepCopyObject()
	param.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
	return param
}
