package deploy

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestProbeHasTheUserAgentOfAKubelet(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.UserAgent(), "kube-probe/1.") {
			w.WriteHeader(http.StatusUnsupportedMediaType)
		}
	}))
	defer server.Close()
	get := &corev1.HTTPGetAction{Port: intstr.FromInt(server.Listener.Addr().(*net.TCPAddr).Port)}
	probe := &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: get}, TimeoutSeconds: 30}
	if err := new(Endpoint).runProbe(t.Context(), probe); err != nil {
		t.Error(err)
	}
}
