package match

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
)

// selector is a compiled label selector, or the error from compiling it.
type selector struct {
	// text is the name of the field followed by the selector, such as objectSelector app=web.
	text     string
	selector labels.Selector
	err      error
	// latest caches the last result of selectsNamespace, because consecutive requests are often for
	// the same namespace.
	latest atomic.Pointer[selection]
}

// selection is the result of a selector for one state of a stored namespace.
type selection struct {
	namespace *corev1.Namespace
	selected  bool
	reason    string
}

func compileSelector(field string, source *metav1.LabelSelector) selector {
	compiled, err := metav1.LabelSelectorAsSelector(source)
	if err != nil {
		return selector{err: err}
	}
	text := compiled.String()
	if text == "" {
		text = "(selects nothing)"
	}
	return selector{text: field + " " + text, selector: compiled}
}

// selectsNamespace reports whether the selector matches the namespace of the request. If it does
// not, it also returns the reason.
func (s *selector) selectsNamespace(
	ctx context.Context, a admission.Attributes, namespaces lookup.Namespaces,
) (bool, string, error) {
	if a.GetNamespace() == "" && a.GetResource().Resource != "namespaces" {
		// Cluster-scoped objects have no namespace to select by.
		return true, "", nil
	}
	if s.err != nil {
		return false, "", apierrors.NewInternalError(s.err)
	}
	if s.selector.Empty() {
		return true, "", nil
	}
	// If the request creates or updates a Namespace, the labels of the submitted object count. In all
	// other cases, including updates of a Namespace's status, the stored labels count.
	if a.GetResource().Resource == "namespaces" && a.GetSubresource() == "" &&
		(a.GetOperation() == admission.Create || a.GetOperation() == admission.Update) {
		accessor, err := meta.Accessor(a.GetObject())
		if err != nil {
			return false, "", apierrors.NewInternalError(err)
		}
		selected, reason := s.selectsLabels(a.GetNamespace(), accessor.GetLabels())
		return selected, reason, nil
	}
	namespace, err := namespaces.Namespace(ctx, a.GetNamespace())
	if err != nil {
		if status := apierrors.APIStatus(nil); apierrors.IsNotFound(err) && errors.As(err, &status) {
			return false, "", &apierrors.StatusError{ErrStatus: status.Status()}
		}
		return false, "", apierrors.NewInternalError(err)
	}
	latest := s.latest.Load()
	if latest == nil || latest.namespace != namespace {
		latest = &selection{namespace: namespace}
		latest.selected, latest.reason = s.selectsLabels(namespace.Name, namespace.Labels)
		s.latest.Store(latest)
	}
	return latest.selected, latest.reason, nil
}

// selectsLabels reports whether the selector matches a namespace with the labels.
func (s *selector) selectsLabels(namespace string, set labels.Set) (selected bool, reason string) {
	if s.selector.Matches(set) {
		return true, ""
	}
	return false, s.text + " does not select namespace " + namespace + ", " + s.describeLabels(set)
}

// selectsObject reports whether the selector matches the new or the old object. If it matches
// neither, it also returns the reason.
func (s *selector) selectsObject(a admission.Attributes) (bool, string, error) {
	if s.err != nil {
		return false, "", apierrors.NewInternalError(s.err)
	}
	if s.selector.Empty() || s.selectsLabelsOf(a.GetObject()) || s.selectsLabelsOf(a.GetOldObject()) {
		return true, "", nil
	}
	return false, s.mismatch(a.GetObject(), a.GetOldObject()), nil
}

// selectsLabelsOf reports whether the selector matches the object. It returns false for nil and for
// objects without metadata.
func (s *selector) selectsLabelsOf(obj runtime.Object) bool {
	set, ok := labelsOf(obj)
	return ok && s.selector.Matches(set)
}

func labelsOf(obj runtime.Object) (labels.Set, bool) {
	if obj == nil {
		return nil, false
	}
	accessor, err := meta.Accessor(obj)
	if err != nil {
		return nil, false
	}
	return accessor.GetLabels(), true
}

// mismatch explains why the selector matches neither object. Each of them can be nil.
func (s *selector) mismatch(obj, old runtime.Object) string {
	switch {
	case obj != nil && old != nil:
		return s.text + " selects neither the new object, " + s.describeObject(obj) +
			", nor the old object, " + s.describeObject(old)
	case obj != nil:
		return s.text + " does not select the object, " + s.describeObject(obj)
	case old != nil:
		return s.text + " does not select the old object, " + s.describeObject(old)
	default:
		return s.text + " selects nothing, because the request has no object"
	}
}

func (s *selector) describeObject(obj runtime.Object) string {
	set, ok := labelsOf(obj)
	if !ok {
		return "which cannot have labels"
	}
	return s.describeLabels(set)
}

// describeLabels lists labels for the message that explains a mismatch. It omits
// kubernetes.io/metadata.name, which every namespace has, unless the selector uses that label.
func (s *selector) describeLabels(set labels.Set) string {
	requirements, _ := s.selector.Requirements()
	byName := slices.ContainsFunc(requirements, func(r labels.Requirement) bool {
		return r.Key() == corev1.LabelMetadataName
	})
	shown := maps.Clone(set)
	if !byName {
		delete(shown, corev1.LabelMetadataName)
	}
	if len(shown) == 0 {
		return "which has no labels"
	}
	return "whose labels are " + shown.String()
}
