package properties

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"
)

func referenceFaults() []fault {
	const palette = "{apiVersion: v1, kind: ConfigMap, metadata: {name: green}, data: {code: 0f0}}"
	return []fault{
		{rule: "removable.references", name: "needs another object until the end", want: "after samples.setup was deleted", setup: palette,
			validate: func(r *review) {
				_, err := r.client.CoreV1().ConfigMaps(r.Namespace).Get(r.http.Context(), "green", metav1.GetOptions{})
				r.denyIf(err != nil && r.object != nil && !(r.isDeleting() && r.isFixed), "unknown color")
			}},
		{rule: "consistent.caches", name: "trusts its informer", want: "right after its namespace",
			validate: func(r *review) {
				factory, _ := r.shared.LoadOrStore("factory", informers.NewSharedInformerFactory(r.client, 0))
				namespaces := factory.(informers.SharedInformerFactory).Core().V1().Namespaces().Lister()
				factory.(informers.SharedInformerFactory).Start(wait.NeverStop)
				factory.(informers.SharedInformerFactory).WaitForCacheSync(wait.NeverStop)
				_, err := namespaces.Get(r.Namespace)
				r.denyIf(err != nil && !r.isFixed, "unknown namespace")
			}, serve: func(*server) {}},
	}
}
