package contract

import (
	"bytes"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"
)

func referenceFaults() []fault {
	const palette = "{apiVersion: v1, kind: ConfigMap, metadata: {name: green}, data: {code: 0f0}}"
	return []fault{
		{rule: "removable.references", name: "needs another object until the end",
			key: "validate.example.com Widget finalize-without-setup", want: "deleted first: unknown color",
			setup: palette,
			validate: func(r *review) {
				_, err := r.client.CoreV1().ConfigMaps(r.Namespace).Get(r.http.Context(), "green", metav1.GetOptions{})
				r.denyIf(err != nil && r.object != nil && !(r.isDeleting() && r.isFixed), "unknown color")
			}},
		{rule: "removable.references", name: "does not protect an object that it needs", setup: palette,
			key: "validate.example.com Widget finalize-without-setup", want: "deleted first: unknown color",
			replace: []string{widgets, widgets + `, {operations: [DELETE], apiGroups: [""], apiVersions: [v1], ` +
				`resources: [configmaps]}`},
			validate: func(r *review) {
				if r.Kind.Kind == "ConfigMap" {
					path := "/apis/example.com/v1/namespaces/" + r.Namespace + "/widgets"
					list, _ := r.client.RESTClient().Get().AbsPath(path).DoRaw(r.http.Context())
					r.denyIf(r.isFixed && bytes.Contains(list, []byte("green")), "a widget has this color")
					return
				}
				_, err := r.client.CoreV1().ConfigMaps(r.Namespace).Get(r.http.Context(), "green", metav1.GetOptions{})
				r.denyIf(err != nil && r.object != nil, "unknown color")
			}},
		{rule: "consistent.caches", name: "trusts its informer",
			key: "validate.example.com create-right-after-namespace", want: "moment later: unknown namespace",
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
