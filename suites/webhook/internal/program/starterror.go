package program

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// StartError says why a process has not become ready.
type StartError struct {
	*deploy.StartError
	// Rejected are the requests of the process that the API server rejected. Last are its last
	// successful requests, which can show what a hanging process is waiting for.
	Rejected, Last []string
	// Forbidden is a request that the webhook's own roles do not allow, if that is the likely
	// cause.
	Forbidden string
	// Cause describes a likely cause other than a missing permission, or is "".
	Cause string
	// Differences say how the process runs differently from its pod. They need not be the cause.
	Differences []string
}

func (e *StartError) Error() string {
	lines := []string{e.Err.Error()}
	if e.Cause != "" {
		lines = append(lines, "the likely cause: "+e.Cause)
	}
	if e.Output != "" {
		lines = append(lines, "the end of its output:", indent(e.Output))
	}
	if len(e.Rejected) > 0 {
		lines = append(lines, "the API server rejected these requests:", indent(strings.Join(e.Rejected, "\n")))
	}
	if len(e.Last) > 0 {
		lines = append(lines, "its last successful requests:", indent(strings.Join(e.Last, "\n")))
	}
	if len(e.Differences) > 0 {
		lines = append(lines, "it does not run exactly as in its pod:", indent(strings.Join(e.Differences, "\n")))
	}
	if e.Cause == "" && e.Forbidden == "" {
		lines = append(lines, "for common causes, see "+reports.Manual+"troubleshooting.md#the-webhook-does-not-start")
	}
	return strings.Join(lines, "\n")
}

func indent(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", "\n  ")
}

// timestamp matches a time of day, or the seconds or milliseconds since 1970.
var timestamp = regexp.MustCompile(`\d\d:\d\d:\d\d([.,]\d+)?|\b1\d{9}(\.\d+|\d{3})\b`)

// withoutRepeats returns a log with only the last of the messages that differ in nothing but their
// time. A program that waits for something prints the same message again and again.
func withoutRepeats(log string) string {
	var messages []string // each has a line with a timestamp, and the lines without one that follow it
	for _, line := range slices.Compact(slices.Collect(strings.Lines(log))) {
		if len(messages) == 0 || timestamp.MatchString(line) {
			messages = append(messages, "")
		}
		messages[len(messages)-1] += line
	}
	var kept []string
	later := map[string]string{} // the rest of a later message, by its first line
	for _, message := range slices.Backward(messages) {
		first, rest, _ := strings.Cut(timestamp.ReplaceAllString(message, ""), "\n")
		if laterRest, isRepeated := later[first]; !isRepeated || !strings.HasPrefix(laterRest, rest) {
			later[first], kept = rest, append(kept, message)
		}
	}
	slices.Reverse(kept)
	if shortened := strings.Join(kept, ""); shortened != log {
		return "(repeated messages are shown once)\n" + shortened
	}
	return log
}

// explainStart adds the rejected requests and the likely cause to the error of a process.
func (p *Program) explainStart(failed *deploy.StartError) *StartError {
	const maxRejected, maxLast = 8, 5
	e := &StartError{StartError: failed}
	unserved := ""
	for _, request := range p.proxy.Requests() {
		text := fmt.Sprintf("%s: %d %s", request, request.Code, http.StatusText(request.Code))
		if request.Code >= http.StatusBadRequest && !slices.Contains(e.Rejected, text) {
			e.Rejected = append(e.Rejected, text)
		} else if request.Code < http.StatusBadRequest && !failed.HasEnded {
			e.Last = slices.DeleteFunc(e.Last, func(earlier string) bool { return earlier == request.String() })
			e.Last = append(e.Last[max(len(e.Last)+1-maxLast, 0):], request.String())
		}
		if request.LacksPermission && !strings.Contains(request.Path, "/events") { // Events are not essential
			e.Forbidden = request.String()
		}
		unserved = cmp.Or(request.Unserved(failed.Output), unserved)
	}
	unserved = cmp.Or(p.missingCRD(failed.Output), unserved)
	if unserved != "" {
		e.Cause = "it needs " + unserved + ", which the manifests do not define: add its CRD with --manifests"
	}
	e.Rejected = e.Rejected[max(len(e.Rejected)-maxRejected, 0):]
	if cause := p.causeInSetup(failed.Output); cause != "" {
		e.Forbidden, e.Cause = "", cause
	}
	if e.Forbidden == "" {
		e.Cause = cmp.Or(e.Cause, p.causeInName(failed.Output))
		e.Differences = p.differencesFromPod()
	}
	return e
}

func (p *Program) differencesFromPod() []string {
	differences := slices.Clone(p.info.Container.Omitted)
	for _, secret := range p.ownSecrets {
		if p.certificateOf(secret) != nil { // it has the same keys in a cluster
			continue
		}
		keys := sets.New(secret.Keys...).Delete(secret.Keystores...).Insert(corev1.TLSCertKey, corev1.TLSPrivateKeyKey)
		differences = append(differences, fmt.Sprintf("the Secret %s has the keys %s; if the program reads "+
			"others, give the volume items such as [{key: server.crt, path: server.crt}, {key: server.key, path: "+
			"server.key}]",
			secret.Name, strings.Join(sets.List(keys), ", ")))
	}
	if p.info.Images != nil {
		return append(differences,
			"Gatehouse lets it reach only the API server; in its manifests, turn off features that need other hosts")
	}
	if withheld := p.describeWithheld(); withheld != "" {
		differences = append(differences, withheld)
	}
	if p.info.Container.Preparer != "" {
		differences = append(differences, "if the init container "+p.info.Container.Preparer+" would make the "+
			"certificate, use ${certDir}/tls.crt and ${certDir}/tls.key in a flag or in run.env")
	}
	return differences
}

// describeWithheld says which credentials of the user a local program does not get.
func (p *Program) describeWithheld() string {
	run := *p.project.Config.Run
	withheld := deploy.Withheld(run)
	if run.Env["HOME"] == "" {
		withheld = append(withheld, "HOME")
	}
	if len(withheld) == 0 {
		return ""
	}
	return fmt.Sprintf("to protect your credentials, Gatehouse withheld your %s; to pass one, add it to run.env in "+
		"gatehouse.yaml, as in %s: %s", reports.JoinAnd(withheld), withheld[0], config.Reference(withheld[0]))
}

// missingKind matches the error of a Go client whose discovery lacks a kind. A log in JSON escapes the quotes.
var missingKind = regexp.MustCompile(`no matches for kind \\*"(\w+)\\*" in version \\*"([\w.-]+/\w+)`)

// missingCRD returns a kind that the output calls unknown and that the API server does not serve, or "".
func (p *Program) missingCRD(output string) string {
	for _, match := range slices.Backward(missingKind.FindAllStringSubmatch(output, -1)) {
		if p.api.ResourceOf(Object{"kind": match[1], "apiVersion": match[2]}) == nil {
			return match[1] + " of " + match[2]
		}
	}
	return ""
}

// causeInSetup returns a likely cause if the output suggests that a local process failed because it
// runs outside its container, for example without the service account's token file. Otherwise it
// returns "".
func (p *Program) causeInSetup(output string) string {
	if p.project.Config.Run.ContainerPaths || p.info.Images != nil {
		return ""
	}
	end := stacktrace.LastLines(output)
	signs := []string{pod.ServiceAccountDir, "in-cluster", "KUBERNETES_SERVICE_HOST"}
	for _, m := range p.info.Container.Mounts {
		signs = append(signs, " "+m.Path, `"`+m.Path, "'"+m.Path)
	}
	if slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(end, sign) }) {
		return "the program has a hard-coded path from its container: add --container-paths"
	}
	return ""
}

// causeInName returns a likely cause if the output suggests that the process tried to reach the API
// server by its name in a cluster. Otherwise it returns "".
func (p *Program) causeInName(output string) string {
	const name = "kubernetes.default.svc"
	const cause = "the name " + name + " does not resolve here: "
	const useVariables = "make the program use KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT"
	switch {
	case !strings.Contains(stacktrace.LastLines(output), name):
		return ""
	case p.info.Images != nil:
		return cause + useVariables + ", or run it as a local program, which gets KUBECONFIG and no token file"
	case p.project.Config.Run.ContainerPaths:
		return cause + useVariables + ", or remove --container-paths, so that it finds only KUBECONFIG"
	}
	return cause + "make the program use KUBECONFIG"
}
