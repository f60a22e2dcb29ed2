package deploy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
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

// silentProgram runs forever, and prints nothing.
type silentProgram struct{ program }

func (silentProgram) Done() <-chan struct{} { return nil }
func (silentProgram) Exit() error           { return nil }
func (silentProgram) Output() string        { return "" }

func TestWaitForTheStart(t *testing.T) {
	const line = "[the webhook is not ready yet: waiting up to %s until it listens on port 8443]"
	for name, test := range map[string]struct {
		startupTime, want time.Duration
		setting           config.Duration
		lines             string
	}{
		"without a startup probe": {want: 30 * time.Second, lines: "[]"},
		"a short one":             {startupTime: time.Second, want: 30 * time.Second, lines: "[]"},
		"a long one":              {startupTime: 2 * time.Minute, want: 2 * time.Minute, lines: fmt.Sprintf(line, "2m0s")},
		"an endless one":          {startupTime: time.Hour, want: 5 * time.Minute, lines: fmt.Sprintf(line, "5m0s")},
		"the setting wins":        {startupTime: time.Hour, setting: "3s", want: 3 * time.Second, lines: "[]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var lines []string
			c := Command{Progress: func(line string) { lines = append(lines, line) }}
			c.Container.Port, c.Container.StartupTime, c.Run.Ready.Timeout = 8443, test.startupTime, test.setting
			refuse := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") }
			start := time.Now()
			err := (&Endpoint{program: silentProgram{}, dial: refuse}).waitUntilReady(t.Context(), c)
			if took := time.Since(start); err == nil || took != test.want || fmt.Sprint(lines) != test.lines {
				t.Errorf("%s: got %v after %s and the lines %q, want an error after %s and %s",
					name, err, took, lines, test.want, test.lines)
			}
		})
	}
}
