package contract_test

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func cacheBugs() []Bug {
	const key, want = "validate.example.com create-right-after-namespace", "moment later: unknown namespace"
	pods := Rule("CREATE", "v1", "pods") // a widget needs its shelf, which a new namespace lacks
	trustsCache := func(r *Review) {
		_, isKnown := r.Shared.Load(r.Namespace)
		r.DenyIf(!isKnown && !r.IsFixed, "unknown namespace")
	}
	return []Bug{
		{Rule: "consistent.caches", Name: "trusts its informer", Key: key, Want: want,
			Admitted: Pod, Rules: pods,
			Validate: trustsCache, Start: cachesNamespaces(0)},
		{Rule: "consistent.caches", Name: "trusts a slow informer", Key: key, Want: want,
			Admitted: Pod, Rules: pods,
			Validate: trustsCache, Start: cachesNamespaces(700 * time.Millisecond)},
	}
}

// cachesNamespaces imitates an informer that puts the name of each namespace into Server.Shared,
// some time after the proxy has let its event through.
func cachesNamespaces(lag time.Duration) func(*Server) {
	return func(s *Server) {
		s.AwaitInformers = func(ctx context.Context) {
			namespaces, err := s.Client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
			Must(err)
			for _, namespace := range namespaces.Items {
				s.AfterFunc(lag, func() { s.Shared.Store(namespace.Name, nil) })
			}
		}
	}
}
