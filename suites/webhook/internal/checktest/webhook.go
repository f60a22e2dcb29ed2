package checktest

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// This file has the server of a test webhook.

// Server is the state of a test webhook.
type Server struct {
	*Timers
	IsFixed bool
	Config  *rest.Config
	Client  *kubernetes.Clientset
	Shared  sync.Map
	// AwaitInformers, if not nil, is called while the check waits and does not hold back watch
	// events. It must return when the webhook's informers are up to date.
	AwaitInformers func(context.Context)
	// Proxy gets the requests of Client. It is nil if the webhook runs as a separate process.
	Proxy *apiproxy.Proxy
	// TLS and Stop are set only if the webhook runs as a separate process; see [Bug.Serve].
	TLS  *tls.Config
	Stop func(*http.Server)

	controller *controller // nil for a bare webhook
	// unflushed counts the log entries that the check may not have received yet.
	unflushed atomic.Int64
}

// connect gives a server its clients, and starts its controllers in a group. They end with ctx.
func (f Bug) connect(ctx context.Context, s *Server, config *rest.Config, group *sync.WaitGroup) {
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	s.Config, s.Client = config, kubernetes.NewForConfigOrDie(config)
	if f.Bare == "" {
		s.controller = newController(config, f.Finalizer)
		group.Go(s.controller.start(ctx))
	}
	if f.Start != nil {
		f.Start(s)
	}
}

func (s *Server) catchUp(ctx context.Context, widgets metav1.PartialObjectMetadataList) {
	if s.controller != nil {
		s.controller.catchUp(ctx, widgets)
	}
	if s.AwaitInformers != nil {
		s.AwaitInformers(ctx)
	}
}

// Review holds a request to a test webhook, and the response that the webhook is building.
type Review struct {
	*Server
	*admissionv1.AdmissionRequest
	HTTP     *http.Request
	Body     []byte
	Object   object // changes to it become the webhook's patch
	Old      object
	Index    int // of the object in a conversion
	Response admissionv1.AdmissionResponse
	// Respond, if not nil, writes the HTTP response in place of the usual AdmissionReview.
	Respond func(http.ResponseWriter)
}

// Get returns a field of the object.
func (r *Review) Get(path ...string) any { return edit.Get(r.Object, path...) }

// Set sets a field of the object, if there is one.
func (r *Review) Set(value any, path ...string) {
	if r.Object != nil {
		r.Object = edit.With(r.Object, value, path...)
	}
}

// IsDeleting reports whether the object waits for its finalizers.
func (r *Review) IsDeleting() bool { return r.Get("metadata", "deletionTimestamp") != nil }

// DenyIf denies the request with the code 403 if a condition holds.
func (r *Review) DenyIf(isDenied bool, message string) {
	if isDenied {
		r.Response.Allowed, r.Response.Result = false, &metav1.Status{Code: http.StatusForbidden, Message: message}
	}
}

// DenyWith denies the request with a code.
func (r *Review) DenyWith(code int32, message string) {
	r.Response.Allowed, r.Response.Result = false, &metav1.Status{Code: code, Message: message}
}

// Log prints a line after a short delay, to imitate an asynchronous logger whose output arrives
// after the response.
func (s *Server) Log(line string) {
	s.AfterFunc(80*time.Millisecond, func() {
		fmt.Println(line)
		s.unflushed.Add(1)
	})
}

// LogException logs what Python prints for an exception in a line of the webhook's code.
func (s *Server) LogException(line int) {
	s.Log(fmt.Sprintf("Traceback (most recent call last):\n  File \"webhook.py\", line %d, in decide\nKeyError", line))
}

// CrashIf aborts the request without a response if crashes is true, unless the webhook is fixed.
func (r *Review) CrashIf(crashes bool) {
	if crashes && !r.IsFixed {
		panic(http.ErrAbortHandler)
	}
}

// patch returns the changes of the object as a JSON patch, or else the patch that the webhook has written itself.
func (r *Review) patch() []byte {
	patched, _ := json.Marshal(r.Object) // no errors for decoded JSON
	operations, _ := jsonpatch.CreatePatch(r.AdmissionRequest.Object.Raw, patched)
	if r.Object == nil || len(operations) == 0 {
		return r.Response.Patch
	}
	patch, _ := json.Marshal(operations)
	return patch
}

func (f Bug) handler(s *Server) http.Handler {
	mux := http.NewServeMux()
	for path, decide := range map[string]func(*Review){
		"/mutate": f.Mutate, "/validate": f.Validate, "/default": defaultWidget, "/check": checkWidget,
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, request *http.Request) {
			r := &Review{Server: s, HTTP: request}
			r.Body, _ = io.ReadAll(request.Body)
			var received admissionv1.AdmissionReview
			if json.Unmarshal(r.Body, &received) != nil || received.Request == nil {
				if exit, _ := s.Shared.Load("exit"); exit == true {
					os.Exit(1)
				}
				http.Error(w, "want a review", http.StatusBadRequest)
				return
			}
			r.AdmissionRequest = received.Request
			r.Response = admissionv1.AdmissionResponse{UID: r.UID, Allowed: true}
			_ = utiljson.Unmarshal(r.AdmissionRequest.Object.Raw, &r.Object) // either can be absent
			_ = utiljson.Unmarshal(r.OldObject.Raw, &r.Old)
			if decide != nil {
				decide(r)
			}
			if r.Response.Patch = r.patch(); r.Response.Patch != nil {
				r.Response.PatchType = new(admissionv1.PatchTypeJSONPatch)
			}
			w.Header().Set("Content-Type", "application/json")
			if r.Respond != nil {
				r.Respond(w)
				return
			}
			_ = json.NewEncoder(w).Encode(admissionv1.AdmissionReview{TypeMeta: received.TypeMeta, Response: &r.Response})
		})
	}
	s.handleClock(mux)
	mux.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/convert", func(w http.ResponseWriter, request *http.Request) {
		var received object
		body, _ := io.ReadAll(request.Body)
		_ = utiljson.Unmarshal(body, &received)
		var converted []any
		for i, item := range edit.Get(received, "request", "objects").([]any) {
			widget := edit.With(item.(object), edit.Get(received, "request", "desiredAPIVersion"), "apiVersion")
			if f.Convert != nil {
				widget = f.Convert(&Review{Server: s, Index: i}, widget)
			}
			if widget != nil {
				converted = append(converted, widget)
			}
		}
		w.Header().Set("Content-Type", "application/json")
		received["response"] = object{
			"uid": edit.Get(received, "request", "uid"), "result": object{"status": "Success"},
			"convertedObjects": converted,
		}
		_ = json.NewEncoder(w).Encode(received)
	})
	return mux
}

// Main is the TestMain of a package that tests bugs. If the environment variable GATEHOUSE_BUG
// names one of them, the test binary serves that webhook instead of running the tests.
func Main(m *testing.M, bugs []Bug) {
	i := slices.IndexFunc(bugs, func(f Bug) bool { return f.Name == os.Getenv("GATEHOUSE_BUG") })
	if i < 0 {
		os.Exit(m.Run())
	}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	Must(err)
	s := &Server{
		Timers: newTimers(), IsFixed: os.Getenv("FIXED") == "true",
		TLS:  &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return LoadCertificate() }},
		Stop: func(server *http.Server) { _ = server.Shutdown(context.Background()) },
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	bugs[i].connect(ctx, s, config, &sync.WaitGroup{})
	bugs[i].Serve(s)
	server := &http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: bugs[i].handler(s), TLSConfig: s.TLS}
	go func() { _ = server.ListenAndServeTLS("", "") }() // ends with the process
	<-ctx.Done()
	s.Stop(server)
}

// LoadCertificate reads the certificate that Gatehouse has made for the process.
func LoadCertificate() (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(os.Getenv("CERTS")+"/tls.crt", os.Getenv("CERTS")+"/tls.key")
	return &pair, err
}

// Must ends the process of a webhook after an error.
func Must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// WriteIf creates a ConfigMap if a condition holds.
func (s *Server) WriteIf(writes bool) {
	if writes {
		record := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "record-"}}
		_, _ = s.Client.CoreV1().ConfigMaps("default").Create(context.Background(), record, metav1.CreateOptions{})
	}
}

// OwnCertificate serves a new certificate, and writes its issuer into the webhook configurations. The
// certificate of the fixed webhook is correct.
func (s *Server) OwnCertificate(name string, firstDay, lastDay int) {
	if s.IsFixed {
		name, lastDay = "webhook.webhook.svc", 365
	}
	authority, err := certs.NewAuthority("test")
	Must(err)
	template := certs.ServerTemplate(name)
	today := time.Now().Add(-time.Hour)
	template.NotBefore, template.NotAfter = today.AddDate(0, 0, firstDay), today.AddDate(0, 0, lastDay)
	certificate, err := authority.Sign(template)
	Must(err)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	patch, _ := json.Marshal([]object{{"op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": authority.PEM()}})
	for _, path := range []string{
		"validatingwebhookconfigurations/test", "validatingwebhookconfigurations/widgets",
		"mutatingwebhookconfigurations/widgets",
	} {
		request := s.Client.AdmissionregistrationV1().RESTClient().Patch(types.JSONPatchType).Suffix(path).Body(patch)
		Must(request.Do(context.Background()).Error())
	}
}
