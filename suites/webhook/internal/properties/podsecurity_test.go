package properties_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func podSecurityBugs() []Bug {
	return []Bug{
		{Rule: "valid-result.pod-security", Name: "drops the capability all instead of ALL",
			Key: "mutate.example.com capabilities_restricted", Want: `"logs" must set securityContext.capabilities.drop`,
			Rules: Pods, Admitted: Pod,
			Mutate: func(r *Review) {
				name := "all"
				if r.IsFixed {
					name = "ALL"
				}
				inject(r, dropping(name))
			}},
	}
}

// dropping returns a security context that meets the level restricted in a hardened pod, if the
// capability is ALL.
func dropping(capability string) object {
	return object{"allowPrivilegeEscalation": false, "capabilities": object{"drop": []any{capability}}}
}

// inject adds a sidecar with a security context to a pod or a Deployment.
func inject(r *Review, context any) {
	path := []string{"spec", "containers"}
	if r.Kind.Kind == "Deployment" {
		path = slices.Insert(path, 0, "spec", "template")
	}
	if containers := itemsOf(r.Get(path...)); !edit.HasItemLike(containers, sidecar()) {
		r.Set(append(containers, edit.With(sidecar(), context, "securityContext")), path...)
	}
}

func TestPodSecurity(t *testing.T) {
	t.Parallel()
	const (
		privileged = `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {hostNetwork: true, hostPID: true,
  securityContext: {runAsUser: 0, sysctls: [{name: kernel.msgmax, value: "1"}]},
  volumes: [{name: a, hostPath: {path: /}}, {name: b, nfs: {server: a, path: /}}],
  initContainers: [{name: first, image: a, securityContext: {privileged: true}}],
  containers: [{name: web, image: a, ports: [{containerPort: 80, hostPort: 80}]}]}}`
		deployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b}}, spec: {containers: [{name: web, image: web}]}}}}`
	)
	restricted := func(dropped string) string {
		return podWith("securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}, " +
			"allowPrivilegeEscalation: false, capabilities: {drop: [" + dropped + "]}}")
	}
	with := func(context any) func(*Review) { return func(r *Review) { inject(r, context) } }
	netAdmin := edit.With(dropping("ALL"), []any{"NET_ADMIN"}, "capabilities", "add")
	withUser := With(Pod, "{spec: {securityContext: {runAsUser: 7}}}")
	for name, test := range map[string]struct {
		sample string
		mutate func(*Review)
		want   []string
	}{
		"no settings":      {Pod, with(object{}), []string{"allowPrivilegeEscalation", "capabilities_restricted"}},
		"both levels":      {Pod, with(netAdmin), []string{"capabilities_baseline", "capabilities_restricted"}},
		"a privileged pod": {privileged, with(dropping("all")), []string{"capabilities_restricted"}},
		"nothing inherited": {
			restricted("ALL"), with(dropping("ALL")), []string{"runAsNonRoot", "seccompProfile_restricted"},
		},
		"nothing inherited after hardening": {
			restricted(""), with(dropping("ALL")), []string{"runAsNonRoot", "seccompProfile_restricted"},
		},
		"a template": {deployment, with(dropping("all")), []string{"capabilities_restricted"}},
		"copied settings": {privileged, func(r *Review) {
			inject(r, r.Get("spec", "initContainers", edit.Index(0), "securityContext"))
		}, nil},
		"the user of the pod": {withUser, func(r *Review) {
			r.DenyIf(r.Get("spec", "securityContext", "runAsUser") == nil, "no user")
			inject(r, dropping("ALL"))
		}, nil},
		"a denial": {Pod, func(r *Review) {
			r.DenyIf(r.Get("spec", "securityContext", "runAsNonRoot") == true, "the agent needs root")
			inject(r, object{})
		}, []string{"not-restricted"}},
	} {
		f := Bug{
			Rule: "valid-result.pod-security", Rules: Pods, Admitted: test.sample, Mutate: test.mutate, Bare: onlyPods,
		}
		if test.sample == deployment {
			f.Rules = Rule("CREATE", "apps/v1", "deployments")
		}
		summary := f.Run(t, Options{})
		var got []string
		for _, finding := range summary.Findings {
			got = append(got, finding.KeyPart)
		}
		slices.Sort(got)
		if diff := cmp.Diff(test.want, got); diff != "" || !summary.IsChecked() {
			t.Errorf("%s: checked: %t; findings (-want +got):\n%s%s", name, summary.IsChecked(), diff,
				Describe(summary.Findings))
		}
	}
}

// TestEachWebhookIsBlamedForItsContainer registers Validate as a second mutating webhook.
func TestEachWebhookIsBlamedForItsContainer(t *testing.T) {
	t.Parallel()
	f := Bug{
		Rule: "valid-result.pod-security", Admitted: Pod,
		Rules: Pods, IsValidateMutating: true,
		Mutate: func(r *Review) { inject(r, dropping("all")) },
		Validate: func(r *Review) {
			r.Set([]any{object{"name": "first", "image": "a", "securityContext": dropping("all")}}, "spec", "initContainers")
		},
	}
	if found := f.Run(t, Options{}).Findings; len(found) != 2 || found[0].Webhook == found[1].Webhook {
		t.Errorf("got\n%swant a finding for each webhook", Describe(found))
	}
}
