package webhookserver

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestPathsCannotBeGuessed(t *testing.T) {
	path := func() string {
		return open(t, openPool(t, "127.0.0.1"), map[string]format.Webhook{"hook": {}}).ClientConfigs()["hook"].Path
	}
	if first, second := path(), path(); first == second || first != strings.ToLower(first) {
		t.Errorf("the paths are %s and %s, want different ones without capitals", first, second)
	}
}

func TestLargeCalls(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	servers := open(t, pool, map[string]format.Webhook{"front": {}})
	front := servers.ClientConfigs()["front"]
	client := clientFor(t, front, "")

	_, _, _, _ = post(t, client, front.URL, strings.Repeat(" ", manifest.MaxBody+1)) // the server closes the connection
	if calls := drain(t, servers); len(calls) != 1 || !isError[manifest.TooLargeError](calls[0].Err) {
		t.Error("a large review is not recorded as an error")
	}
}

func TestTooManyCalls(t *testing.T) {
	servers := open(t, openPool(t, "127.0.0.1"), map[string]format.Webhook{"hook": {}})
	accepted, body := 0, make([]byte, 1<<20)
	for range 300 {
		call := &Call{Raw: body}
		if _, _, found := servers.begin("hook", call); found {
			servers.finish(call)
			accepted++
		}
	}
	if _, err := servers.Drain(t.Context()); accepted > 256 || !isError[manifest.TooLargeError](err) {
		t.Errorf("%d calls of 1 MiB are recorded, error %v", accepted, err)
	}
	drain(t, servers) // the servers work again
}
