package pod

import (
	"cmp"
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// ServiceAccountDir is the directory with the token of the service account.
const ServiceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// Files are the contents of files by their relative paths.
type Files = map[string][]byte

// Mount is a volume in a container.
type Mount struct {
	// Volume is the name of the volume.
	Volume string
	// Path is the mount path in the container.
	Path string
	// SubPath is the file or the directory of the volume that is at Path, or "" for all of it.
	SubPath string
	// Files returns the current files of the volume. It is nil for a volume that starts empty, such
	// as an emptyDir.
	Files func(context.Context) Files
	// IsExecutable means that some of these files are programs.
	IsExecutable bool
}

func (r *reader) readMounts() {
	for _, mount := range r.container.VolumeMounts {
		i := slices.IndexFunc(r.pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
		if i < 0 { // the API server rejects the workload
			continue
		}
		volume := r.pod.Spec.Volumes[i]
		added := Mount{
			Volume: volume.Name, Path: path.Clean("/" + mount.MountPath), IsExecutable: hasPrograms(volume),
			SubPath: cmp.Or(mount.SubPath, r.expandEach([]string{mount.SubPathExpr})[0]),
		}
		if sources := installation.Projections(volume); sources != nil {
			added.Files = func(ctx context.Context) Files { return r.project(ctx, sources) }
		} else if volume.EmptyDir == nil {
			r.omit("Gatehouse replaces the volume %s with an empty directory", volume.Name)
		}
		r.out.Mounts = append(r.out.Mounts, added)
	}
	hasToken := slices.ContainsFunc(r.out.Mounts, func(m Mount) bool { return m.Path == ServiceAccountDir })
	if wanted := r.pod.Spec.AutomountServiceAccountToken; !hasToken && (wanted == nil || *wanted) {
		r.out.Mounts = append(r.out.Mounts, ServiceAccountMount(r.pod.Namespace, r.Source))
	}
}

// hasPrograms reports whether a mode or the defaultMode of a volume makes a file executable.
func hasPrograms(volume corev1.Volume) bool {
	fields, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&volume) // no error for an API type
	return slices.ContainsFunc(edit.Leaves(fields), func(field edit.Path) bool {
		mode, _ := field.Get(fields).(int64)
		return slices.Contains([]string{"mode", "defaultMode"}, field[len(field)-1]) && mode&0o111 != 0
	})
}

// Preparers returns the init containers that can write files for a container: those that share an
// emptyDir with it, or with a later init container in the result. Sidecars are not included.
func Preparers(p *corev1.Pod, container *corev1.Container) (preparers []*corev1.Container) {
	needed := emptyVolumesOf(p, container)
	for _, c := range slices.Backward(p.Spec.InitContainers) {
		own, isSidecar := emptyVolumesOf(p, &c), ptr.Deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways
		if !isSidecar && len(own.Intersection(needed)) > 0 {
			preparers, needed = slices.Insert(preparers, 0, &c), needed.Union(own)
		}
	}
	return preparers
}

// emptyVolumesOf returns the names of the emptyDirs in a container.
func emptyVolumesOf(p *corev1.Pod, container *corev1.Container) sets.Set[string] {
	names := sets.New[string]()
	for _, volume := range p.Spec.Volumes {
		isMounted := func(m corev1.VolumeMount) bool { return m.Name == volume.Name }
		if volume.EmptyDir != nil && slices.ContainsFunc(container.VolumeMounts, isMounted) {
			names.Insert(volume.Name)
		}
	}
	return names
}

// ServiceAccountMount returns the volume with the token of a service account in a namespace.
func ServiceAccountMount(namespace string, source Source) Mount {
	return Mount{Path: ServiceAccountDir, Files: func(context.Context) Files {
		return Files{"token": source.Token, "ca.crt": source.CA, "namespace": []byte(namespace)}
	}}
}

// project returns the files that a kubelet would write for the sources of a projected volume.
func (r *reader) project(ctx context.Context, sources []corev1.VolumeProjection) Files {
	files := Files{}
	add := func(kind, name string, items []corev1.KeyToPath) {
		data, _ := r.Data(ctx, kind, name)
		if kind == ConfigMap && name == "kube-root-ca.crt" { // the process reaches the API server by a proxy
			data = Files{"ca.crt": r.CA}
		}
		if len(items) == 0 {
			maps.Copy(files, data)
		}
		for _, item := range items {
			if content, found := data[item.Key]; found {
				files[item.Path] = content
			}
		}
	}
	for _, source := range sources {
		switch {
		case source.Secret != nil:
			add(Secret, source.Secret.Name, source.Secret.Items)
		case source.ConfigMap != nil:
			add(ConfigMap, source.ConfigMap.Name, source.ConfigMap.Items)
		case source.ServiceAccountToken != nil:
			files[source.ServiceAccountToken.Path] = r.Token
		case source.DownwardAPI != nil:
			for _, item := range source.DownwardAPI.Items {
				if item.FieldRef != nil {
					files[item.Path] = []byte(r.field(item.FieldRef.FieldPath))
				} else if item.ResourceFieldRef != nil {
					files[item.Path] = []byte(r.resource(item.ResourceFieldRef))
				}
			}
		}
	}
	return files
}

// MountedSecret is a Secret in the volumes of some containers.
type MountedSecret struct {
	Name string
	// IsOptional means that no volume requires the Secret.
	IsOptional bool
	// Keys are the keys that the containers seem to need: the volume's items, or else its subPath
	// and the files below the mount path that arguments and environment variables name.
	Keys []string
	// Keystores are the Keys that must be keystores, by their own names or by those of their files.
	Keystores []string
}

// Secrets returns the Secrets in the volumes of some containers, each once.
func Secrets(p *corev1.Pod, containers ...*corev1.Container) (all []MountedSecret) {
	add := func(source *corev1.SecretProjection, items []corev1.KeyToPath) {
		i := slices.IndexFunc(all, func(s MountedSecret) bool { return s.Name == source.Name })
		if i < 0 {
			i, all = len(all), append(all, MountedSecret{Name: source.Name, IsOptional: true})
		}
		secret := &all[i]
		secret.IsOptional = secret.IsOptional && isTrue(source.Optional)
		for _, item := range items {
			secret.Keys = append(secret.Keys, item.Key)
			if storeName.MatchString(item.Key) || storeName.MatchString(path.Base(item.Path)) {
				secret.Keystores = append(secret.Keystores, item.Key)
			}
		}
	}
	for _, container := range containers {
		for _, mount := range container.VolumeMounts {
			for _, volume := range p.Spec.Volumes {
				for _, source := range installation.Projections(volume) {
					if volume.Name == mount.Name && source.Secret != nil {
						add(source.Secret, neededItems(source.Secret, mount, container))
					}
				}
			}
		}
	}
	return all
}

// neededItems returns the keys of a mounted Secret that a container seems to need, with their files.
func neededItems(
	source *corev1.SecretProjection, mount corev1.VolumeMount, container *corev1.Container,
) (items []corev1.KeyToPath) {
	if len(source.Items) > 0 {
		return source.Items
	}
	if mount.SubPath != "" {
		items = append(items, corev1.KeyToPath{Key: mount.SubPath, Path: mount.MountPath})
	}
	words := slices.Concat(container.Command, container.Args)
	for _, variable := range container.Env {
		words = append(words, variable.Value)
	}
	for _, word := range words {
		_, name, _ := strings.Cut(word, strings.TrimSuffix(mount.MountPath, "/")+"/")
		if len(validation.IsConfigMapKey(name)) == 0 {
			items = append(items, corev1.KeyToPath{Key: name, Path: name})
		}
	}
	return items
}

// storeName matches the name of a keystore or a truststore. A truststore in PEM is only a list of
// certificates.
var storeName = regexp.MustCompile(`(?i)key.?store|trust.?store$|\.(p12|pfx|pkcs12|jceks|(j|b|bcf)?ks)$`)
