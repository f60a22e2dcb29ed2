package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// runOwnSuite runs a user's Ginkgo suite, which has one spec of its own. The variable SPECS names the others.
func runOwnSuite(t *testing.T) {
	focus, files := os.Getenv("OWN_FOCUS"), output.Files{Dir: os.Getenv("OWN_REPORTS")}
	switch os.Getenv("SPECS") {
	case "admission":
		admission.Specs(admission.Options{
			Builtin:   writeFixtures(t, `- {name: right, set: {want: "y"}}`+"\n- {name: wrong, set: {want: z}}\n"),
			Selection: reports.Selection{Focus: cmp.Or(focus, "right")}, Reports: files,
		})
	case "policy":
		policy.Specs(policy.Options{
			Paths: []string{"../../suites/policy/examples/first-test"}, Focus: focus, Reports: files,
		})
	case "webhook": // it has no case, which is a gap
		webhook.Specs(webhook.Options{
			Manifests: []string{"../../suites/webhook/example/manifests.yaml"}, Inputs: 1, Focus: focus, Reports: files,
			Handler: func(context.Context, *rest.Config) (http.Handler, error) {
				return http.HandlerFunc(allowReview), nil
			},
		})
	}
	ginkgo.It("of the user", func() {})
	ginkgo.AfterEach(func() { fmt.Println("AfterEach sees a failure:", ginkgo.CurrentSpecReport().Failed()) })
	ginkgo.RunSpecs(t, "own")
}

func allowReview(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if json.NewDecoder(r.Body).Decode(&review) != nil || review.Request == nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review)
}

// TestOwnSuite starts a process for each suite, because Ginkgo runs only one in each.
func TestOwnSuite(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	if os.Getenv("SPECS") != "" {
		runOwnSuite(t)
		return
	}
	t.Parallel()
	type run struct {
		specs, focus, filter, want string
		passes                     bool
	}
	runs := []run{
		{specs: "admission", want: "passed: checked", passes: true},
		{specs: "policy", want: "passed: checked", passes: true},
		{specs: "webhook", want: "partial: "},
		{specs: "admission", focus: "wrong", want: "AfterEach sees a failure: true"},
	}
	for _, specs := range []string{"admission", "policy", "webhook"} {
		runs = append(runs,
			run{specs: specs, focus: "(", want: "missing closing"},
			run{specs: specs, focus: "^nothing$", want: "1 Failed"},
			run{specs: specs, filter: "^nothing$", want: "nothing was checked"},
			run{specs: specs, filter: "^own of the user$", want: "1 Passed", passes: true})
	}
	for _, test := range runs {
		out := t.TempDir()
		command := exec.Command(os.Args[0], "-test.run=^TestOwnSuite$", "-ginkgo.no-color", "-ginkgo.focus="+test.filter)
		command.Env = append(os.Environ(), "SPECS="+test.specs, "OWN_FOCUS="+test.focus, "OWN_REPORTS="+out)
		printed, err := command.CombinedOutput()
		if (err == nil) != test.passes || !strings.Contains(string(printed), test.want) {
			t.Errorf("%+v: got the error %v and:\n%s", test, err, printed)
		}
		_, err = os.Stat(filepath.Join(out, "junit.xml"))
		if hasVerdict := err == nil; test.passes && hasVerdict != (test.filter == "") {
			t.Errorf("%+v: junit.xml exists: %t", test, hasVerdict)
		}
	}
}
