package properties

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/lint"
)

// This file checks the webhook's process: its start, its certificate and its end.

const grantPermission = "Add the missing permission to a Role or ClusterRole of the webhook's service account, or " +
	"remove the request from the webhook."

func startChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.process.starts", Level: reports.LevelFailure,
			Statement: "The webhook's own roles allow what it needs to start.",
			Effect:    "All requests that the webhook matches {fail}, because it answers no review.",
			Change:    grantPermission,
			Source:    goodPractices,
		},
		Needs: check.NeedServer, Run: starts,
	}}
}

func processChecks() []*check.Check {
	const caBundle = "k8s.io/api admissionregistration/v1 WebhookClientConfig.caBundle"
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.process.permissions", Level: reports.LevelWarning,
			Statement: "The webhook's service account may make the requests that the webhook makes.",
			Effect:    "The webhook may decide wrongly, because it cannot read or write what it needs.",
			Change:    grantPermission,
			Source:    "https://kubernetes.io/docs/reference/access-authn-authz/rbac/",
		},
		Needs: check.NeedProxy, Run: hasPermissions,
	}, {
		Rule: reports.Rule{
			ID: "contract.endpoint.certificate", Level: reports.LevelWarning,
			Statement: "The webhook's own certificate is strong, lasts 30 days, and has the name that API servers use.",
			Effect:    "In a cluster or at a later time, API servers may reject the certificate. Then users' requests {fail}.",
			Change: "Use a certificate for SERVICE.NAMESPACE.svc with an RSA key of at least 2048 bits or an ECDSA " +
				"key on P-256, and automate its renewal.",
			Source: caBundle,
		},
		Run: hasGoodCertificate,
	}, {
		Rule: reports.Rule{
			ID: "contract.availability.cert-rotation", Level: reports.LevelWarning,
			Statement: "If something in the manifests renews the certificate, the webhook serves the new one.",
			Effect:    "After the certificate is renewed, users' requests may {fail} until someone restarts the webhook.",
			Change:    "Read the certificate again when its files change. If the webhook does that later, use --rotation-wait.",
			Source:    caBundle,
		},
		InGo:  "Use tls.Config.GetCertificate.",
		Needs: check.NeedProcess, Run: reloadsCertificate,
	}, {
		Rule: reports.Rule{
			ID: "contract.availability.restart", Level: reports.LevelFailure,
			Statement: "The webhook starts again while it is registered and while another API group is down, and " +
				"answers as before as soon as it is ready.",
			Effect: "When the webhook restarts, requests {fail} or have a wrong result.",
			Change: "Let the readiness probe fail until the webhook's port is open and its caches are filled, or wait " +
				"for the caches before you answer a review.",
			Source: goodPractices,
		},
		Needs: check.NeedProcess, Run: restarts,
	}, {
		Rule: reports.Rule{
			ID: "contract.availability.graceful-shutdown", Level: reports.LevelWarning,
			Statement: "After SIGTERM, the webhook answers the reviews that are in progress.",
			Effect:    "Each time the webhook restarts, some requests {fail}.",
			Change:    "After SIGTERM, accept no new connections and finish the reviews in progress.",
			Source:    goodPractices,
		},
		InGo:  "Use http.Server.Shutdown.",
		Needs: check.NeedProcess, Run: shutsDownGracefully,
	}}
}

func starts(p *check.Pass) {
	w := undertest.WebhookOf(p)
	switch failed := w.StartError; {
	case failed == nil:
		p.Checked()
	case failed.Forbidden != "":
		p.Report(check.Finding{
			Cause: "start", Message: "the webhook does not start: " + forbidden(p, failed.Forbidden),
			Result: &check.Result{Output: w.Hide(failed.Output)}, IsCertain: true,
		})
	default:
		p.Skipf("the webhook does not start")
	}
}

// splitOutput returns why a process has not started, and its output.
func splitOutput(err error) (reason, output string) {
	if failed, ok := errors.AsType[*deploy.StartError](err); ok {
		return failed.Err.Error(), failed.Output
	}
	return err.Error(), ""
}

func forbidden(p *check.Pass, request string) string {
	account := undertest.WebhookOf(p).Manifests.WebhookAccount()
	return fmt.Sprintf("its service account %s/%s is not allowed to %s", account.Namespace, account.Name, request)
}

func hasPermissions(p *check.Pass) {
	typicalCalls(p)
	for _, request := range undertest.WebhookOf(p).Proxy.Requests() {
		p.Checked()
		if request.LacksPermission {
			p.Report(check.Finding{Cause: request.Resource(), Message: forbidden(p, request.String())})
		}
	}
}

func hasGoodCertificate(p *check.Pass) {
	w := undertest.WebhookOf(p)
	for _, h := range w.Manifests.AllWebhooks() {
		certificate := w.Client(h).Certificate
		if certificate == nil || w.IsOwn(certificate) {
			continue
		}
		p.Checked()
		problems := []string{lint.ValidityProblem(certificate, time.Now()), lint.StrengthProblem(certificate)}
		if name := h.ServerName(); h.ClientConfig.Service != nil && certificate.VerifyHostname(name) != nil {
			problems = append(problems, "is not valid for "+name+", the name that API servers use")
		}
		problems = slices.DeleteFunc(problems, func(problem string) bool { return problem == "" })
		if len(problems) > 0 {
			p.Report(check.Finding{Message: "the server's certificate " + strings.Join(problems, ", and ")})
		}
	}
}

func reloadsCertificate(p *check.Pass) {
	w := undertest.WebhookOf(p)
	h := w.Manifests.AllWebhooks()[0]
	client := w.Client(h)
	if len(w.Manifests.Certificates) == 0 && !h.InjectsCABundle() || client.Certificate == nil ||
		!w.IsOwn(client.Certificate) {
		return // nothing renews the certificate, or the process does that itself
	}
	if err := w.RotateCertificate(p.Context()); err != nil {
		p.Skipf("replace the certificate: %v", err)
		return
	}
	p.Checked()
	for start := time.Now(); time.Since(start) < w.RotationWait && p.Context().Err() == nil; {
		if served, err := w.Server.Certificate(p.Context(), client.TLS.ServerName); err == nil &&
			!served.Equal(client.Certificate) {
			return
		}
		check.Sleep(p.Context(), 20*time.Millisecond)
	}
	p.Report(check.Finding{Webhook: h, IsCertain: true, Message: fmt.Sprintf(
		"tls.crt and tls.key were replaced, but the server does not present the new certificate within %s",
		w.RotationWait)})
}

// shutsDownGracefully sends half of a review, asks the process to end, and then sends the rest.
func shutsDownGracefully(p *check.Pass) {
	w := undertest.WebhookOf(p)
	typical := typicalCalls(p)
	if len(typical) == 0 {
		return
	}
	ctx, c := p.Context(), typical[0].Calls[0]
	w.Client(c.Webhook).Close()
	connection, err := (&tls.Dialer{Config: w.Client(c.Webhook).TLS}).DialContext(ctx, "tcp", w.Server.Address)
	if err != nil {
		p.Skipf("connect to the webhook: %v", err)
		return
	}
	half := len(c.Review) / 2
	fmt.Fprintf(connection, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n"+
		"Connection: close\r\n\r\n%s", c.Webhook.Path(), w.Server.Address, len(c.Review), c.Review[:half])
	check.Sleep(ctx, 50*time.Millisecond) // so that the server reads the first half
	_ = w.Server.Terminate()              // if the process has ended, the review gets no answer
	for i := 0; i < 50 && w.Server.IsListening(ctx); i++ {
		check.Sleep(ctx, 20*time.Millisecond) // the first step of a shutdown; servers may delay it
	}
	check.Sleep(ctx, 50*time.Millisecond) // a server that is not graceful closes its connections now
	_ = connection.SetDeadline(time.Now().Add(30 * time.Second))
	_, _ = connection.Write(c.Review[half:]) // the answer shows an error
	answer, err := http.ReadResponse(bufio.NewReader(connection), nil)
	if err != nil || answer.StatusCode != http.StatusOK {
		p.Report(check.Finding{Webhook: c.Webhook, Message: "after SIGTERM, the server does not answer a review in progress"})
	}
	_ = connection.Close()
	_ = w.Restart(ctx, false) // another check has reported a process that does not start again
}

// listDelay is the time that the API server needs to list objects for the restarted process.
const listDelay = 400 * time.Millisecond

func restarts(p *check.Pass) {
	w := undertest.WebhookOf(p)
	const allGroups = "Ask only for the API groups that the webhook needs, or ignore those that do not answer."
	ctx, before := p.Context(), typicalCalls(p)
	report := func(cause, message, change string, err error) {
		reason, output := splitOutput(err)
		p.Report(check.Finding{Cause: cause, Message: message + ": " + reason, Change: change,
			Result: &check.Result{Output: w.Hide(output)}})
	}
	p.Checked()
	w.Proxy.DelayLists(listDelay)
	w.Proxy.ShowDownGroup(true)
	err := w.Restart(ctx, true)
	check.Sleep(ctx, listDelay/4) // nodes learn a little later that a pod is ready
	w.Proxy.DelayLists(0)
	if err == nil {
		answersAfterRestart(p, before, allGroups)
		return
	}
	w.Proxy.ShowDownGroup(false)
	switch {
	case w.Restart(ctx, true) == nil:
		report("down-group", "the webhook cannot start while the server of another API group is down, such as "+
			"metrics-server", allGroups, err)
	case w.Restart(ctx, false) == nil:
		report("own-requests", "after a crash, the webhook cannot start again, because it matches its own requests",
			"Serve the webhook before you send requests that it matches, or exclude these requests.", err)
	default:
		report("second-start", "the webhook starts only once",
			"Let the process start with what an earlier one left, such as objects on the API server.", err)
	}
}

// answersAfterRestart repeats requests as soon as the restarted webhook is ready, and while an API group
// is down. It reports a wrong result only if the right one follows later: objects may have changed.
func answersAfterRestart(p *check.Pass, before []*check.Result, allGroups string) {
	w := undertest.WebhookOf(p)
	differs := func(old, now *check.Result) bool {
		_, isChanged := structural(p.Diff(old.Mutated, now.Mutated))
		return now.Broken != nil || old.Allowed() != now.Allowed() || old.Allowed() && isChanged
	}
	// settles reports whether a request gets its old result within some attempts.
	settles := func(old *check.Result) bool {
		for range 10 {
			check.Sleep(p.Context(), listDelay/4)
			if !differs(old, p.DoUnobserved(old.Step)) {
				return true
			}
		}
		return false
	}
	defer w.Proxy.ShowDownGroup(false)
	for _, old := range before {
		early := p.DoUnobserved(old.Step)
		if !differs(old, early) {
			continue
		}
		if wait := time.Until(w.Server.FirstProbe); wait > 0 { // until then, the pod gets no requests
			check.Sleep(p.Context(), wait)
			early = p.DoUnobserved(old.Step)
		}
		if !differs(old, early) {
			continue
		}
		f := check.Finding{Result: early, Webhook: old.Calls[0].Webhook, Cause: "first-requests",
			Message: "right after a restart, the result is not the same as before and later: " +
				early.Problem + early.Reason()}
		if early.Broken != nil {
			f.Message = "after a restart, the webhook is ready, but gives no valid answer: " + early.Problem
		}
		isSettled := settles(old)
		if isSettled && !isReadinessKnown(p) {
			p.Skipf("the webhook needs some time after its port is open: add its workload to the manifests, " +
				"or set run.ready in gatehouse.yaml, so that Gatehouse knows when its pods get requests")
			return
		}
		w.Proxy.ShowDownGroup(false)
		if !isSettled && settles(old) {
			f.Cause, f.Change = "down-group", allGroups
			f.Message = "requests fail while the server of another API group is down, such as metrics-server"
		} else if !isSettled && early.Broken == nil {
			return
		} else {
			f.IsCertain = !isSettled
		}
		p.Report(f)
		return
	}
}

// isReadinessKnown reports whether the webhook gets requests in a cluster as soon as Gatehouse considers it ready.
func isReadinessKnown(p *check.Pass) bool {
	w := undertest.WebhookOf(p)
	if ready := w.Config.Run.Ready; ready.Path != "" || ready.Port != 0 {
		return true
	}
	workload := w.Manifests.ServerWorkload()
	return workload != nil && !slices.ContainsFunc(workload.Template.Spec.Containers, func(c corev1.Container) bool {
		return c.ReadinessProbe != nil && c.ReadinessProbe.HTTPGet == nil && c.ReadinessProbe.TCPSocket == nil
	})
}
