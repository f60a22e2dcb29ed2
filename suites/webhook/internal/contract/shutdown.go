package contract

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file checks what happens to the reviews in progress after SIGTERM. Most webhooks answer too
// fast for a signal to hit a whole review. So a second review is only half sent at that time.

// shutdown has the status codes of the responses to the two reviews. Without a response, a code is 0.
type shutdown struct{ whole, halfSent int }

func shutsDownGracefully(p *pass) check.Outcome {
	w := p.webhook
	if w.Program.Endpoint().LacksSIGTERM {
		return check.BeyondLimit("Windows has no SIGTERM; with --image, the program runs on Linux")
	}
	calls := typicalCalls(p)
	i := slices.IndexFunc(w.Manifests.Webhooks, func(h *installation.Webhook) bool { return len(calls[h]) > 0 })
	if i < 0 {
		return withoutTypicalCall(p)
	}
	typical := calls[w.Manifests.Webhooks[i]]
	ctx, c := p.Context(), typical[0].Calls[0]
	w.Sender.Prepare(ctx, typical[0].Step)
	w.Forwarder.Client(c.Webhook).Close()
	seen, err := terminateDuring(p, c)
	if err != nil {
		if ending, _ := w.Registration.Recover(ctx); ending != "" {
			return check.NotCheckedf("before Gatehouse sends SIGTERM, %s", ending)
		}
		return check.NotCheckedf("Gatehouse cannot connect to the webhook: %v", err)
	}
	defer w.Registration.Restart(ctx) // the next check reports a process that does not start again
	switch {
	case seen.whole == http.StatusOK && seen.halfSent == http.StatusOK:
		return check.Passed()
	case seen.halfSent == http.StatusExpectationFailed:
		return check.BeyondLimit("the server rejects a review with the header Expect: 100-continue")
	}
	return check.Failed(check.Diagnostic{Webhook: c.Webhook, Message: seen.String()})
}

// String describes a shutdown in which a review has failed.
func (s shutdown) String() string {
	code, review := s.whole, "a review in progress that was sent completely"
	if code == http.StatusOK {
		code, review = s.halfSent, "a review in progress whose second half arrives after the signal"
	}
	if code != 0 {
		return fmt.Sprintf("after SIGTERM, the server answers with status %d to %s", code, review)
	}
	return "after SIGTERM, the server does not answer " + review
}

// terminateDuring sends the review of c and the first half of a copy, asks the process to end, and
// then sends the rest. It returns an error, and sends no signal, if it cannot connect.
func terminateDuring(p *pass, c *check.Call) (seen shutdown, err error) {
	w, half := p.webhook, len(c.Review)/2
	ctx, closeAll := context.WithCancel(p.Context())
	defer closeAll()
	whole, err := beginReview(ctx, p, c, len(c.Review)) // first, because some servers have only one thread
	if err != nil {
		return seen, err
	}
	halfSent, err := beginReview(ctx, p, c, half)
	if err != nil {
		return seen, err
	}
	defer w.Waits.For(project.ForShutdown).Begin()()
	server := w.Program.Endpoint()
	w.Waits.Sleep(ctx, w.Waits.Reaction) // some servers send "100 Continue" before they call their handler
	_ = server.Terminate()               // if the process has ended, the review gets no response
	hasClosedPort := w.Waits.Until(ctx, w.Waits.Shutdown, func() bool { return !server.IsListening(ctx) })
	w.Waits.Sleep(ctx, w.Waits.Reaction)   // a server that is not graceful closes its connections now
	_, _ = halfSent.Write(c.Review[half:]) // if this fails, reading the response fails too
	seen.whole = whole.await(w.Waits.Response)
	limit := w.Waits.Response
	if hasClosedPort { // some servers now wait a minute, but an API server would not
		limit = min(limit, c.Webhook.Timeout())
	}
	seen.halfSent = halfSent.await(limit)
	return seen, nil
}

// openReview is the connection of a review in progress.
type openReview struct {
	net.Conn
	responses *bufio.Reader
}

// beginReview sends the first bytes of the review of c, and waits until the server begins with it.
// The connection is closed when ctx is done.
func beginReview(ctx context.Context, p *pass, c *check.Call, length int) (openReview, error) {
	client, waits := p.webhook.Forwarder.Client(c.Webhook), p.webhook.Waits
	connection, err := client.Server.DialTLS(ctx, client.TLS)
	if err != nil {
		return openReview{}, err
	}
	context.AfterFunc(ctx, func() { _ = connection.Close() })
	_ = connection.SetDeadline(time.Now().Add(waits.Response))
	fmt.Fprintf(connection, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n"+
		"Expect: 100-continue\r\nConnection: close\r\n\r\n%s",
		c.Webhook.Path(), client.Server.Address, len(c.Review), c.Review[:length])
	// Most servers send "100 Continue" when they begin with the review. Before that, they may drop it.
	responses := bufio.NewReader(io.LimitReader(connection, http.DefaultMaxHeaderBytes))
	_ = connection.SetReadDeadline(time.Now().Add(waits.Shutdown))
	_, _ = responses.Peek(1)
	return openReview{connection, responses}, nil
}

// await returns the status of the first response that is not "100 Continue", or 0. It closes the connection.
func (o openReview) await(limit time.Duration) int {
	defer o.Close()
	_ = o.SetReadDeadline(time.Now().Add(limit))
	for {
		response, err := http.ReadResponse(o.responses, nil)
		if err != nil {
			return 0
		}
		if response.StatusCode != http.StatusContinue {
			return response.StatusCode
		}
	}
}
