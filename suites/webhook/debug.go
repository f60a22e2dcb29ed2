package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Session is an API server and a webhook that keep running after Debug.
type Session struct {
	// Kubeconfig is the path of a kubeconfig file for an administrator.
	Kubeconfig string
	// Resend has a curl command for each webhook, which sends a saved review to it again.
	Resend [][]string

	stop func() error
}

// Stop stops the webhook and the API server, and removes the kubeconfig file.
func (s *Session) Stop() error { return s.stop() }

// Debug is like Check, for a webhook that a person debugs. It writes the program's output to
// o.Progress, and waits for the program without a limit of time. It leaves out the rules that stop the
// program or measure time. The verdict is always error, and no baseline is written.
//
// If the webhook has started and ctx is not done, the servers keep running, and the caller must stop
// the Session. Otherwise the Session is nil.
func Debug(ctx context.Context, o Options) (reports.Report, *Session, error) {
	out := cmp.Or(o.Progress, io.Discard)
	o.Progress = struct{ io.Writer }{out} // no terminal: the program's lines would break a status line
	j := newJob(o)
	j.webhook.Debugging = func(lines string) { fmt.Fprintln(out, output.Escape(j.webhook.Redactor().Text(lines))) }
	report, err := j.report(ctx)
	if j.webhook.Program.Endpoint() == nil || j.startErr != nil || ctx.Err() != nil {
		return report, nil, errors.Join(err, j.stop())
	}
	j.webhook.Sender.Clear(ctx)
	j.webhook.Forwarder.ServeUserClients()
	files, filesErr := process.NewGroup("debug")
	if filesErr != nil {
		return report, nil, errors.Join(err, filesErr, j.stop())
	}
	session := &Session{stop: func() error { return errors.Join(j.stop(), files.Close()) }}
	if filesErr := j.describeSession(session, files.Dir); filesErr != nil {
		return report, nil, errors.Join(err, filesErr, session.Stop())
	}
	return report, session, err
}

// describeSession fills in a session, and writes its files to dir.
func (j *job) describeSession(s *Session, dir string) error {
	authority := filepath.Join(dir, "ca.crt")
	s.Kubeconfig = filepath.Join(dir, "kubeconfig")
	kubeconfig, err := client.Kubeconfig(j.webhook.API.RESTConfig(), "")
	err = errors.Join(err, os.WriteFile(s.Kubeconfig, kubeconfig, 0o600))
	for _, h := range j.webhook.Served() {
		to := j.webhook.Forwarder.Forward(h) // it also reaches a program in a container
		err = errors.Join(err, os.WriteFile(authority, to.CABundle, 0o600))
		s.Resend = append(s.Resend, []string{
			"curl", "--noproxy", "127.0.0.1", "--cacert", authority, *to.URL + "#" + h.Name,
			"--data-binary", "@" + cmp.Or(j.requests.FirstReviews[h], "review.json"),
		})
	}
	return err
}

// awaitControllers lets the controllers start before a review can reach a breakpoint. A manager of
// controller-runtime exits if that takes two minutes.
func (j *job) awaitControllers(ctx context.Context) {
	j.webhook.Waits.For(project.ForStart).Sleep(ctx, j.webhook.Waits.Work())
}

// suitsDebugging reports whether a check neither stops the program nor measures its time.
func suitsDebugging(c *check.Check) bool { return !c.IsAboutSpeed && c.ID != check.StartsRule }
