// Package pod reads how a kubelet would run the container of a webhook: its arguments, its environment, its
// files, its ports and its probes. It runs nothing; package deploy does. Start reading at [Read].
package pod

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/kubernetes/pkg/api/v1/resource"
	"k8s.io/kubernetes/pkg/fieldpath"
	"k8s.io/kubernetes/third_party/forked/golang/expansion"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// Container is a container of a pod, with all references resolved.
type Container struct {
	Name string
	// Image and Init are set only by ReadForImage. Init are the init containers that must run first.
	Image Image
	Init  []Container
	// Command is the entry point. It is empty if the container uses the image's entry point. Args
	// follow it.
	Command, Args []string
	// Env is in the order of the manifest.
	Env    []Variable
	Mounts []Mount
	// Port is the port on which the container serves the webhook, or 0 if it is not known. Ports
	// lists all ports that the container, its probes and its Services name.
	Port  int
	Ports []int
	// Probes must succeed one after the other before the pod is ready. Their ports are numbers.
	Probes []corev1.Probe
	// StartupTime is how long the startup probe lets the container start. It is 0 without that probe.
	StartupTime time.Duration
	// Omitted describes, for the user, where Gatehouse does less than a kubelet, such as "the
	// container proxy of the pod does not run".
	Omitted []string
	// Others are the names of the pod's containers that Gatehouse does not run.
	Others []string
	// Preparer is the name of the last init container that shares an emptyDir with this container,
	// or "". It does not run for a local program, so files such as a certificate may be missing.
	Preparer string
}

// Variable is an environment variable.
type Variable struct{ Name, Value string }

// Source provides the objects and the credentials that a pod can refer to.
type Source struct {
	// Data returns the content of the ConfigMap or the Secret with a name, and whether it exists. It must be
	// safe for concurrent use.
	Data func(ctx context.Context, kind, name string) (map[string][]byte, bool)
	// Token is the service account token, and CA is the certificate that verifies the API server.
	Token, CA []byte
}

// The kinds for Source.Data.
const (
	ConfigMap = "ConfigMap"
	Secret    = "Secret"
)

// reader resolves the references of a container.
type reader struct {
	Source
	pod       *corev1.Pod
	container *corev1.Container
	out       *Container
	values    map[string]string // of the variables so far
}

// Read resolves a container of a pod, so that a local program can run in its place. ports are the
// target ports of its Services. The first one is the webhook's port, or 0 if that is not known.
func Read(ctx context.Context, p *corev1.Pod, container *corev1.Container, ports []int, source Source) *Container {
	r := read(ctx, p, container, ports, source)
	if isShell(r.out.Command) {
		r.out.Command, r.out.Args = nil, nil
		r.omit("the container runs a shell script, so Gatehouse passes none of its arguments to your local program")
	}
	if first := Preparers(p, container); len(first) > 0 {
		r.out.Preparer = first[len(first)-1].Name
	}
	r.omitOtherContainers()
	return r.out
}

func read(ctx context.Context, p *corev1.Pod, container *corev1.Container, ports []int, source Source) *reader {
	r := &reader{Source: source, pod: p, container: container, values: map[string]string{}}
	r.out = &Container{Name: container.Name, Port: append(ports, 0)[0], Ports: slices.Clone(ports)}
	r.readEnv(ctx)
	r.out.Command, r.out.Args = r.expandEach(container.Command), r.expandEach(container.Args)
	for _, port := range container.Ports {
		r.out.Ports = append(r.out.Ports, int(port.ContainerPort))
	}
	r.readProbes()
	r.readMounts()
	return r
}

func (r *reader) omitOtherContainers() {
	for _, other := range slices.Concat(r.pod.Spec.InitContainers, r.pod.Spec.Containers) {
		if !slices.ContainsFunc(r.out.WithInit(), func(c Container) bool { return c.Name == other.Name }) {
			r.omit("Gatehouse does not start the pod's container %s", other.Name)
			r.out.Others = append(r.out.Others, other.Name)
		}
	}
}

func (r *reader) omit(format string, args ...any) {
	r.out.Omitted = append(r.out.Omitted, fmt.Sprintf(format, args...))
}

func isShell(command []string) bool {
	return len(command) > 0 && slices.Contains([]string{"sh", "bash", "ash", "dash"}, path.Base(command[0]))
}

// expandEach replaces each $(NAME) by the value of a variable.
func (r *reader) expandEach(texts []string) (expanded []string) {
	for _, text := range texts {
		expanded = append(expanded, expansion.Expand(text, expansion.MappingFuncFor(r.values)))
	}
	return expanded
}

func (r *reader) set(name, value string) {
	r.values[name], r.out.Env = value, append(r.out.Env, Variable{name, value})
}

func (r *reader) readEnv(ctx context.Context) {
	r.set("HOSTNAME", r.pod.Name)
	for _, from := range r.container.EnvFrom {
		var kind, name string
		var optional *bool
		switch {
		case from.ConfigMapRef != nil:
			kind, name, optional = ConfigMap, from.ConfigMapRef.Name, from.ConfigMapRef.Optional
		case from.SecretRef != nil:
			kind, name, optional = Secret, from.SecretRef.Name, from.SecretRef.Optional
		}
		data, exists := r.Data(ctx, kind, name)
		if !exists && !isTrue(optional) {
			r.omit("the variables of the %s %s are not set, because the manifests lack it", kind, name)
		}
		for _, key := range sets.List(sets.KeySet(data)) {
			r.set(from.Prefix+key, string(data[key]))
		}
	}
	for _, variable := range r.container.Env {
		if variable.ValueFrom == nil {
			r.set(variable.Name, r.expandEach([]string{variable.Value})[0])
		} else if value, found := r.valueFrom(ctx, variable); found {
			r.set(variable.Name, value)
		}
	}
}

// valueFrom resolves the valueFrom of an environment variable, and reports whether it found a
// value.
func (r *reader) valueFrom(ctx context.Context, variable corev1.EnvVar) (string, bool) {
	keyOf := func(kind, name, key string, optional *bool) (string, bool) {
		data, _ := r.Data(ctx, kind, name)
		value, found := data[key]
		if !found && !isTrue(optional) {
			r.omit("the variable %s is not set, because the manifests lack the key %s of the %s %s",
				variable.Name, key, kind, name)
		}
		return string(value), found
	}
	switch from := variable.ValueFrom; {
	case from.ConfigMapKeyRef != nil:
		return keyOf(ConfigMap, from.ConfigMapKeyRef.Name, from.ConfigMapKeyRef.Key, from.ConfigMapKeyRef.Optional)
	case from.SecretKeyRef != nil:
		return keyOf(Secret, from.SecretKeyRef.Name, from.SecretKeyRef.Key, from.SecretKeyRef.Optional)
	case from.FieldRef != nil:
		return r.field(from.FieldRef.FieldPath), true
	case from.ResourceFieldRef != nil:
		value := r.resource(from.ResourceFieldRef)
		return value, value != "0" // without a limit, it would be that of the node
	}
	r.omit("the variable %s is not set, because Gatehouse does not support its valueFrom", variable.Name)
	return "", false
}

// field returns a field of the downward API.
func (r *reader) field(path string) string {
	switch {
	case path == "spec.nodeName":
		return r.pod.Spec.NodeName
	case path == "spec.serviceAccountName":
		return r.pod.Spec.ServiceAccountName
	case strings.HasPrefix(path, "status."): // the addresses of the pod and of its node
		return "127.0.0.1"
	}
	value, _ := fieldpath.ExtractFieldPathAsString(r.pod, path) // the API server has validated it
	return value
}

func (r *reader) resource(selector *corev1.ResourceFieldSelector) string {
	value, _ := resource.ExtractContainerResourceValue(selector, r.container) // the API server has validated it
	return value
}

func isTrue(optional *bool) bool { return optional != nil && *optional }

// readProbes adds the startup probe and the readiness probe. A process that runs a short time needs no
// liveness probe.
func (r *reader) readProbes() {
	if r.container.StartupProbe != nil {
		r.out.StartupTime = timeUntilFailure(r.container.StartupProbe)
	}
	for _, written := range []*corev1.Probe{r.container.StartupProbe, r.container.ReadinessProbe} {
		if written == nil {
			continue
		}
		probe := written.DeepCopy()
		if probe.GRPC != nil {
			probe.TCPSocket = &corev1.TCPSocketAction{Port: intstr.FromInt32(probe.GRPC.Port)}
			r.omit("Gatehouse treats the container's gRPC probe as successful as soon as its port is open")
		}
		var port *intstr.IntOrString
		switch {
		case probe.HTTPGet != nil:
			port = &probe.HTTPGet.Port
		case probe.TCPSocket != nil:
			port = &probe.TCPSocket.Port
		default:
			r.omit("Gatehouse does not run the container's exec probe")
			continue
		}
		*port = intstr.FromInt(installation.PortNumber(r.container, *port))
		r.out.Ports, r.out.Probes = append(r.out.Ports, port.IntValue()), append(r.out.Probes, *probe)
	}
}

// timeUntilFailure returns how long it can take until a kubelet gives up on a probe that keeps failing.
func timeUntilFailure(probe *corev1.Probe) time.Duration {
	const defaultPeriod, defaultThreshold = 10, 3
	attempt := max(cmp.Or(probe.PeriodSeconds, defaultPeriod), probe.TimeoutSeconds)
	seconds := int64(probe.InitialDelaySeconds) + int64(cmp.Or(probe.FailureThreshold, defaultThreshold))*int64(attempt)
	return time.Duration(min(seconds, math.MaxInt32)) * time.Second
}
