package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/extensions/globals"
	"github.com/onsi/ginkgo/v2/formatter"
	appsv1 "k8s.io/api/apps/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

const twoCases = `- {name: good-%[1]d, create: large.yaml, expect: allowed}
- {name: bad-%[1]d, create: too-many.yaml, expect: {denied: size}}
`

// runSpecs runs a Ginkgo suite for the example of a webhook.
func runSpecs(_ context.Context, directory string, cases int) (cost, error) {
	table := filepath.Join(directory, "test.yaml")
	err := os.CopyFS(directory, os.DirFS("suites/webhook/example"))
	if err := errors.Join(err, writeRepeated(table, "cases:\n", twoCases, cases/2)); err != nil {
		return cost{}, err
	}
	globals.Reset() // lets a process run a second suite
	formatter.ColorableStdOut = io.Discard
	return costOf(func() error {
		handler := &admission.Webhook{Handler: admission.HandlerFunc(limitReplicas)}
		webhook.Specs(webhook.Options{ConfigFile: directory, Tests: []string{table}, Handler: serving(handler)})
		if !ginkgo.RunSpecs(noTest{}, "replicas") {
			return errors.New("the suite failed")
		}
		return nil
	})
}

// noTest stands for the Go test of a Ginkgo suite.
type noTest struct{}

func (noTest) Fail() {}

func serving(handler http.Handler) func(context.Context, *rest.Config) (http.Handler, error) {
	return func(context.Context, *rest.Config) (http.Handler, error) { return handler, nil }
}

func limitReplicas(_ context.Context, r admission.Request) admission.Response {
	var d appsv1.Deployment
	if err := json.Unmarshal(r.Object.Raw, &d); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	if d.Spec.Replicas != nil && *d.Spec.Replicas > 10 && d.Labels["size"] != "large" {
		return admission.Denied("more than 10 replicas need the label size: large")
	}
	return admission.Allowed("")
}

// convertedCRD is a format string. Its argument is the fields, which both versions have.
const convertedCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: things.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Thing, plural: things}
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {service: {name: a, namespace: a, path: /convert}}}
  versions:
  - {name: v1, served: true, storage: true, schema: &schema {openAPIV3Schema: {type: object, properties: {
      spec: {type: object, properties: {%s}}}}}}
  - {name: v2, served: true, storage: false, schema: *schema}
`

func checkConversion(ctx context.Context, directory string, fields int) (cost, error) {
	var properties []byte
	for i := range fields {
		properties = fmt.Appendf(properties, "p%d: {type: string}, ", i)
	}
	file := filepath.Join(directory, "crd.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, convertedCRD, properties), 0o600); err != nil {
		return cost{}, err
	}
	return costOf(func() error {
		options := webhook.Options{Manifests: []string{file}, Handler: serving(http.HandlerFunc(convert))}
		report, err := webhook.Check(ctx, options)
		if err == nil && report.ExitStatus != 0 {
			return errors.New(report.Summary)
		}
		return err
	})
}

// convert changes only the apiVersion.
func convert(w http.ResponseWriter, r *http.Request) {
	var review apiextensionsv1.ConversionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil || review.Request == nil {
		http.Error(w, "want a review", http.StatusBadRequest)
		return
	}
	response := &apiextensionsv1.ConversionResponse{UID: review.Request.UID, Result: metav1.Status{Status: "Success"}}
	for _, sent := range review.Request.Objects {
		object := &unstructured.Unstructured{}
		if err := object.UnmarshalJSON(sent.Raw); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		object.SetAPIVersion(review.Request.DesiredAPIVersion)
		response.ConvertedObjects = append(response.ConvertedObjects, runtime.RawExtension{Object: object})
	}
	review.Request, review.Response = nil, response
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review) // the client may be gone
}
