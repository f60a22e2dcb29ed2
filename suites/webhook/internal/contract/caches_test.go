package contract_test

import (
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"

	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func cacheBugs() []Bug {
	return []Bug{
		{Rule: "consistent.caches", Name: "trusts its informer",
			Key: "validate.example.com create-right-after-namespace", Want: "moment later: unknown namespace",
			Validate: func(r *Review) {
				factory, _ := r.Shared.LoadOrStore("factory", informers.NewSharedInformerFactory(r.Client, 0))
				namespaces := factory.(informers.SharedInformerFactory).Core().V1().Namespaces().Lister()
				factory.(informers.SharedInformerFactory).Start(wait.NeverStop)
				factory.(informers.SharedInformerFactory).WaitForCacheSync(wait.NeverStop)
				_, err := namespaces.Get(r.Namespace)
				r.DenyIf(err != nil && !r.IsFixed, "unknown namespace")
			}, Serve: func(*Server) {}},
	}
}
