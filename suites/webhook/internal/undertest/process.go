package undertest

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// This file starts the webhook's process as a kubelet would start its container.

// startProcess starts the command, with what the workload in the manifests gives its container.
func (p *Program) startProcess(ctx context.Context) (*deploy.Endpoint, error) {
	kubeconfig, err := p.Proxy.Kubeconfig()
	if err != nil {
		return nil, err
	}
	command := deploy.Command{
		Run: *p.options.Config.Run, ConfigDir: p.options.Config.Dir, Kubeconfig: kubeconfig, APIServer: p.Proxy.Address(),
		Authority: p.authority, ServerNames: p.options.Manifests.ServerNames(),
	}
	account := p.options.Manifests.WebhookAccount()
	source := pod.Source{Token: []byte(p.token), CA: p.authority.PEM()}
	source.Data = func(ctx context.Context, kind, name string) (map[string][]byte, bool) {
		return p.api.dataOf(ctx, kind, account.Namespace, name)
	}
	command.Container.Mounts = []pod.Mount{pod.AccountMount(account.Namespace, source)}
	if workload := p.options.Manifests.ServerWorkload(); workload != nil {
		if err := p.readContainer(ctx, workload, source); err != nil {
			return nil, err
		}
		command.Container, command.OnStart = p.Container, func(words []string) { p.CommandLine = words }
	}
	if command.Run.Image {
		return p.startImage(ctx, command)
	}
	server, err := deploy.Start(ctx, command)
	if _, hasRun := errors.AsType[*deploy.StartError](err); err != nil && !hasRun && ctx.Err() == nil {
		return nil, &reports.InputError{Err: fmt.Errorf("%s: %w", cmp.Or(p.options.Config.Path, "run"), err)}
	}
	return server, err
}

// startImage pulls the images of the container, and starts it.
func (p *Program) startImage(ctx context.Context, command deploy.Command) (_ *deploy.Endpoint, err error) {
	server := p.options.Manifests.ServerWorkload()
	if err := deploy.CheckForImage(p.Container, command.Run); err != nil {
		return nil, &reports.InputError{Err: fmt.Errorf("%s: %w", server.Object.Position, err)}
	}
	if p.Images, err = deploy.FindImages(ctx, p.Container, p.options.Progress); err != nil {
		return nil, err
	}
	for _, w := range p.options.Manifests.Workloads {
		if w.Object != server.Object {
			p.Container.Omitted = append(p.Container.Omitted, fmt.Sprintf("the %s %s does not run", w.Kind, w.Name))
		}
	}
	if !p.Images.Engine.LimitsMemory || !p.Images.Engine.LimitsProcesses {
		p.Container.Omitted = append(p.Container.Omitted, "this engine cannot limit the memory or the processes")
	}
	command.Images = p.Images
	endpoint, err := deploy.Start(ctx, command)
	if failed, hasRun := errors.AsType[*deploy.InitError](err); hasRun {
		// It is not a StartError, because the rules about the start are for the server.
		return nil, errors.New(p.explainStart((*deploy.StartError)(failed)).Error())
	}
	return endpoint, err
}

// readContainer creates the pod that stands for the process and the Secrets that it lacks, and sets Container.
func (p *Program) readContainer(ctx context.Context, workload *manifests.Workload, source pod.Source) error {
	own := p.createPod(ctx, workload)
	index, ports := p.options.Manifests.ServerContainer(workload)
	container := &workload.Template.Spec.Containers[index]
	own.Spec.Volumes = workload.Template.Spec.Volumes // without those that admission has added
	isRequested := func(secret pod.MountedSecret) bool {
		fills := func(c manifests.Certificate) bool { return c.SecretName == secret.Name }
		return slices.ContainsFunc(p.options.Manifests.Certificates, fills)
	}
	read, secrets := pod.Read, pod.Secrets(own, container)
	if p.options.Config.Run.Image {
		read = pod.ReadForImage
		for _, first := range pod.Preparers(own, container) {
			secrets = append(secrets, pod.Secrets(own, first)...)
		}
	}
	for _, secret := range secrets {
		data, exists := source.Data(ctx, pod.Secret, secret.Name)
		isLeftToProcess := exists && p.MayChange(ctx, p.newSecret(secret.Name), "")
		if secret.IsOptional { // its presence can change how the program works
			isLeftToProcess = p.options.Manifests.MayWriteSecrets()
		}
		if (len(data) == 0 && !isLeftToProcess) || (len(data[corev1.TLSCertKey]) == 0 && isRequested(secret)) {
			p.ownSecrets = append(p.ownSecrets, secret)
		}
	}
	if err := p.writeOwnSecrets(ctx); err != nil {
		return err
	}
	p.Container = *read(ctx, own, container, ports, source)
	for _, secret := range p.ownSecrets {
		if !isRequested(secret) {
			p.Container.Omitted = append(p.Container.Omitted, "Gatehouse has put a certificate into the Secret "+
				secret.Name+"; the manifests do not fill it, so in a cluster another program must fill it")
		}
	}
	return nil
}

// createPod creates a running pod of a workload, with its ReplicaSet if it has one. Some operators read these.
// It returns the pod also if the API server rejects it, which another check reports.
func (p *Program) createPod(ctx context.Context, workload *manifests.Workload) *corev1.Pod {
	own := &corev1.Pod{ObjectMeta: *workload.Template.ObjectMeta.DeepCopy(), Spec: *workload.Template.Spec.DeepCopy()}
	own.Name, own.Namespace = workload.Name, workload.Namespace
	own.Spec.NodeName, own.Spec.ServiceAccountName = "gatehouse", p.options.Manifests.WebhookAccount().Name
	owner, err := p.api.Read(ctx, p.api.inNamespace(workload.Object.Object, workload.Namespace))
	if err == nil && workload.Kind == "Deployment" {
		spec := Object{"selector": get(owner, "spec", "selector"), "template": get(owner, "spec", "template")}
		metadata := Object{
			"name": own.Name + "-5d8f7c9b6", "namespace": own.Namespace, "ownerReferences": referencesTo(owner),
		}
		replicaSet := Object{"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": spec}
		created := p.api.create(ctx, replicaSet)
		owner, err = created.Fields(), created.Err()
	}
	if err != nil || workload.Kind == "Pod" {
		return own
	}
	own.Name, own.OwnerReferences = nameOf(owner)+"-x7k2p", referencesTo(owner)
	own.APIVersion, own.Kind = "v1", "Pod"
	own.Status = corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: "127.0.0.1",
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
	}
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(own) // no error for an API type
	own.UID = (&unstructured.Unstructured{Object: p.api.create(ctx, object).Fields()}).GetUID()
	return own
}

// referencesTo returns the references of an object that another one controls.
func referencesTo(owner Object) []metav1.OwnerReference {
	u := &unstructured.Unstructured{Object: owner}
	return []metav1.OwnerReference{*metav1.NewControllerRef(u, u.GroupVersionKind())}
}

// dataOf returns the content of a ConfigMap or a Secret, and whether it exists.
func (a *api) dataOf(ctx context.Context, kind, namespace, name string) (map[string][]byte, bool) {
	path := fmt.Sprintf("/api/v1/namespaces/%s/%ss/%s", namespace, strings.ToLower(kind), url.PathEscape(name))
	answer, data := a.prepare(ctx, http.MethodGet, path, nil), map[string][]byte{}
	for _, field := range []string{"data", "binaryData"} {
		entries, _ := answer.Fields()[field].(Object)
		for key, value := range entries {
			text, _ := value.(string)
			data[key] = []byte(text)
			if kind == pod.Secret || field == "binaryData" {
				data[key], _ = base64.StdEncoding.DecodeString(text) // the API server has encoded it
			}
		}
	}
	return data, answer.Err() == nil
}

// writeOwnSecrets writes a new certificate into the Secrets that cert-manager or a Job would fill.
func (p *Program) writeOwnSecrets(ctx context.Context) error {
	files, err := deploy.CertificateFiles(p.authority, p.options.Manifests.ServerNames())
	for _, own := range p.ownSecrets {
		data := maps.Clone(files)
		for _, key := range own.Keys {
			data[key] = files[certificateFile(key)]
		}
		secret := p.newSecret(own.Name)
		secret["data"] = data
		err = errors.Join(err, p.api.install(ctx, secret))
		err = errors.Join(err, p.api.prepare(ctx, http.MethodPatch, objectPath(p.api.ResourceOf(secret), secret),
			secret).Err())
	}
	return err
}

// newSecret returns an empty Secret in the namespace of the program.
func (p *Program) newSecret(name string) Object {
	metadata := Object{"name": name, "namespace": p.options.Manifests.WebhookAccount().Namespace}
	return Object{"apiVersion": "v1", "kind": "Secret", "metadata": metadata}
}

// certificateFile returns the usual name of the file that the key of a Secret means, such as tls.key for key.pem.
func certificateFile(key string) string {
	words := strings.FieldsFunc(strings.ToLower(key), func(r rune) bool { return r == '.' || r == '-' || r == '_' })
	switch {
	case strings.Contains(strings.ToLower(key), "key"):
		return "tls.key"
	case slices.ContainsFunc(words, func(word string) bool { return word == "ca" || strings.HasPrefix(word, "cacert") }):
		return "ca.crt"
	}
	return "tls.crt"
}

// RotateCertificate replaces the files of the certificate that Gatehouse has made.
func (p *Program) RotateCertificate(ctx context.Context) error {
	return errors.Join(p.Endpoint.RotateCertificate(ctx), p.writeOwnSecrets(ctx))
}

// StartError says why a process has not become ready.
type StartError struct {
	*deploy.StartError
	// Refused are the requests of the process that the API server has rejected. Last are its last other ones,
	// which show what a process waits for.
	Refused, Last []string
	// Forbidden is a request that the webhook's own roles do not allow, if that is the likely cause.
	Forbidden string
	// Cause is the likely cause otherwise, or "".
	Cause string
	// Differences say how the process runs differently from its pod. They need not be the cause.
	Differences []string
}

func (e *StartError) Error() string {
	lines := []string{e.Err.Error()}
	if e.Output != "" {
		lines = append(lines, "the end of its output:", indent(e.Output))
	}
	if len(e.Refused) > 0 {
		lines = append(lines, "the API server has rejected these requests:", indent(strings.Join(e.Refused, "\n")))
	}
	if len(e.Last) > 0 {
		lines = append(lines, "its last successful requests:", indent(strings.Join(e.Last, "\n")))
	}
	if e.Cause != "" {
		lines = append(lines, "the likely cause: "+e.Cause)
	}
	if len(e.Differences) > 0 {
		lines = append(lines, "it does not run exactly as in its pod:", indent(strings.Join(e.Differences, "\n")))
	}
	return strings.Join(lines, "\n")
}

func indent(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", "\n  ")
}

// explainStart adds the rejected requests and the likely cause to the error of a process.
func (p *Program) explainStart(failed *deploy.StartError) *StartError {
	const maxRefused, maxLast = 8, 5
	e := &StartError{StartError: failed}
	for _, request := range p.Proxy.Requests() {
		text := fmt.Sprintf("%s: %d %s", request, request.Code, http.StatusText(request.Code))
		if request.Code >= http.StatusBadRequest && !slices.Contains(e.Refused, text) {
			e.Refused = append(e.Refused, text)
		} else if request.Code < http.StatusBadRequest && !failed.HasEnded {
			e.Last = slices.DeleteFunc(e.Last, func(earlier string) bool { return earlier == request.String() })
			e.Last = append(e.Last[max(len(e.Last)+1-maxLast, 0):], request.String())
		}
		switch unserved := request.Unserved(failed.Output); {
		case request.LacksPermission && !strings.Contains(request.Path, "/events"): // programs go on without them
			e.Forbidden = request.String()
		case unserved != "":
			e.Cause = "it needs " + unserved + ", which the manifests do not define: add the CRD to them"
		case request.Code == http.StatusUnprocessableEntity:
			e.Cause = fmt.Sprintf("the API server considers its request %s invalid", request)
		}
	}
	e.Refused = e.Refused[max(len(e.Refused)-maxRefused, 0):]
	if errors.Is(failed, process.ErrSucceeded) && e.Cause == "" {
		e.Cause = "it exited with status 0 at two starts, so it probably lacks the argument that makes it serve"
	}
	if cause := p.causeInSetup(failed.Output); cause != "" {
		e.Forbidden, e.Cause = "", cause
	}
	if e.Forbidden == "" {
		e.Differences = p.differencesFromPod()
	}
	return e
}

func (p *Program) differencesFromPod() []string {
	differences := slices.Clone(p.Container.Omitted)
	if p.Images != nil {
		return append(differences, "it reaches only the API server; if it needs more, turn that off in its manifests")
	}
	hasVolume := slices.ContainsFunc(p.Container.Mounts, func(m pod.Mount) bool { return m.Path != pod.AccountDir })
	if hasVolume && !p.options.Config.Run.ContainerPaths { // not every program names a missing file
		differences = append(differences, "its volumes have other paths, unless you add --container-paths")
	}
	if p.Container.Preparer != "" {
		differences = append(differences, "if the init container "+p.Container.Preparer+" would make the "+
			"certificate, use ${certDir}/tls.crt and ${certDir}/tls.key in a flag or in run.env")
	}
	return differences
}

// causeInSetup returns how the way in which Gatehouse runs a process has kept it from starting, or "".
func (p *Program) causeInSetup(output string) string {
	if p.options.Config.Run.ContainerPaths || p.Images != nil {
		return ""
	}
	const lastLines = 5 // earlier ones may be about what the program can do without
	lines := strings.Split(strings.TrimSpace(output), "\n")
	end := strings.Join(lines[max(len(lines)-lastLines, 0):], "\n")
	signs := []string{pod.AccountDir, "in-cluster", "KUBERNETES_SERVICE_HOST"}
	for _, m := range p.Container.Mounts {
		signs = append(signs, " "+m.Path, `"`+m.Path, "'"+m.Path)
	}
	if slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(end, sign) }) {
		return "the program has a hard-coded path from its container: add --container-paths"
	}
	return ""
}
