package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	ctrl "sigs.k8s.io/controller-runtime"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// operatorWebhook is a format string for a webhook configuration. Its arguments are "Mutating" or
// "Validating", and the path.
const operatorWebhook = `
---
apiVersion: admissionregistration.k8s.io/v1
kind: %sWebhookConfiguration
metadata: {name: operator}
webhooks:
- name: larges.example.com
  clientConfig: {service: {name: operator, namespace: operator, path: /%s}}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [example.com], apiVersions: [v1], resources: [larges]}]
  sideEffects: None
  admissionReviewVersions: [v1]
`

// operatorCheck writes manifests with a CRD of 1,500 fields, and returns the arguments with which
// gatehouse checks the webhook of runOperator.
func operatorCheck(directory string) ([]string, error) {
	file, err := writeOperator(directory, 1500)
	return []string{"webhook", "--manifests", file, "--", os.Args[0], "operator", "${port}", "${certDir}"}, err
}

// writeOperator writes the manifests of runOperator, with a CRD of some fields.
func writeOperator(directory string, fields int) (file string, _ error) {
	manifests, err := json.Marshal(crd("large", fields))
	manifests = fmt.Appendf([]byte("---\n"+string(manifests)), operatorWebhook, "Mutating", "mutate")
	manifests = fmt.Appendf(manifests, operatorWebhook, "Validating", "validate")
	file = filepath.Join(directory, "manifests.yaml")
	return file, errors.Join(err, os.WriteFile(file, manifests, 0o600))
}

// runOperator runs a manager of controller-runtime with a mutating webhook, and the validating one
// that newWebhook returns.
func runOperator(port, certDir string, newWebhook func(ctrl.Manager) (admission.HandlerFunc, error)) error {
	ctrl.SetLogger(logr.Discard())
	number, err := strconv.Atoi(port)
	if err != nil {
		return err
	}
	manager, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		Metrics:       metricsserver.Options{BindAddress: "0"},
		WebhookServer: ctrlwebhook.NewServer(ctrlwebhook.Options{Host: "127.0.0.1", Port: number, CertDir: certDir}),
	})
	if err != nil {
		return err
	}
	handler, err := newWebhook(manager)
	if err != nil {
		return err
	}
	manager.GetWebhookServer().Register("/mutate", &admission.Webhook{Handler: admission.HandlerFunc(setDefault)})
	manager.GetWebhookServer().Register("/validate", &admission.Webhook{Handler: handler})
	return manager.Start(ctrl.SetupSignalHandler())
}

func onlyWebhook(ctrl.Manager) (admission.HandlerFunc, error) { return validate, nil }

func validate(_ context.Context, request admission.Request) admission.Response {
	var object struct{ Spec struct{ P0 string } }
	err := json.Unmarshal(request.Object.Raw, &object)
	return admission.ValidationResponse(err == nil && object.Spec.P0 != "", "spec.p0 must not be empty")
}

func setDefault(_ context.Context, request admission.Request) admission.Response {
	var object unstructured.Unstructured
	if err := object.UnmarshalJSON(request.Object.Raw); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	if _, isSet, _ := unstructured.NestedString(object.Object, "spec", "p0"); isSet {
		return admission.Allowed("")
	}
	_ = unstructured.SetNestedField(object.Object, "default", "spec", "p0") // the schema makes spec an object
	changed, _ := object.MarshalJSON()                                      // no error for decoded JSON
	return admission.PatchResponseFromRaw(request.Object.Raw, changed)
}
