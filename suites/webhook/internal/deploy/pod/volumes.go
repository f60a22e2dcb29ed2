package pod

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
)

// AccountDir is the directory with the token of the service account.
const AccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// Files are the contents of files by their relative paths.
type Files = map[string][]byte

// Mount is a volume in a container.
type Mount struct {
	// Path is where the container has it.
	Path string
	// SubPath is the file or the directory of the volume that is at Path, or "" for all of it.
	SubPath string
	// Files returns what the volume has now. It is nil for a directory that is empty at first.
	Files func(context.Context) Files
}

func (r *reader) readMounts() {
	for _, mount := range r.container.VolumeMounts {
		i := slices.IndexFunc(r.pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
		if i < 0 { // the API server rejects the workload
			continue
		}
		volume := r.pod.Spec.Volumes[i]
		added := Mount{Path: path.Clean("/" + mount.MountPath), SubPath: mount.SubPath}
		if sources := manifests.Projections(volume); sources != nil {
			added.Files = func(ctx context.Context) Files { return r.project(ctx, sources) }
		} else if volume.EmptyDir == nil {
			r.omit("the volume %s is an empty directory", volume.Name)
		}
		r.out.Mounts = append(r.out.Mounts, added)
		isSame := func(other corev1.VolumeMount) bool { return other.Name == mount.Name }
		for _, first := range r.pod.Spec.InitContainers {
			if added.Files == nil && slices.ContainsFunc(first.VolumeMounts, isSame) {
				r.out.Preparer = first.Name
			}
		}
	}
	hasToken := slices.ContainsFunc(r.out.Mounts, func(m Mount) bool { return m.Path == AccountDir })
	if wanted := r.pod.Spec.AutomountServiceAccountToken; !hasToken && (wanted == nil || *wanted) {
		r.out.Mounts = append(r.out.Mounts, AccountMount(r.pod.Namespace, r.Source))
	}
}

// AccountMount returns the volume with the token of a service account in a namespace.
func AccountMount(namespace string, source Source) Mount {
	return Mount{Path: AccountDir, Files: func(context.Context) Files {
		return Files{"token": source.Token, "ca.crt": source.CA, "namespace": []byte(namespace)}
	}}
}

// project returns the files of some sources.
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

// MountedSecret is a Secret in a volume of a container.
type MountedSecret struct {
	Name       string
	IsOptional bool
	// Keys are those that the volume lists, or that arguments and variables name as files.
	Keys []string
}

// Secrets returns the Secrets in the volumes of a container.
func Secrets(p *corev1.Pod, container *corev1.Container) (all []MountedSecret) {
	words := slices.Concat(container.Command, container.Args)
	for _, variable := range container.Env {
		words = append(words, variable.Value)
	}
	for _, mount := range container.VolumeMounts {
		for _, volume := range p.Spec.Volumes {
			for _, source := range manifests.Projections(volume) {
				if volume.Name == mount.Name && source.Secret != nil {
					all = append(all, mountedSecret(source.Secret, mount, words))
				}
			}
		}
	}
	return all
}

func mountedSecret(source *corev1.SecretProjection, mount corev1.VolumeMount, words []string) MountedSecret {
	secret := MountedSecret{Name: source.Name, IsOptional: isTrue(source.Optional)}
	for _, item := range source.Items {
		secret.Keys = append(secret.Keys, item.Key)
	}
	if len(source.Items) > 0 {
		return secret
	}
	if mount.SubPath != "" {
		secret.Keys = append(secret.Keys, mount.SubPath)
	}
	for _, word := range words {
		_, name, _ := strings.Cut(word, strings.TrimSuffix(mount.MountPath, "/")+"/")
		if len(validation.IsConfigMapKey(name)) == 0 {
			secret.Keys = append(secret.Keys, name)
		}
	}
	return secret
}
