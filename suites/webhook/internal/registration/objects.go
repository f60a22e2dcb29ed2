package registration

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
)

// checkObjects tracks Gatehouse's own webhook configurations and Service, through which the API
// server reaches the forwarder. They must stay as Gatehouse wrote them, or a program could choose
// which requests it gets. They are identified by their URL paths, not by a name prefix, which a
// user's configuration could have too. checkObjects is safe for concurrent use.
type checkObjects struct {
	api *apiclient.Client

	mu     sync.Mutex
	byPath map[string]Object // as they were stored; nil while one does not exist
	// changed is the path of an object that a policy or the program has changed, or has tried to change, or "".
	changed string
	// ofCases has the kinds and the names of the configurations that cases have created.
	ofCases [][2]any
}

func (c *checkObjects) locked(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

// create creates one of Gatehouse's own objects, and remembers its stored form for verify.
func (c *checkObjects) create(ctx context.Context, object Object) error {
	path := c.api.PathOf(object)
	c.locked(func() { c.byPath[path] = nil })
	created := c.api.Create(ctx, object)
	c.locked(func() {
		if created.Err() != nil {
			delete(c.byPath, path)
			return
		}
		c.byPath[path] = created.Fields()
		sent, isConfiguration := object["webhooks"].([]entry)
		if isConfiguration && !isStoredAs(created.Fields(), sent) {
			c.changed = path
		}
	})
	return created.Err()
}

// isStoredAs reports whether a configuration has these webhooks, with the defaults of API servers.
func isStoredAs(configuration Object, sent []entry) bool {
	stored, _ := webhooksIn(configuration, "") // none after an error
	return slices.EqualFunc(stored, sent, func(h *installation.Webhook, e entry) bool {
		e = withDefaults(e)
		if !h.Mutating {
			e.ReinvocationPolicy = nil
		}
		return equality.Semantic.DeepEqual(h.MutatingWebhook, e)
	})
}

// withDefaults returns a copy of a mutating webhook with the defaults of API servers.
func withDefaults(e entry) entry {
	e = *e.DeepCopy()
	e.FailurePolicy = cmp.Or(e.FailurePolicy, new(admissionregistrationv1.Fail))
	e.MatchPolicy = cmp.Or(e.MatchPolicy, new(admissionregistrationv1.Equivalent))
	e.TimeoutSeconds = cmp.Or(e.TimeoutSeconds, new(int32(10)))
	e.NamespaceSelector = cmp.Or(e.NamespaceSelector, &metav1.LabelSelector{})
	e.ObjectSelector = cmp.Or(e.ObjectSelector, &metav1.LabelSelector{})
	e.ReinvocationPolicy = cmp.Or(e.ReinvocationPolicy, new(admissionregistrationv1.NeverReinvocationPolicy))
	for i := range e.Rules {
		e.Rules[i].Scope = cmp.Or(e.Rules[i].Scope, new(admissionregistrationv1.AllScopes))
	}
	if service := e.ClientConfig.Service; service != nil {
		service.Port = cmp.Or(service.Port, new(int32(443)))
	}
	return e
}

// delete deletes one of Gatehouse's own objects.
func (c *checkObjects) delete(ctx context.Context, object Object) {
	c.api.Do(ctx, http.MethodDelete, c.api.PathOf(object), nil) // if this fails, the next create fails too
	c.locked(func() { c.byPath[c.api.PathOf(object)] = nil })   // events for it may still come
}

// has reports whether a URL path belongs to one of Gatehouse's own objects.
func (c *checkObjects) has(path string) (isOwn bool) {
	c.locked(func() { _, isOwn = c.byPath[path] })
	return isOwn
}

// addOfCase records that a case created a configuration, so that isOfProgram is false for it.
func (c *checkObjects) addOfCase(object Object) {
	c.locked(func() { c.ofCases = append(c.ofCases, [2]any{object["kind"], edit.NameOf(object)}) })
}

// isOfProgram reports whether a stored webhook configuration belongs to the program: it is not one
// of Gatehouse's own, not created by a case, and not a probe of package target.
func (c *checkObjects) isOfProgram(configuration Object) bool {
	isProbe := edit.Get(configuration, "metadata", "labels", cluster.RunLabel) != nil &&
		strings.HasPrefix(edit.NameOf(configuration), probePrefix)
	kind, _ := configuration["kind"].(string)
	path := "/apis/" + admissionregistrationv1.SchemeGroupVersion.String() + "/" + strings.ToLower(kind) + "s/" +
		edit.NameOf(configuration)
	c.mu.Lock()
	defer c.mu.Unlock()
	_, isOwn := c.byPath[path]
	return !isOwn && !isProbe && !slices.Contains(c.ofCases, [2]any{kind, edit.NameOf(configuration)})
}

// inspect is called when the program tries to write one of Gatehouse's own objects. The write has
// no effect, but makes verify fail, unless it only changes the metadata or a caBundle, as CA
// injectors do for all configurations.
func (c *checkObjects) inspect(path string, written Object) {
	c.locked(func() {
		for _, change := range edit.Diff(nil, c.byPath[path], written) {
			isHarmless := change.Path[0] == "metadata" || change.Path[len(change.Path)-1] == "caBundle"
			if !isHarmless && c.byPath[path] != nil {
				c.changed = path
			}
		}
	})
}

// verify returns an error if anything changed one of Gatehouse's own objects, even if the change
// was reverted.
func (c *checkObjects) verify(ctx context.Context) error {
	var stored map[string]Object
	var changed string
	c.locked(func() { stored, changed = maps.Clone(c.byPath), c.changed })
	maps.DeleteFunc(stored, func(_ string, object Object) bool { return object == nil })
	for _, path := range slices.Sorted(maps.Keys(stored)) {
		response := c.api.Do(ctx, http.MethodGet, path, nil)
		if response.Code == 0 {
			return response.Err()
		}
		if response.Field("metadata", "resourceVersion") != edit.Get(stored[path], "metadata", "resourceVersion") {
			changed = path
		}
	}
	if changed == "" {
		return nil
	}
	return fmt.Errorf("the program or a policy in the manifests changed %s, which Gatehouse created to call the "+
		"webhook, so the results are unreliable: make the program or policy change only its own objects", changed)
}
