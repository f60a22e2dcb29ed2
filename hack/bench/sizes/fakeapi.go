package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
)

const (
	// application has four objects.
	application = `---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: a%[1]d, namespace: n%[1]d}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a%[1]d, namespace: n%[1]d}, data: {a: b}}
---
{apiVersion: v1, kind: Service, metadata: {name: a%[1]d, namespace: n%[1]d}, spec: {ports: [{port: 80}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: a%[1]d, namespace: n%[1]d}, spec: {
  selector: {matchLabels: {app: a}},
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: a, image: a}]}}}}
`
	crdWithObject = `---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: things.g%[1]d.example.com},
  spec: {group: g%[1]d.example.com, scope: Namespaced, names: {kind: Thing, plural: things}, versions: [
    {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}
---
{apiVersion: g%[1]d.example.com/v1, kind: Thing, metadata: {name: a}}
`
)

func startWithObjects(ctx context.Context, directory string, count int) (cost, error) {
	return startWith(ctx, directory, application, count/4)
}

func startWithCRDs(ctx context.Context, directory string, count int) (cost, error) {
	return startWith(ctx, directory, crdWithObject, count)
}

func startWith(ctx context.Context, directory, manifests string, count int) (cost, error) {
	if err := writeRepeated(filepath.Join(directory, "all.yaml"), "", manifests, count); err != nil {
		return cost{}, err
	}
	return costOf(func() error {
		server, err := fakeapi.Start(ctx, fakeapi.Options{Load: []string{directory}})
		if err == nil {
			server.Stop()
		}
		return err
	})
}

// assertDenials does what a suite does that tests a policy on one server.
func assertDenials(ctx context.Context, _ string, count int) (cost, error) {
	server, err := fakeapi.Start(ctx, fakeapi.Options{Load: []string{"fakeapi/testdata/matchers.yaml"}})
	if err != nil {
		return cost{}, err
	}
	defer server.Stop()
	client, err := corev1client.NewForConfig(server.RESTConfig())
	if err != nil {
		return cost{}, err
	}
	return costOf(func() (failure error) {
		g := gomega.NewGomega(func(message string, _ ...int) { failure = errors.New(message) })
		for i := range count {
			object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("c", i)}}
			_, err := client.ConfigMaps("default").Create(ctx, object, metav1.CreateOptions{})
			g.Expect(err).To(matchers.BeDeniedBy("team-label"))
			decisions := server.DecisionsOn("ConfigMap", "default", object.Name)
			g.Expect(decisions).NotTo(matchers.HaveCalledWebhook("check.example.com"))
		}
		return failure
	})
}
