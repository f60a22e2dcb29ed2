// Package checktest is the harness for the tests of the webhook check. It has their fake [Clock], writes
// their manifests, and starts the parts of the check with [Start].
//
// It tests the rules for webhooks as analysistest does for analyzers. A [Bug]
// describes a webhook with one bug, its fixed version, and the edit of a sample that triggers the
// bug. [Run] checks such webhooks behind fakeapi.
//
// A whole run uses generated variations, as a real run does, instead of only that edit. A widget is
// an object of the custom resource Widget, which most of the test webhooks handle.
//
// To send only the input of one Bug, and then check its fixed webhook, run its subtest, as with
// -run TestChecks/omits_a_zero in package properties.
package checktest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// Bug describes a test webhook with one bug. Its functions must behave correctly if
// [Server.IsFixed] is true, so that tests can run both the faulty and the fixed version.
type Bug struct {
	// Rule is the id of the rule that must find the bug, without the prefix "contract.". Name
	// describes the bug.
	Rule, Name string
	// Edit is the change to the last admitted sample that triggers the bug: "spec.size: 0" sets a
	// field to a JSON value, and "-spec.size" removes it. Edit is "" if the unedited sample or the
	// values of Denied trigger the bug.
	Edit string
	// Key is the key of the expected finding, and Want is a substring of its message.
	Key, Want string
	// Level is the expected level of the finding, if the finding overrides the level of its rule.
	Level reports.Level
	// Mutate and Validate answer reviews. A webhook is registered for each that is not nil.
	Mutate, Validate func(*Review)
	// Convert converts a widget, whose apiVersion is already the desired one.
	Convert func(r *Review, widget object) object
	// Finalizer, if not "", is the finalizer that the project's controller adds to each widget.
	Finalizer string
	// Start, if not nil, is called before the server starts. It can set timers.
	Start func(*Server)
	// Serve, if not nil, makes the webhook run as a separate process. It is called in that process
	// before the server starts.
	Serve func(*Server)

	// The following fields say how the manifests differ from the usual ones; see manifests.go. Their
	// strings are YAML.

	// Rules replace the webhook rule Widgets. MutatingRules replace it only for Mutate.
	Rules, MutatingRules string
	// Fields and SideEffects are those of a [Configuration]. Reinvocation replaces the reinvocationPolicy
	// IfNeeded of Mutate, and Path the path of Validate.
	Fields, SideEffects, Reinvocation, Path string
	// IsValidateMutating registers Validate as a second mutating webhook.
	IsValidateMutating bool
	// Schema is a merge patch for the schema of widgets, and Spec for only the properties of their spec.
	Schema, Spec string
	// SchemaOfV2 replaces the schema in version v2. That version is always served if widgets are converted.
	SchemaOfV2         string
	ServesV2, StoresV2 bool
	// Role replaces the ClusterRole cluster-admin of the program. Manifests are further ones.
	Role, Manifests string
	// Fix, if not nil, changes these fields for the fixed webhook.
	Fix func(*Bug)

	// The samples, as YAML. The default of Admitted is a widget.
	Admitted, Denied, Setup string
	// Cases, if not "", lists cases as YAML. They replace the default case, which expects the
	// denial of Denied.
	Cases string
	// Inputs is the number of variations to generate if Options.IsWhole is set. The default is 40.
	Inputs int
	// IsIdleIfFixed means that the fixed webhook allows everything and changes nothing. Run then
	// does not test it with generated variations, because TestProjectWithoutABug in package
	// contract covers all such webhooks.
	IsIdleIfFixed bool
	// HasNoCase means that no case can show the bug, although its rule has cases for other bugs.
	// FailsCaseIfFixed means that the fixed webhook is correct in another way than the case expects.
	HasNoCase, FailsCaseIfFixed bool
	// Bare, if not "", runs the webhook without the other webhooks and the controller of
	// project.go. The value says why that is necessary.
	Bare string
}

type object = check.Object

// Describe returns a line for each finding.
func Describe(findings []check.Finding) (text string) {
	for _, f := range findings {
		text += f.Key + ": " + f.Message + "\n"
	}
	return text
}

// Options says how a Bug is tested. The zero value runs only the check for Bug.Rule, on the faulty
// webhook, with Bug.Edit as the variation.
type Options struct {
	IsFixed bool
	// IsWhole uses generated variations, as a real run does, instead of Bug.Edit.
	IsWhole bool
	// Checks, if not nil, selects the checks.
	Checks func(id string) bool
	// Waits, if not nil, changes the waits of the check.
	Waits func(*project.Waits)

	// afterChecks, if not nil, is called while the webhook still runs.
	afterChecks func(*undertest.Webhook, []check.Summary)
}

// AllChecks is the value of Options.Checks that selects every check.
func AllChecks(string) bool { return true }

// Run runs the check for the bug's rule and returns its summary.
func (f Bug) Run(t *testing.T, o Options) check.Summary {
	t.Helper()
	return f.RunChecks(t, o)[0]
}

// samples returns all samples for the bug, and the sample to which Edit applies.
func (f Bug) samples(t testing.TB) (all []*check.Sample, edited *check.Sample) {
	objects := slices.Concat(parse(t, f.Setup), parse(t, cmp.Or(f.Admitted, Widget)))
	last := objects[len(objects)-1]
	if f.Bare == "" {
		objects = inProject(t, objects)
	}
	for _, o := range objects {
		all = append(all, &check.Sample{Object: o.Object, Source: check.Admitted})
		if o.ID() == last.ID() {
			edited = all[len(all)-1]
		}
	}
	return all, edited
}

// inputs returns the variations that trigger the bug: the sample with the values of Denied, and the
// sample with Edit.
func (f Bug) inputs(t testing.TB, sample *check.Sample) (inputs []check.Input) {
	for _, denied := range parse(t, f.Denied) {
		for _, edits := range generate.ValuesOf(sample.Object, denied.Object) {
			inputs = append(inputs, check.Input{Sample: sample, Edits: edits, IsFromDenied: true})
		}
	}
	if f.Edit != "" {
		inputs = append(inputs, check.Input{Sample: sample, Edits: edit.Edits{f.edit(t, sample.Object)}})
	}
	return inputs
}

// edit returns the parsed Edit.
func (f Bug) edit(t testing.TB, sample object) edit.Edit {
	if field, isRemoval := strings.CutPrefix(f.Edit, "-"); isRemoval {
		return edit.Edit{Op: edit.Remove, Path: edit.ParseField(sample, field)}
	}
	field, text, _ := strings.Cut(f.Edit, ": ")
	e := edit.Edit{Op: edit.Set, Path: edit.ParseField(sample, field)}
	if err := utiljson.Unmarshal([]byte(text), &e.Value); err != nil {
		t.Fatalf("the edit %s: %v", f.Edit, err)
	}
	return e
}

// RunChecks runs checks on a new API server and a new webhook.
func (f Bug) RunChecks(t testing.TB, o Options) []check.Summary {
	t.Helper()
	env := undertest.NewWebhook(project.New())
	env.Config, env.Manifests = &config.File{Manifests: []string{"-"}}, f.manifests(t, o.IsFixed)
	var options check.Options
	for _, c := range contract.Checks(env) {
		if (o.Checks == nil && c.ID == "contract."+f.Rule) || (o.Checks != nil && o.Checks(c.ID)) {
			options.Checks = append(options.Checks, c)
		}
	}
	var edited *check.Sample
	env.Written, edited = f.samples(t)
	if o.IsWhole {
		options.Inputs = cmp.Or(f.Inputs, 40)
	} else {
		options.ExtraInputs = f.inputs(t, edited)
	}
	if f.Denied != "" || f.Cases != "" {
		env.Tables = Tables(t, cmp.Or(f.Cases, "{name: denied, expect: denied, create: "+f.Denied+"}"))
	}
	defer f.start(t, env, o)()
	summaries, _, err := env.Check(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	for i, summary := range summaries {
		summaries[i].Findings = slices.DeleteFunc(summary.Findings, func(found check.Finding) bool {
			// Ignore the note that defaultWidget replaces an empty tier, which is unrelated to the
			// bug.
			return found.Key == "default.example.com Widget spec.tier"
		})
	}
	if o.afterChecks != nil {
		o.afterChecks(env, summaries)
	}
	return summaries
}

// start starts the API server and the webhook, with a fake time; see clock.go.
func (f Bug) start(t testing.TB, env *undertest.Webhook, o Options) (stop func()) {
	t.Helper()
	var controllers sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	stop = func() {
		_ = env.Close() // many tests break the webhook
		cancel()
		controllers.Wait()
	}
	timers := newTimers()
	var program timedProgram
	if f.Serve == nil {
		server := &Server{Timers: timers, IsFixed: o.IsFixed}
		program = server
		env.Handler = func(_ context.Context, config *rest.Config) (http.Handler, error) {
			server.Proxy = env.Program.Proxy()
			f.connect(ctx, server, config, &controllers)
			return f.handler(server), nil
		}
	} else {
		h := env.Manifests.AllWebhooks()[0]
		program = &remoteServer{clock: timers.clock, client: func() *deploy.Client { return env.Forwarder.Client(h) }}
		env.Config.Run = &config.Run{
			Command: []string{os.Args[0]}, Dir: t.TempDir(),
			Ready: config.Ready{Path: "/ready", Timeout: config.Duration(hangLimit.String())},
			Env: map[string]string{
				"GATEHOUSE_BUG": f.Name, "FIXED": fmt.Sprint(o.IsFixed), "PORT": "${port}", "CERTS": "${certDir}",
			},
		}
	}
	env.Waits.Shutdown, env.Waits.Response = hangLimit, hangLimit // a signal knows no fake time
	if o.Waits != nil {
		o.Waits(&env.Waits)
	}
	// The forwarder keeps this first clock. It also waits during the controller's requests, so it
	// cannot wait for the controller.
	env.Waits.Clock = &Clock{timers.clock, program.Sleep}
	options := target.Options{Name: target.FakeAPI, NoHistory: true, Needs: sets.New(format.NeedRawStore)}
	if err := env.Start(ctx, options); err != nil {
		stop()
		t.Fatal(err)
	}
	env.Waits.Clock = &Clock{timers.clock, func(d time.Duration) {
		awaitWatches(ctx, env, program)
		program.Sleep(d)
	}}
	return stop
}

func (f Bug) manifests(t testing.TB, isFixed bool) *installation.Installation {
	if isFixed && f.Fix != nil {
		f.Fix(&f)
	}
	set, err := installation.New(parse(t, f.manifestText()))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func parse(t testing.TB, text string) []manifest.Object {
	objects, err := manifest.Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return objects
}
