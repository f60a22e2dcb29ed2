package upstream

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// script says how a test webhook answers. The path of the webhook's URL contains it.
type script struct {
	// Fault replaces the response with one that is not a valid review.
	Fault string `json:",omitempty"`
	// OnlyWith is a label. The webhook allows objects without it.
	OnlyWith string `json:",omitempty"`

	Deny        *metav1.Status    `json:",omitempty"`
	Patch       json.RawMessage   `json:",omitempty"`
	NoPatchType bool              `json:",omitempty"`
	Warnings    []string          `json:",omitempty"`
	Annotations map[string]string `json:",omitempty"`
}

// faults are the possible values of script.Fault.
var faults = []string{"status 500", "close", "not JSON", "no response", "other uid", "other version", "empty"}

// encode returns the script as a part of a path.
func (s script) encode() string {
	encoded, err := json.Marshal(s)
	if err != nil {
		panic(err)
	}
	return base64.RawURLEncoding.EncodeToString(encoded)
}

func scriptOf(urlPath string) script {
	var s script
	decoded, err := base64.RawURLEncoding.DecodeString(path.Base(urlPath))
	if err == nil {
		err = json.Unmarshal(decoded, &s)
	}
	if err != nil {
		panic(err)
	}
	return s
}

// webhookServer serves all webhooks, and records the reviews.
type webhookServer struct {
	*httptest.Server

	mu      sync.Mutex
	reviews []string
}

func newWebhookServer(t testing.TB) *webhookServer {
	s := &webhookServer{}
	s.Server = httptest.NewUnstartedServer(s)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// drain returns the reviews since the last call. Validating webhooks are called at the same time, so their
// reviews are sorted.
func (s *webhookServer) drain() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	reviews := s.reviews
	s.reviews = nil
	first := slices.IndexFunc(reviews, func(r string) bool { return strings.HasPrefix(r, "v") })
	if first >= 0 {
		slices.Sort(reviews[first:])
	}
	return reviews
}

func (s *webhookServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	review := &admissionv1.AdmissionReview{}
	if err == nil {
		err = json.Unmarshal(body, review)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	uid := review.Request.UID
	review.Request.UID = ""
	encoded, _ := json.Marshal(review)
	s.mu.Lock()
	s.reviews = append(s.reviews, r.URL.Path[1:]+"?"+r.URL.RawQuery+" "+string(encoded))
	s.mu.Unlock()

	var object metav1.PartialObjectMetadata
	_ = json.Unmarshal(review.Request.Object.Raw, &object)
	response := &admissionv1.AdmissionReview{TypeMeta: review.TypeMeta,
		Response: &admissionv1.AdmissionResponse{UID: uid, Allowed: true}}
	script := scriptOf(r.URL.Path)
	if _, found := object.Labels[script.OnlyWith]; script.OnlyWith == "" || found {
		response.Response.Warnings, response.Response.AuditAnnotations = script.Warnings, script.Annotations
		if script.Deny != nil {
			response.Response.Allowed, response.Response.Result = false, script.Deny
		}
		if script.Patch != nil {
			response.Response.Patch = script.Patch
			if !script.NoPatchType {
				response.Response.PatchType = new(admissionv1.PatchTypeJSONPatch)
			}
		}
		switch script.Fault {
		case "status 500":
			http.Error(w, "broken", http.StatusInternalServerError)
			return
		case "close":
			panic(http.ErrAbortHandler)
		case "not JSON":
			_, _ = io.WriteString(w, "{")
			return
		case "empty":
			return
		case "no response":
			response.Response = nil
		case "other uid":
			response.Response.UID = "other"
		case "other version":
			response.APIVersion = "admission.k8s.io/v1beta1"
		}
	}
	_ = json.NewEncoder(w).Encode(response)
}
