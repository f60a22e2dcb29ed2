package contract

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFindingForAShutdown(t *testing.T) {
	answered, closed, pending := reply{code: 200}, reply{}, reply{isPending: true}
	for name, test := range map[string]struct {
		seen shutdown
		want string
	}{
		"reads no more, as aiohttp": {shutdown{answered, pending, true}, "closes its port"},
		"ends at once":              {shutdown{answered, closed, true}, "second half"},
		"is frozen":                 {shutdown{answered, pending, false}, "second half"},
		"rejects the second half":   {shutdown{answered, reply{code: 503}, true}, "status 503"},
		"cancels its handlers":      {shutdown{closed, pending, true}, "sent completely"},
		"stops its handlers":        {shutdown{pending, pending, true}, "sent completely"},
	} {
		if got := test.seen.finding(); !strings.Contains(got.Message, test.want) {
			t.Errorf("%s: got %q, want %q", name, got.Message, test.want)
		}
	}
}

func TestAwaitReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for want, serve := range map[reply]func(net.Conn){
			{code: 200}:       func(c net.Conn) { _, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n") },
			{}:                func(c net.Conn) { _ = c.Close() },
			{isPending: true}: func(net.Conn) {},
		} {
			client, server := net.Pipe()
			go func() {
				_, _ = io.WriteString(server, "HTTP/1.1 100 Continue\r\n\r\n")
				serve(server)
			}()
			if got := (openReview{client, bufio.NewReader(client)}).await(time.Second); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
	})
}
