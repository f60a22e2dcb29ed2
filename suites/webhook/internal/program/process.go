package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// This file starts the webhook's process as a kubelet would start its container.

// startProcess starts the local command or the image, with the arguments, environment variables and
// volumes of the webhook's container in the manifests.
func (p *Program) startProcess(ctx context.Context) (*deploy.Endpoint, error) {
	namespace := p.namespace()
	kubeconfig, err := client.Kubeconfig(p.proxy.RESTConfig(), namespace) // as the in-cluster configuration
	if err != nil {
		return nil, err
	}
	command := deploy.Command{
		Run: *p.project.Config.Run, ConfigDir: p.project.Config.Dir, Kubeconfig: kubeconfig,
		APIServer: p.proxy.Address(), Authority: p.authority, ServerNames: p.project.Manifests.ServerNames(),
		CA: p.project.CA, OnStart: func(words []string) { p.info.CommandLine = words }, Progress: p.project.Progress,
		OnLaunch: p.launched.Store,
	}
	if p.project.Debugging != nil {
		command.Debugging = &lineWriter{project: p.project}
	}
	source := pod.Source{Token: []byte(p.token), CA: p.authority.PEM()}
	source.Data = func(ctx context.Context, kind, name string) (map[string][]byte, bool) {
		return p.api.DataOf(ctx, kind, namespace, name)
	}
	command.Container.Mounts = []pod.Mount{pod.ServiceAccountMount(namespace, source)}
	if workload := p.project.Manifests.ServerWorkload(); workload != nil {
		if err := p.readContainer(ctx, workload, source); err != nil {
			return nil, err
		}
		command.Container = p.info.Container
	}
	p.redactSettingsOf(command.Container)
	if command.Run.Image {
		return p.startImage(ctx, command)
	}
	p.command = &command
	server, err := deploy.Start(ctx, command)
	if _, hasRun := errors.AsType[*deploy.StartError](err); err != nil && !hasRun && ctx.Err() == nil {
		return nil, &reports.InputError{Err: fmt.Errorf("%s: %w", cmp.Or(p.project.Config.Path, "run"), err)}
	}
	return server, err
}

// redactSettingsOf redacts the program's token from now on, and the credentials in the arguments and
// the variables of its containers. The manifests alone do not show a value that comes from a ConfigMap.
func (p *Program) redactSettingsOf(container pod.Container) {
	credentials := []string{p.token}
	for _, c := range container.WithInit() {
		credentials = append(credentials, secrets.InArguments(slices.Concat(c.Command, c.Args))...)
		for _, variable := range c.Env {
			credentials = append(credentials, secrets.InVariables(variable.Name+"="+variable.Value)...)
		}
	}
	p.project.RedactCredentials(credentials...)
}

// startImage pulls the images of the container, and starts it.
func (p *Program) startImage(ctx context.Context, command deploy.Command) (_ *deploy.Endpoint, err error) {
	server := p.project.Manifests.ServerWorkload()
	if err := deploy.CheckForImage(p.info.Container, command.Run); err != nil {
		return nil, &reports.InputError{Err: fmt.Errorf("%s: %w", server.Object.Position, err)}
	}
	if p.info.Images, err = deploy.FindImages(ctx, p.info.Container, p.project.Progress); err != nil {
		return nil, err
	}
	for _, w := range p.project.Manifests.Workloads {
		if w.Object != server.Object {
			p.omit(fmt.Sprintf("Gatehouse does not start the %s %s", w.Kind, w.Name))
		}
	}
	if !p.info.Images.Engine.LimitsMemory || !p.info.Images.Engine.LimitsProcesses {
		p.omit("the container engine cannot limit the container's memory or its number of processes")
	}
	for _, image := range p.info.Images.ByName {
		words := slices.Concat(image.Config.Entrypoint, image.Config.Cmd)
		p.project.RedactCredentials(append(secrets.InVariables(image.Config.Env...), secrets.InArguments(words)...)...)
	}
	command.Images, p.command = p.info.Images, &command
	endpoint, err := deploy.Start(ctx, command)
	if failed, hasRun := errors.AsType[*deploy.InitError](err); hasRun {
		// Do not return a StartError: the rules about starting apply to the webhook's server, not
		// to an init container.
		return nil, errors.New(p.explainStart((*deploy.StartError)(failed)).Error())
	}
	return endpoint, err
}

// namespace returns the namespace of the program's pod.
func (p *Program) namespace() string { return p.project.Manifests.WebhookServiceAccount().Namespace }

// omit records ways in which the program does not run as in its pod.
func (p *Program) omit(differences ...string) {
	p.info.Container.Omitted = append(p.info.Container.Omitted, differences...)
}

// readContainer resolves the settings of the webhook's container into p.info.Container. First it
// creates a Pod object for the process, and puts a certificate into the mounted Secrets that
// nothing else would fill.
func (p *Program) readContainer(ctx context.Context, workload *installation.Workload, source pod.Source) error {
	own := p.createPod(ctx, workload)
	index, ports := p.project.Manifests.ServerContainer(workload)
	container := &workload.Template.Spec.Containers[index]
	own.Spec.Volumes = workload.Template.Spec.Volumes // without those that admission has added
	read, readers := pod.Read, []*corev1.Container{container}
	if p.project.Config.Run.Image {
		read, readers = pod.ReadForImage, append(readers, pod.Preparers(own, container)...)
	}
	p.ownSecrets = p.secretsToFill(ctx, pod.Secrets(own, readers...))
	differences, err := p.writeOwnSecrets(ctx)
	if err != nil {
		return err
	}
	p.info.Container = *read(ctx, own, container, ports, source)
	p.omit(differences...)
	return nil
}

// createPod stores a Pod of a workload with the phase Running, and a ReplicaSet for a Deployment,
// because some operators read their own pod and its owners. It returns the pod even if the API
// server rejects it; a check reports that.
func (p *Program) createPod(ctx context.Context, workload *installation.Workload) *corev1.Pod {
	own := &corev1.Pod{ObjectMeta: *workload.Template.ObjectMeta.DeepCopy(), Spec: *workload.Template.Spec.DeepCopy()}
	own.Name, own.Namespace = workload.Name, workload.Namespace
	own.Spec.NodeName, own.Spec.ServiceAccountName = "gatehouse", p.project.Manifests.WebhookServiceAccount().Name
	owner, err := p.api.Read(ctx, p.api.InNamespace(workload.Object.Object, workload.Namespace))
	if err == nil && workload.Kind == "Deployment" {
		spec := Object{"selector": edit.Get(owner, "spec", "selector"), "template": edit.Get(owner, "spec", "template")}
		metadata := Object{
			"name": own.Name + "-5d8f7c9b6", "namespace": own.Namespace, "ownerReferences": referencesTo(owner),
		}
		replicaSet := Object{"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": spec}
		created := p.api.Create(ctx, replicaSet)
		owner, err = created.Fields(), created.Err()
	}
	if err != nil || workload.Kind == "Pod" {
		return own
	}
	own.Name, own.OwnerReferences = edit.NameOf(owner)+"-x7k2p", referencesTo(owner)
	own.APIVersion, own.Kind = "v1", "Pod"
	own.Status = corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: "127.0.0.1",
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
	}
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(own) // no error for an API type
	own.UID = (&unstructured.Unstructured{Object: p.api.Create(ctx, object).Fields()}).GetUID()
	return own
}

// referencesTo returns the ownerReferences for an object that owner controls.
func referencesTo(owner Object) []metav1.OwnerReference {
	u := &unstructured.Unstructured{Object: owner}
	return []metav1.OwnerReference{*metav1.NewControllerRef(u, u.GroupVersionKind())}
}
