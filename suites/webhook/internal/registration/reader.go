package registration

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// webhookID identifies a webhook on the API server.
type webhookID struct {
	configuration, name string
	isMutating          bool
}

func (a webhookID) compare(b webhookID) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) }

func idOf(h *installation.Webhook) webhookID { return webhookID{h.Configuration, h.Name, h.Mutating} }

// reader reads the program's webhook configurations, and remembers all that it has seen. It is safe
// for concurrent use.
//
// It uses both LIST and WATCH. A list is up to date, but misses a configuration that existed only
// briefly. A watch sees that configuration, but lags behind.
type reader struct {
	api     *apiclient.Client
	objects *checkObjects
	// file is the file name that reports show for a webhook that exists only on the API server.
	file string

	watchers []watch.Interface
	watching sync.WaitGroup

	mu sync.Mutex
	// rules lists, for each webhook, all webhook rules that it had at any time.
	rules map[webhookID][]webhookRule
	// recent are the last steps that stored an object. candidates holds the value of recent at the
	// moment when each webhook or resource first appeared; one of these objects may be the cause.
	recent     []check.Step
	candidates map[Appearance][]check.Step
}

func newReader(api *apiclient.Client, objects *checkObjects, file string) *reader {
	return &reader{
		api: api, objects: objects, file: file,
		rules: map[webhookID][]webhookRule{}, candidates: map[Appearance][]check.Step{},
	}
}

// configuration is a stored webhook configuration of the program.
type configuration struct {
	path     string
	webhooks []*installation.Webhook
}

// configurationKinds returns the kinds of webhook configurations by their resources.
func configurationKinds() map[string]string {
	return map[string]string{
		"mutatingwebhookconfigurations":   "MutatingWebhookConfiguration",
		"validatingwebhookconfigurations": "ValidatingWebhookConfiguration",
	}
}

// list returns the configurations as they are stored now.
func (r *reader) list(ctx context.Context) (all []configuration, _ error) {
	version, kinds := admissionregistrationv1.SchemeGroupVersion.String(), configurationKinds()
	for _, resource := range slices.Sorted(maps.Keys(kinds)) {
		path := "/apis/" + version + "/" + resource
		objects, err := r.api.List(ctx, path)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource, err)
		}
		for _, object := range objects {
			object["apiVersion"], object["kind"] = version, kinds[resource]
			webhooks, err := r.decode(object)
			if err != nil {
				return nil, err
			}
			all = append(all, configuration{path + "/" + url.PathEscape(edit.NameOf(object)), webhooks})
		}
	}
	return all, nil
}

// watch reads each change of a configuration, until stop is called.
func (r *reader) watch(ctx context.Context) error {
	client, err := dynamic.NewForConfig(r.api.RESTConfig())
	if err != nil {
		return err
	}
	for name := range configurationKinds() {
		resource := admissionregistrationv1.SchemeGroupVersion.WithResource(name)
		watcher, err := client.Resource(resource).Watch(ctx, metav1.ListOptions{})
		if err != nil {
			return fmt.Errorf("watch %s: %w", name, err)
		}
		r.watchers = append(r.watchers, watcher)
		r.watching.Go(func() {
			defer utilruntime.HandleCrash()
			for event := range watcher.ResultChan() {
				if event.Type != watch.Error {
					_, _ = r.decode(event.Object.(*unstructured.Unstructured).Object) // list reports errors
				}
			}
		})
	}
	return nil
}

func (r *reader) stop() {
	for _, watcher := range r.watchers {
		watcher.Stop()
	}
	r.watching.Wait()
}

// decode returns the webhooks of a stored configuration, and remembers their webhook rules. It
// returns none unless the configuration belongs to the program.
func (r *reader) decode(object Object) ([]*installation.Webhook, error) {
	if !r.objects.isOfProgram(object) {
		return nil, nil
	}
	webhooks, err := webhooksIn(object, r.file)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range webhooks {
		known := r.rules[idOf(h)]
		r.rules[idOf(h)] = append(known, rulesExcept(h.Rules, known)...)
	}
	for a := range snapshot(webhooks).appearances() {
		if _, isKnown := r.candidates[a]; !isKnown {
			r.candidates[a] = r.recent
		}
	}
	return webhooks, err
}

// addRecent appends a step to r.recent, and drops the oldest step if the list is full.
func (r *reader) addRecent(step check.Step) {
	const maxRecent = 200
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recent = append(r.recent[max(len(r.recent)+1-maxRecent, 0):], step)
}

func (r *reader) candidatesFor(a Appearance) []check.Step {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.candidates[a])
}

// history returns all webhook rules that each of the program's webhooks had so far. It returns nil
// if watch was not called.
func (r *reader) history(ctx context.Context) (map[webhookID][]webhookRule, error) {
	if r.watchers == nil {
		return nil, nil
	}
	_, err := r.list(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	rules := maps.Clone(r.rules)
	// The watch can see a configuration before it is known that a case created it, so filter again.
	maps.DeleteFunc(rules, func(id webhookID, _ []webhookRule) bool {
		return !r.objects.isOfProgram(newConfiguration(id.configuration, id.isMutating))
	})
	return rules, err
}

// webhooksIn returns the webhooks of a stored configuration, with file as their source position.
func webhooksIn(configuration Object, file string) ([]*installation.Webhook, error) {
	o := manifest.Object{Unstructured: &unstructured.Unstructured{Object: configuration}}
	o.File = file
	parsed, err := installation.New([]manifest.Object{o})
	if err != nil {
		return nil, err
	}
	return parsed.Webhooks, nil
}
