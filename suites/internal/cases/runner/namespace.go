package runner

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// namespaceTimeout is how long the server may take to create the default objects in a new
// namespace.
const namespaceTimeout = 30 * time.Second

// uniqueName returns a DNS label for ${case}: the end of the case's id, which makes it readable,
// and a random suffix.
func uniqueName(id string) string {
	name := strings.ToLower(id[strings.LastIndex(id, "/")+1:])
	name = strings.Trim(strings.Map(func(r rune) rune {
		if (r >= 'a' && r <= 'z') || (r >= '0' && r <= '9') {
			return r
		}
		return '-'
	}, name), "-")
	if len(name) > 20 {
		name = strings.TrimRight(name[:20], "-")
	}
	if name == "" || name[0] < 'a' {
		name = "c" + name
	}
	return name + "-" + utilrand.String(6)
}

// createNamespace creates the case's namespace and waits until controllers have created the default
// objects in it. Otherwise, the case could observe their creation.
func (s *Runner) createNamespace(ctx context.Context, name string, settings format.Namespace) error {
	// Most cases select their namespace by the label with its name, which not every server adds.
	labels := map[string]string{cluster.ManagedByLabel: cluster.Manager, corev1.LabelMetadataName: name}
	maps.Copy(labels, s.target.Info().Cluster.NamespaceLabels)
	maps.Copy(labels, s.target.Labels())
	maps.Copy(labels, settings.Labels)
	namespace := corev1.Namespace{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels, Annotations: settings.Annotations},
	}
	if _, err := s.client.Post(ctx, "/api/v1/namespaces", namespace); err != nil {
		return fmt.Errorf("create the case's namespace: %w", err)
	}
	defaultObjects, err := s.defaultObjects(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, namespaceTimeout)
	defer cancel()
	for _, path := range defaultObjects {
		err := wait.PollUntilContextCancel(ctx, 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			return s.exists(ctx, "/api/v1/namespaces/"+name+path)
		})
		if err != nil {
			return fmt.Errorf("wait for %s in the case's namespace: %w", path, err)
		}
	}
	if s.waitsLong {
		time.Sleep(time.Second) // the cluster's own controllers may add more objects, such as quotas
	}
	return nil
}

// findDefaultObjects returns the objects that controllers create in every namespace, as paths below
// the namespace. It looks for them in kube-public, in which users hardly create objects.
func (s *Runner) findDefaultObjects(ctx context.Context) ([]string, error) {
	var found []string
	for _, path := range []string{"/serviceaccounts/default", "/configmaps/kube-root-ca.crt"} {
		there, err := s.exists(ctx, "/api/v1/namespaces/kube-public"+path)
		if err != nil {
			return nil, err
		}
		if there {
			found = append(found, path)
		}
	}
	return found, nil
}

func (s *Runner) exists(ctx context.Context, path string) (bool, error) {
	a, err := s.client.Do(ctx, &client.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return false, err
	}
	return a.Code == http.StatusOK, nil
}
