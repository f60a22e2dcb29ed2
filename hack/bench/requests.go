package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
)

// operation sends one request, or the requests of one call of client-go.
type operation func() error

// request is a row that is measured for each kind, at its usual size and at ten times that size.
type request struct {
	// name has a place for the size.
	name string
	size int
	// prepare creates the objects that the operation needs. What it starts ends with ctx.
	prepare func(ctx context.Context, c kindClient, size int) (operation, error)
}

var requests = []request{
	{"list 1 of %d by label", 200, list(preferred, "name=o7")},
	{"list %d", 200, list(preferred, "")},
	{"list %d as a table", 200, list("application/json;as=Table;v=v1;g=meta.k8s.io", "")},
	{"watch the first %d events", 200, watchList},
	{"patch with %d watchers", 20, patchWatched},
	{"get, with %d containers", 2, get},
	{"update, with %d containers", 2, update},
	{"merge patch, with %d containers", 2, mergePatch},
	{"server-side apply, with %d containers", 2, apply},
}

// requestRows returns the rows of the requests and of discovery.
func requestRows() []row {
	var rows []row
	for _, k := range []kind{deployments, custom} {
		for _, r := range requests {
			for _, size := range []int{r.size, 10 * r.size} {
				prepare := func(ctx context.Context, s *server) (operation, error) {
					c, err := newKindClient(ctx, s, k)
					if err != nil {
						return nil, err
					}
					return r.prepare(ctx, c, size)
				}
				rows = append(rows, requestRow(k.name+": "+fmt.Sprintf(r.name, size), prepare))
			}
		}
	}
	return append(rows,
		requestRow("discovery", discover(0, aggregated)),
		requestRow("discovery of each group version", discover(0, legacy)),
		requestRow("discovery, with 90 CRDs", discover(90, aggregated)),
		requestRow("discovery of each group version, with 90 CRDs", discover(90, legacy)),
	)
}

// busyTime is the CPU time of the server for which a request is repeated. With less, the result would
// depend too much on whether the garbage collector happens to run.
const busyTime = 1500 * time.Millisecond

// requestRow returns a row that repeats an operation until the server has used busyTime.
func requestRow(name string, prepare func(context.Context, *server) (operation, error)) row {
	return row{name: "request: " + name, unit: "µs", measure: func(ctx context.Context, s *server) (float64, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		send, err := prepare(ctx, s)
		if err != nil {
			return 0, err
		}
		if err := send(); err != nil { // the first one fills the caches of both servers
			return 0, err
		}
		var total time.Duration
		count := 0
		for total < busyTime {
			batch := max(count/4, 2)
			cpu, err := s.cpuFor(func() error {
				for range batch {
					if err := send(); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil {
				return 0, err
			}
			total, count = total+cpu, count+batch
		}
		return microseconds(total) / float64(count), nil
	}}
}

// discard sends a request and reads the response. It does not decode the response, which would take
// much longer than the server needs.
func discard(ctx context.Context, request *rest.Request) error {
	body, err := request.Stream(ctx)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, body)
	return errors.Join(err, body.Close())
}

func list(accept, selector string) func(context.Context, kindClient, int) (operation, error) {
	return func(ctx context.Context, c kindClient, size int) (operation, error) {
		namespace, err := c.fill(ctx, size, 2)
		return func() error {
			return discard(ctx, c.request("GET", namespace).SetHeader("Accept", accept).Param("labelSelector", selector))
		}, err
	}
}

func watchList(ctx context.Context, c kindClient, size int) (operation, error) {
	namespace, err := c.fill(ctx, size, 2)
	return func() error { return watchAll(ctx, c, namespace, size) }, err
}

// watchAll reads the objects of a namespace as an informer does.
func watchAll(ctx context.Context, c kindClient, namespace string, objects int) error {
	events, err := c.watch(ctx, namespace, metav1.ListOptions{
		SendInitialEvents: new(true), AllowWatchBookmarks: true,
		ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan,
	})
	if err != nil {
		return err
	}
	defer events.Close()            // the server ends the watch
	return events.skip(objects + 1) // and the bookmark
}

func patchWatched(ctx context.Context, c kindClient, size int) (operation, error) {
	object, err := c.createOne(ctx, 2)
	if err != nil {
		return nil, err
	}
	watches := make([]events, size)
	for i := range watches {
		watches[i], err = c.watch(ctx, object.GetNamespace(), metav1.ListOptions{
			ResourceVersion: object.GetResourceVersion(),
		})
		if err != nil {
			return nil, err
		}
	}
	patch := c.patcher(ctx, object)
	return func() error {
		if err := patch(); err != nil {
			return err
		}
		for _, events := range watches {
			if err := events.skip(1); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

func get(ctx context.Context, c kindClient, size int) (operation, error) {
	object, err := c.createOne(ctx, size)
	return func() error { return discard(ctx, c.requestFor("GET", object)) }, err
}

func update(ctx context.Context, c kindClient, size int) (operation, error) {
	object, err := c.createOne(ctx, size)
	return func() error {
		object.SetAnnotations(map[string]string{"after": object.GetResourceVersion()})
		object, err = c.dynamic.Namespace(object.GetNamespace()).Update(ctx, object, metav1.UpdateOptions{})
		return err
	}, err
}

func mergePatch(ctx context.Context, c kindClient, size int) (operation, error) {
	object, err := c.createOne(ctx, size)
	return c.patcher(ctx, object), err
}

// patcher returns an operation that changes an annotation.
func (c kindClient) patcher(ctx context.Context, object *unstructured.Unstructured) operation {
	count := 0
	return func() error {
		count++
		return discard(ctx, c.requestFor("PATCH", object).SetHeader("Content-Type", string(types.MergePatchType)).
			Body(fmt.Appendf(nil, `{"metadata":{"annotations":{"count":"%d"}}}`, count)))
	}
}

func apply(ctx context.Context, c kindClient, size int) (operation, error) {
	namespace, err := c.server.createNamespace(ctx)
	object, count := c.kind.object("applied", size), 0
	return func() error {
		count++
		object.SetAnnotations(map[string]string{"count": fmt.Sprint(count)})
		_, err := c.dynamic.Namespace(namespace).Apply(ctx, object.GetName(), object,
			metav1.ApplyOptions{FieldManager: "bench"})
		return err
	}, err
}

// discoveryForm is the way in which a client asks for the served resources.
type discoveryForm int

const (
	aggregated discoveryForm = iota // two requests
	legacy                          // a request for each group version
)

// discover returns an operation that reads all resources, after it has created CRDs in 30 groups.
func discover(crds int, form discoveryForm) func(context.Context, *server) (operation, error) {
	return func(ctx context.Context, s *server) (operation, error) {
		for i := range crds {
			if err := s.ensureCRD(ctx, fmt.Sprintf("g%d.example.com", i%30), fmt.Sprint("kind", i)); err != nil {
				return nil, err
			}
		}
		client, err := discovery.NewDiscoveryClientForConfig(s.config)
		if err != nil {
			return nil, err
		}
		client.UseLegacyDiscovery = form == legacy
		return func() error {
			_, _, err := client.ServerGroupsAndResources()
			return err
		}, nil
	}
}
