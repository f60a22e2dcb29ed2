package match

import (
	"context"
	"iter"
	"runtime"
	"slices"
	"testing"
	"weak"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
)

// oneNamespace returns the same pointer until the namespace changes, as the store does.
type oneNamespace struct{ stored *corev1.Namespace }

func (n *oneNamespace) Namespace(context.Context, string) (*corev1.Namespace, error) {
	return n.stored, nil
}

// labeled returns a namespace with the label env.
func labeled(env string) *oneNamespace {
	return &oneNamespace{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"env": env}}}}
}

// selecting returns criteria for a resource of the group apps in namespaces with the label env.
func selecting(env, version, resource string) *Criteria {
	return ForWebhook(rules(newRule("CREATE", "apps", version, resource)), new(admissionregistrationv1.Equivalent),
		matchLabels("env", env), &metav1.LabelSelector{})
}

func indexOf(criteria ...*Criteria) *Index[*Criteria] {
	return NewIndex(criteria, (*Criteria).CanMatch)
}

func positionsOf(candidates iter.Seq2[int, *Criteria]) (positions []int) {
	for i := range candidates {
		positions = append(positions, i)
	}
	return positions
}

// TestIndex uses one index for all rows, so a row fails if it gets the result of an earlier one.
func TestIndex(t *testing.T) {
	index := indexOf(selecting("prod", "v1", "deployments"), selecting("test", "v1", "deployments"),
		selecting("prod", "v1", "daemonsets"), selecting("prod", "v1beta1", "deployments"))
	ctx, prod := t.Context(), labeled("prod")
	withLog, _ := record.WithLog(ctx)
	for _, tt := range []struct {
		name       string
		ctx        context.Context
		resource   string
		interfaces admission.ObjectInterfaces
		namespace  *oneNamespace
		want       []int
	}{
		{"one version", ctx, "apps/v1/deployments", &admission.RuntimeObjectInterfaces{}, prod, []int{0}},
		{"more versions", ctx, "apps/v1/deployments", served(), prod, []int{0, 3}},
		{"other labels", ctx, "apps/v1/deployments", served(), labeled("test"), []int{1}},
		{"other resource", ctx, "apps/v1/daemonsets", served(), prod, []int{2}},
		{"with a record", withLog, "apps/v1/deployments", served(), prod, []int{0, 1, 2, 3}},
	} {
		a := testRequest{resource: tt.resource, namespace: "a"}.attributes()
		if got := positionsOf(index.Candidates(tt.ctx, a, tt.interfaces, tt.namespace)); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestIndexWhileNamespaceChanges(t *testing.T) {
	prod, test := selecting("prod", "v1", "deployments"), selecting("test", "v1", "deployments")
	a, namespace := testRequest{resource: "apps/v1/deployments", namespace: "a"}.attributes(), labeled("prod")
	var got []int
	for i := range indexOf(test, prod, prod, test).Candidates(t.Context(), a, served(), namespace) {
		got = append(got, i)
		*namespace = *labeled("test")
	}
	if want := []int{1, 3}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestIndexDoesNotKeepNamespaces(t *testing.T) {
	criteria, namespace := selecting("prod", "v1", "deployments"), labeled("prod")
	index, old := indexOf(criteria, criteria), weak.Make(namespace.stored)
	a := testRequest{resource: "apps/v1/deployments", namespace: "a"}.attributes()
	positionsOf(index.Candidates(t.Context(), a, served(), namespace))
	*namespace = *labeled("test")
	runtime.GC()
	if old.Value() != nil {
		t.Error("an old state of the namespace is still in memory")
	}
	runtime.KeepAlive(index)
}

func TestCanFail(t *testing.T) {
	criteria := selecting("prod", "v1", "deployments")
	index := NewIndex([]*Criteria{criteria, criteria}, (*Criteria).CanFail)
	a := testRequest{resource: "apps/v1/deployments", namespace: "a"}.attributes()
	for _, tt := range []struct {
		name       string
		interfaces admission.ObjectInterfaces
		namespace  *oneNamespace
		want       bool
	}{
		{"one version", &admission.RuntimeObjectInterfaces{}, labeled("prod"), false},
		{"more versions", served(), labeled("prod"), true},
		{"missing namespace", &admission.RuntimeObjectInterfaces{}, &oneNamespace{}, true},
	} {
		if got := positionsOf(index.Candidates(t.Context(), a, tt.interfaces, tt.namespace)) != nil; got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}
