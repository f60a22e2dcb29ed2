package webhookserver

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// TestParallel runs many cases at the same time, each with parallel calls. Every case must see only
// its own calls.
func TestParallel(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	const cases, webhooksPerCase, calls = 6, 3, 4
	var group sync.WaitGroup
	for n := range cases {
		group.Go(func() {
			webhooks := map[string]format.Webhook{}
			for h := range webhooksPerCase {
				webhooks[fmt.Sprintf("h%d", h)] = format.Webhook{
					Answer: []format.Response{{Warnings: []string{fmt.Sprintf("case %d webhook %d", n, h)}}}}
			}
			servers, err := pool.Open("same/id", webhooks)
			if err != nil {
				t.Error(err)
				return
			}
			defer servers.Close()
			if err := servers.Script(webhooks); err != nil {
				t.Error(err)
				return
			}
			configs := servers.ClientConfigs()
			client := clientFor(t, configs["h0"], "")
			var callers sync.WaitGroup
			for range calls {
				for h := range webhooksPerCase {
					callers.Go(func() {
						_, body, _, err := post(t, client, configs[fmt.Sprintf("h%d", h)].URL, configMapReview)
						if err != nil || !strings.Contains(body, fmt.Sprintf("case %d webhook %d", n, h)) {
							t.Errorf("case %d webhook %d: body %q, error %v", n, h, body, err)
						}
					})
				}
			}
			callers.Wait()
			recorded, err := servers.Drain(t.Context())
			if err != nil || len(recorded) != webhooksPerCase*calls {
				t.Errorf("case %d: %d calls, error %v", n, len(recorded), err)
			}
		})
	}
	group.Wait()
}

func TestParseAddress(t *testing.T) {
	for _, test := range []struct {
		text string
		want address
		err  string
	}{
		{text: "127.0.0.1", want: address{host: "127.0.0.1", listen: "127.0.0.1"}},
		{text: "localhost", want: address{host: "localhost", listen: "127.0.0.1"}},
		{text: "::1", want: address{host: "::1", listen: "::1"}},
		{text: "[::1]", want: address{host: "::1", listen: "::1"}},
		{text: "[::1]:8443", want: address{host: "::1", listen: "::1", first: 8443, last: 8443}},
		{text: "host.docker.internal", want: address{host: "host.docker.internal"}},
		{text: "10.0.0.7:8443", want: address{host: "10.0.0.7", first: 8443, last: 8443}},
		{text: "10.0.0.7:8443-8450", want: address{host: "10.0.0.7", first: 8443, last: 8450}},
		{text: "", err: "the host is missing"},
		{text: ":8443", err: "the host is missing"},
		{text: "host:http", err: `"http" is not a port number from 1 to 65535`},
		{text: "host:70000", err: `"70000" is not a port number from 1 to 65535`},
		{text: "host:8443-", err: `"" is not a port number from 8443 to 65535`},
		{text: "host:8443-8442", err: `"8442" is not a port number from 8443 to 65535`},
		{text: "a:1:2", err: "too many colons"},
	} {
		got, err := parseAddress(test.text)
		if test.err == "" && (err != nil || got != test.want) {
			t.Errorf("%q: %+v, %v; want %+v", test.text, got, err, test.want)
		}
		if test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err) ||
			!strings.Contains(err.Error(), fmt.Sprintf("%q", test.text))) {
			t.Errorf("%q: error %v, want one with %s", test.text, err, test.err)
		}
	}
}

// TestPorts checks that a pool uses one of its own ports for all kinds, tries the next port if one is in use, and
// returns an error if all ports are in use.
func TestPorts(t *testing.T) {
	taken := openPool(t, "127.0.0.1")
	first := open(t, taken, map[string]format.Webhook{"h": {}}).ClientConfigs()["h"].Port
	pool := openPool(t, fmt.Sprintf("127.0.0.1:%d-%d", first, first+20))
	ports := sets.New[int]()
	for _, webhook := range []format.Webhook{{}, {TLS: format.TLSExpired}, {Refuse: true}, {HTTP2: true}, {}} {
		servers := open(t, pool, map[string]format.Webhook{"h": webhook})
		ports.Insert(servers.ClientConfigs()["h"].Port)
		servers.Close()
	}
	if got := sets.List(ports); len(got) != 1 || got[0] <= first || got[0] > first+20 {
		t.Errorf("got the ports %v, want one from %d to %d", got, first+1, first+20)
	}
	full := openPool(t, fmt.Sprintf("127.0.0.1:%d", first))
	if _, err := full.Open("c", map[string]format.Webhook{"h": {}}); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("Open on a port in use: error %v, want EADDRINUSE", err)
	}
}

// TestEachFixtureFitsOnePort checks that the suite can run in a pod, where it has one port.
func TestEachFixtureFitsOnePort(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it loads all fixtures")
	}
	set, err := format.Load(fixtures.FS(), "fixtures")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range set.Cases {
		webhooks, err := c.ResolveWebhooks(format.Vars{Case: "case", Namespace: "case"})
		if err != nil {
			t.Fatal(err)
		}
		kinds := sets.New[portKind]()
		for _, webhook := range webhooks {
			kinds.Insert(kindOf(webhook))
		}
		if len(kinds) > 1 {
			t.Errorf("%s: its test webhooks differ in tls, refuse or http2", c.ID)
		}
	}
}
