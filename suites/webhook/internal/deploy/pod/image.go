package pod

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/kubernetes/pkg/securitycontext"
	"k8s.io/utils/ptr"
)

// Image holds the settings of a container that apply only if Gatehouse runs its image, rather than
// a local program.
type Image struct {
	Name       string
	PullPolicy corev1.PullPolicy
	Hostname   string
	// WorkingDir, User and Group replace those of the image, if they are set. Groups are
	// supplemental groups.
	WorkingDir  string
	User, Group *int64
	Groups      []int64
}

// UserFor returns the USER[:GROUP] of the container, given that of its image.
func (i Image) UserFor(ofImage string) string {
	user := ofImage
	if i.User != nil {
		user = strconv.FormatInt(*i.User, 10)
	}
	if i.Group == nil {
		return user
	}
	name, _, _ := strings.Cut(user, ":")
	return fmt.Sprint(cmp.Or(name, "0"), ":", *i.Group)
}

// WithInit returns the init containers in c.Init, followed by c itself.
func (c *Container) WithInit() []Container { return append(slices.Clone(c.Init), *c) }

// ReadForImage is like Read, for a program that runs from its image.
func ReadForImage(ctx context.Context, p *corev1.Pod, c *corev1.Container, ports []int, source Source) *Container {
	r := read(ctx, p, c, ports, source)
	r.readImage()
	for _, preparer := range Preparers(p, c) {
		first := read(ctx, p, preparer, nil, source)
		first.readImage()
		r.out.Init = append(r.out.Init, *first.out)
		r.out.Omitted = append(r.out.Omitted, first.out.Omitted...)
	}
	r.out.Omitted = sets.List(sets.New(r.out.Omitted...))
	r.omitOtherContainers()
	return r.out
}

func (r *reader) readImage() {
	c, security := r.container, securitycontext.DetermineEffectiveSecurityContext(r.pod, r.container)
	ofPod := ptr.Deref(r.pod.Spec.SecurityContext, corev1.PodSecurityContext{})
	image := Image{
		Name: c.Image, PullPolicy: c.ImagePullPolicy, WorkingDir: c.WorkingDir,
		User: security.RunAsUser, Group: security.RunAsGroup, Groups: slices.Clone(ofPod.SupplementalGroups),
		Hostname: strings.TrimRight(fmt.Sprintf("%.63s", cmp.Or(r.pod.Spec.Hostname, r.pod.Name)), "-."),
	}
	if len(validation.IsDNS1123Subdomain(image.Hostname)) > 0 { // the API server rejects the workload
		image.Hostname = "webhook"
	}
	if ofPod.FSGroup != nil {
		image.Groups = append(image.Groups, *ofPod.FSGroup)
	}
	r.out.Image = image

	isExtra := func(name corev1.Capability) bool { return name != "NET_BIND_SERVICE" }
	isHostPath := func(v corev1.Volume) bool { return v.HostPath != nil }
	settings := map[string]bool{
		"privileged":             isTrue(security.Privileged),
		"readOnlyRootFilesystem": isTrue(security.ReadOnlyRootFilesystem),
		"capabilities.add":       security.Capabilities != nil && slices.ContainsFunc(security.Capabilities.Add, isExtra),
		"hostNetwork":            r.pod.Spec.HostNetwork,
		"hostPID":                r.pod.Spec.HostPID,
		"hostIPC":                r.pod.Spec.HostIPC,
		"hostPath":               slices.ContainsFunc(r.pod.Spec.Volumes, isHostPath),
		"lifecycle":              c.Lifecycle != nil,
	}
	maps.DeleteFunc(settings, func(_ string, isSet bool) bool { return !isSet })
	if len(settings) > 0 {
		r.omit("Gatehouse ignores these settings of the container %s: %s", c.Name,
			strings.Join(slices.Sorted(maps.Keys(settings)), ", "))
	}
}
