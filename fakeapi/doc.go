// Package fakeapi runs a Kubernetes API server inside a Go test or program. It serves the REST API of
// Kubernetes v1.37 with admission (webhooks and policies), role-based access control, audit and
// watches. Objects are in memory, so it needs no etcd. It listens on the loopback interface with TLS.
// Every Kubernetes client can use it: kubectl, client-go, controller-runtime, Helm.
//
// A test starts a server and creates its clients from [Server.RESTConfig]:
//
//	server, err := fakeapi.Start(t.Context(), fakeapi.Options{Load: []string{"testdata/crds", "testdata/objects.yaml"}})
//	if err != nil {
//		t.Fatal(err)
//	}
//	t.Cleanup(server.Stop)
//	client, err := kubernetes.NewForConfig(server.RESTConfig())
//
// # One server for each test
//
// A server starts in a fraction of a second, and needs little memory. So each test can have its
// own server, and no test needs to clean up after another. Hundreds of servers can run in one process.
// [Server.Stop] ends all watches and all goroutines of the server. It does not close the client's side
// of a connection.
//
// # Controllers
//
// The server is not a cluster. It does not schedule pods, or create the pods of a Deployment. A
// test that needs the result of a controller writes it itself, for example the status of a Job.
// Objects are deleted with their owners only if [Options.GarbageCollector] is set.
//
// The server itself does five tasks of controllers, because the API depends on them:
//   - The objects in a deleted namespace are deleted, and then the namespace.
//   - The custom resources of a deleted CustomResourceDefinition are deleted, and then the CRD.
//   - A deleted PersistentVolume, PersistentVolumeClaim or VolumeAttributesClass goes away when nothing uses it.
//   - A ClusterRole with an aggregationRule gets the rules of the roles that it selects.
//   - A ValidatingAdmissionPolicy gets the result of its type check in its status.
//
// [API.WithoutControllerManager] turns off all of these except the deletion of custom resources.
//
// As in a cluster, admission sees these writes, and those for the status of CRDs and the
// IPAddresses of Services. A policy or webhook that matches too much can deny them. The last three
// tasks in the list finish before the client gets its response, unless they call a webhook.
//
// The manual lists the differences from a kube-apiserver:
// https://github.com/gatehouse-dev/gatehouse/blob/main/docs/fakeapi-differences.md
//
// # Admission
//
// Configure webhooks and policies through the API, as in a cluster. They take effect with the next
// request: a test does not have to wait. If a webhook has a clientConfig.url, the server calls that URL,
// for example the one of an [net/http/httptest.Server]. If it has a clientConfig.service, set its handler
// in [Admission.Handlers], or its address in [Options.ServiceAddresses].
//
// The admission plugins that are built into a kube-apiserver run too. For example, PodSecurity rejects a
// privileged pod in a namespace with the label pod-security.kubernetes.io/enforce=restricted.
// [Admission.EnablePlugins] and [Admission.DisablePlugins] select the plugins.
//
// [Server.Decisions] returns which webhooks and policies the server considered for a request, and why
// it called them or not. For custom resources, it also returns the results of the validation rules of
// their CRD. [Options.Explain] prints the same as text.
//
// # Time
//
// With [Options.InMemory], the server and its clients can run in a [testing/synctest] bubble. There a
// test can skip hours, and wait until all goroutines are idle instead of polling:
//
//	synctest.Test(t, func(t *testing.T) {
//		server, err := fakeapi.Start(t.Context(), fakeapi.Options{InMemory: true})
//		...
//		defer server.Stop()
//		time.Sleep(10 * time.Hour) // the controller resyncs
//		synctest.Wait()
//
// # Restarts
//
// [Server.Restart] closes all connections and keeps the objects. With
// [Storage.Dir], a server in a later process also has them.
//
// # Global settings
//
// Importing this package limits the size of JSON patches for the whole process. Package manifest
// says why.
package fakeapi
