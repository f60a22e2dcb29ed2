package webhook_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This file tests that requests are those of a cluster.

// ownAdministrator gives all permissions to only the service account of the program.
const ownAdministrator = `---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: colors},
  roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: ServiceAccount, name: default, namespace: default}]}`

func TestUserOfRequests(t *testing.T) {
	t.Parallel()
	const limited = "\n- {name: limited, create: blue.yaml, user: {name: bob, allow: []}, expect: {error: {code: 403}}}"
	for setting, want := range map[string]string{
		"":                                     "gatehouse-user [system:authenticated]",
		"user: {name: alice, groups: [sales]}": "alice [sales system:authenticated]",
		"user: {name: bob}":                    "bob [gatehouse:all-permissions system:authenticated]",
	} {
		onlyUser := func(r request) error {
			if got := fmt.Sprint(r.UserInfo.Username, " ", r.UserInfo.Groups); got != want {
				return errors.New(got)
			}
			return nil
		}
		wantPassed(t, project{
			samples: blue, table: "cases:\n- {create: red.yaml, expect: allowed}" + limited, settings: setting,
			review: denyingErrors(onlyUser), inputs: webhook.NoInputs,
		}.options(t))
	}
}

func TestDefaultObjectsOfNamespaces(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	needsDefaults := func(r request) error {
		if r.Name == "kube-root-ca.crt" {
			return nil
		}
		serviceAccount, err := r.client.CoreV1().ServiceAccounts(r.Namespace).Get(r.ctx, "default", metav1.GetOptions{})
		if err == nil && (serviceAccount.Labels != nil) != (r.Name == "own") {
			return fmt.Errorf("the service account has the labels %v", serviceAccount.Labels)
		}
		_, errOfCA := r.client.CoreV1().ConfigMaps(r.Namespace).Get(r.ctx, "kube-root-ca.crt", metav1.GetOptions{})
		return errors.Join(err, errOfCA)
	}
	const own = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, labels: {a: b}%s}}"
	table := "cases:\n"
	for i, in := range []string{"", ", namespace: shop", ", namespace: default"} {
		table += fmt.Sprintf("- {name: create-%d, create: %s}\n", i, configMap("kube-root-ca.crt"+in, ""))
		table += fmt.Sprintf("- {name: own-%d, setup: ["+own+"], create: %s}\n", i, in, configMap("own"+in, ""))
		table += fmt.Sprintf("- {name: plain-%d, create: %s}\n", i, configMap("plain"+in, ""))
	}
	o := project{
		more: ownAdministrator, table: table, review: denyingErrors(needsDefaults), focus: "-[0-9]|samples|harmless",
		inputs: 1,
		samples: documents(fmt.Sprintf(own, ""), configMap("own", ""), configMap("plain, namespace: kube-public", ""),
			configMap("kube-root-ca.crt", "")),
	}.options(t)
	// The case own-2 replaces the webhook's own service account, which the rules cannot do.
	report, want := check(t, o), []string{"gap case-alone test/own-2"}
	if len(keys(report, reports.LevelFailure, reports.LevelWarning)) > 0 || !slices.Equal(gapKeys(report), want) {
		t.Errorf("got the gaps %q, want only %q:\n%s", gapKeys(report), want, text(report))
	}
}

func TestOwnersOfAPodExist(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	var mu sync.Mutex
	chains := sets.New[string]()
	readsOwners := func(r request) error {
		chain, raw := r.Kind.Kind, r.Object.Raw
		for uid := types.UID(""); ; {
			var object metav1.PartialObjectMetadata
			if json.Unmarshal(raw, &object) != nil || (uid != "" && uid != object.UID) {
				return errors.New("unknown owner of " + chain)
			}
			owner := metav1.GetControllerOf(&object)
			if owner == nil {
				break
			}
			chain, uid = chain+" "+owner.Kind, owner.UID
			path := []string{"/apis", owner.APIVersion, "namespaces", r.Namespace, strings.ToLower(owner.Kind) + "s"}
			// After an error, this is a Status, which has another uid.
			raw, _ = r.client.RESTClient().Get().AbsPath(path...).Suffix(owner.Name).DoRaw(r.ctx)
		}
		if chain == "Pod" {
			return errors.New("a pod needs an owner")
		}
		if chain == "Pod Job CronJob" { // it needs another sample
			if _, err := r.client.AppsV1().Deployments(r.Namespace).Get(r.ctx, "a", metav1.GetOptions{}); err != nil {
				return err
			}
		}
		mu.Lock()
		defer mu.Unlock()
		chains.Insert(chain)
		return nil
	}
	const template = "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}], restartPolicy: "
	p := project{webhook: validating("CREATE, UPDATE", "*/v1", "pods, deployments"), more: administrator, samples: `
{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {selector: {matchLabels: {a: b}}, ` + template + `Always}}}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: a}, spec: {schedule: "@daily", jobTemplate: {spec: {` + template + `Never}}}}}}`,
		review: denyingErrors(readsOwners), focus: "samples|harmless|consistent$", inputs: 3,
	}
	wantPassed(t, p.options(t))
	if !chains.HasAll("Deployment", "Pod ReplicaSet Deployment", "Pod Job CronJob") {
		t.Errorf("the webhook has seen the owners %q", sets.List(chains))
	}
}

func TestWrongSamplesDoNotEndTheRun(t *testing.T) {
	t.Parallel()
	needsBase := func(r request) error {
		_, err := r.client.CoreV1().ConfigMaps(r.Namespace).Get(r.ctx, "base", metav1.GetOptions{})
		switch {
		case r.Name == "base":
			return nil
		case r.Name == "needs-secret":
			_, err = r.client.CoreV1().Secrets(r.Namespace).Get(r.ctx, "last", metav1.GetOptions{})
		case r.Name == "crashing" && err != nil:
			panic(err)
		}
		return err
	}
	o := project{more: administrator, settings: "samples: [samples]", review: denyingErrors(needsBase),
		files: map[string]string{
			"samples/1.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: stale}, colour: red}",
			"samples/2.yaml": "{apiVersion: v0, kind: ConfigMap, metadata: {name: unserved}}",
			"samples/3.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {",
			"samples/4.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: IN_VALID}}",
			"samples/5.yaml": configMap("crashing", ""),
			"samples/6.yaml": configMap("early", ""),
			"samples/7.yaml": configMap("base", ""),
			"samples/8.yaml": configMap("needs-secret", "") + "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: last}}",

			"samples/kustomization.yaml": "resources: [absent.yaml]",
		}}.options(t)
	o.Inputs = webhook.NoInputs
	report := check(t, o)
	var got []string
	for _, f := range report.Findings {
		got = append(got, filepath.Base(f.Position.File)+" "+f.Rule)
	}
	slices.Sort(got)
	want := []string{
		". input.unused", // for 4.yaml, which no webhook would get
		"1.yaml input.valid", "2.yaml input.valid", "3.yaml input.valid",
		"5.yaml contract.samples.admitted", "6.yaml webhook.sample-order", "8.yaml webhook.sample-order",
		"colors.yaml contract.answers", // for 5.yaml too
		"kustomization.yaml input.valid",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q:\n%s", got, want, text(report))
	}
	o.Samples = []string{"absent"}
	if _, err := webhook.Check(t.Context(), o); !errors.As(err, new(*reports.InputError)) {
		t.Errorf("got the error %v for a path that does not exist, want wrong input", err)
	}
}

func TestCrashForAnotherObjectOfTheProcess(t *testing.T) {
	t.Parallel()
	writesLog := func(r request) error {
		if r.Name == "log" {
			panic("no data")
		}
		log := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "log"}}
		_, _ = r.client.CoreV1().ConfigMaps(r.Namespace).Create(r.ctx, log, metav1.CreateOptions{})
		return nil
	}
	p := project{more: administrator, samples: blue, review: denyingErrors(writesLog), focus: "contract.own-requests"}
	report := p.check(t)
	if got := fmt.Sprint(keys(report, reports.LevelWarning)); got != "[webhook.calls colors.example.com own-request]" ||
		report.ExitStatus != 0 {
		t.Errorf("want one warning:\n%s", text(report))
	}
}
