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

func TestMessageForAShutdown(t *testing.T) {
	for seen, want := range map[shutdown]string{
		{200, 0}: "does not answer a review in progress whose second half", {200, 503}: "status 503", {0, 0}: "sent completely",
	} {
		if got := seen.String(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAwaitReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			want  int
			serve func(net.Conn)
		}{
			{200, func(c net.Conn) { _, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n") }},
			{0, func(c net.Conn) { _ = c.Close() }},
			{0, func(net.Conn) {}},
		} {
			client, server := net.Pipe()
			go func() {
				_, _ = io.WriteString(server, "HTTP/1.1 100 Continue\r\n\r\n")
				test.serve(server)
			}()
			if got := (openReview{client, bufio.NewReader(client)}).await(time.Second); got != test.want {
				t.Errorf("got %d, want %d", got, test.want)
			}
		}
	})
}
