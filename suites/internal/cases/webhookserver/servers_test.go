package webhookserver

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// TestDelay checks that a delayed response ends when the caller gives up, and that Drain waits for
// calls in progress.
func TestDelay(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	servers := open(t, pool, map[string]format.Webhook{"slow": {Answer: []format.Response{{Delay: "1h"}}}})
	config := servers.ClientConfigs()["slow"]
	client := clientFor(t, config, "")

	ctx, giveUp := context.WithCancel(t.Context())
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, config.URL, strings.NewReader(configMapReview))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() {
		_, err := client.Do(request)
		ended <- err
	}()
	waitUntil(t, func() bool {
		servers.mu.Lock()
		defer servers.mu.Unlock()
		return servers.active == 1
	})
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := servers.Drain(expired); !errors.Is(err, context.Canceled) {
		t.Errorf("Drain returned %v while a call was in progress", err)
	}
	giveUp()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if calls := drain(t, servers); len(calls) != 1 || !calls[0].Abandoned || calls[0].Code != 0 {
		t.Errorf("recorded %+v, want one call that was abandoned", calls)
	}
}

// TestWaitFor checks that a server sends its response only after the servers in waitFor have been
// called since the last Drain.
func TestWaitFor(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	servers := open(t, pool, map[string]format.Webhook{
		"first":  {Answer: []format.Response{{WaitFor: []string{"second"}}}},
		"second": {},
	})
	post := func(ctx context.Context, name string) error {
		config := servers.ClientConfigs()[name]
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, config.URL, strings.NewReader(configMapReview))
		if err != nil {
			return err
		}
		_, err = clientFor(t, config, "").Do(request)
		return err
	}
	for range 2 { // the second round must not count calls of the first
		ended := make(chan error, 1)
		go func() { ended <- post(t.Context(), "first") }()
		waitUntil(t, func() bool {
			servers.mu.Lock()
			defer servers.mu.Unlock()
			return servers.active == 1
		})
		select {
		case err := <-ended:
			t.Fatalf("first answered before second was called: %v", err)
		default:
		}
		if err := post(t.Context(), "second"); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		if calls := drain(t, servers); len(calls) != 2 || calls[0].Webhook != "first" || calls[1].Webhook != "second" {
			t.Fatalf("recorded %+v, want first and second", calls)
		}
	}

	ctx, giveUp := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- post(ctx, "first") }()
	waitUntil(t, func() bool {
		servers.mu.Lock()
		defer servers.mu.Unlock()
		return servers.active == 1
	})
	giveUp()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if calls := drain(t, servers); len(calls) != 1 || !calls[0].Abandoned {
		t.Errorf("recorded %+v, want one call that was abandoned", calls)
	}
}

// TestClose checks that closing servers cancels calls in progress and removes the URLs.
func TestClose(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	servers := open(t, pool, map[string]format.Webhook{"slow": {Answer: []format.Response{{Delay: "1h"}}}})
	config := servers.ClientConfigs()["slow"]
	client := clientFor(t, config, "")
	ended := make(chan error)
	go func() {
		_, _, _, err := post(t, client, config.URL, configMapReview)
		ended <- err
	}()
	waitUntil(t, func() bool {
		servers.mu.Lock()
		defer servers.mu.Unlock()
		return servers.active == 1
	})
	servers.Close()
	if err := <-ended; err == nil {
		t.Error("a call in progress got a response")
	}
	if code, _, _, err := post(t, client, config.URL, configMapReview); err != nil || code != http.StatusNotFound {
		t.Errorf("after Close: code %d, error %v", code, err)
	}
	if err := pool.Close(); err != nil {
		t.Fatal(err)
	}
	client.CloseIdleConnections()
	if _, _, _, err := post(t, client, config.URL, configMapReview); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("after the pool's Close: %v", err)
	}
	if _, err := pool.Open("c", nil); err == nil {
		t.Error("a closed pool opens servers")
	}
}

// TestSequence checks that the calls of all servers of a case form one sequence, that Drain starts
// a new sequence, and that each server continues to count its calls.
func TestSequence(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	numbered := format.Webhook{Answer: []format.Response{{When: "call == 3", Warnings: []string{"third"}}}}
	servers := open(t, pool, map[string]format.Webhook{"a": numbered, "b": numbered})
	configs := servers.ClientConfigs()
	client := clientFor(t, configs["a"], "")
	sequence := func(webhooks ...string) (responses []string) {
		for _, webhook := range webhooks {
			_, body, _, err := post(t, client, configs[webhook].URL+"/deeper", configMapReview)
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(body, "third") {
				responses = append(responses, webhook)
			}
		}
		var recorded []string
		for _, call := range drain(t, servers) {
			recorded = append(recorded, call.Webhook)
		}
		if diff := cmp.Diff(webhooks, recorded); diff != "" {
			t.Errorf("recorded calls (-want +got):\n%s", diff)
		}
		return responses
	}
	if third := sequence("a", "b", "b", "a"); third != nil {
		t.Errorf("third calls at %v, want no servers", third)
	}
	if third := sequence("b", "a"); !cmp.Equal(third, []string{"b", "a"}) {
		t.Errorf("third calls at %v, want b and a", third)
	}
}

// TestConnection checks that a call records the protocol and the server name of its connection.
func TestConnection(t *testing.T) {
	for _, test := range []struct {
		name        string
		serverHTTP2 bool
		clientHTTP2 bool
		serverName  string
		protocol    string
	}{
		{name: "client and server support HTTP/2", serverHTTP2: true, clientHTTP2: true, serverName: "webhook.ns.svc",
			protocol: "HTTP/2.0"},
		{name: "the server does not support HTTP/2", clientHTTP2: true, serverName: "webhook.ns.svc",
			protocol: "HTTP/1.1"},
		{name: "the client does not support HTTP/2", serverHTTP2: true, protocol: "HTTP/1.1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			servers := open(t, openPool(t, "127.0.0.1"), map[string]format.Webhook{"h": {HTTP2: test.serverHTTP2}})
			config := servers.ClientConfigs()["h"]
			client := clientFor(t, config, test.serverName)
			client.Transport.(*http.Transport).ForceAttemptHTTP2 = test.clientHTTP2
			if _, _, _, err := post(t, client, config.URL, configMapReview); err != nil {
				t.Fatal(err)
			}
			calls := drain(t, servers)
			if len(calls) != 1 || calls[0].Protocol != test.protocol || calls[0].ServerName != test.serverName {
				t.Errorf("calls %+v, want one over %s for server name %q", calls, test.protocol, test.serverName)
			}
		})
	}
}
