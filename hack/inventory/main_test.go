package main

import (
	"strings"
	"testing"
)

func TestDocumentation(t *testing.T) {
	got := strings.Join(documentation(), "\n")
	for _, want := range []string{
		"documentation admissionregistration/v1 MutatingWebhook.timeoutSeconds: Default to 10",
		"documentation admissionregistration/v1beta1 MutatingWebhook.timeoutSeconds: Default to 30",
		"documentation admission/v1 AdmissionRequest.dryRun: Defaults to false",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no line has %q", want)
		}
	}
}
