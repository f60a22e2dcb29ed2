package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// firstRead is a row that reads objects for the first time after they have changed, as a test
// mostly does.
type firstRead struct {
	name                string
	objects, containers int
	// read reads all objects of the namespace.
	read func(ctx context.Context, c kindClient, namespace string, objects int) error
}

var firstReads = []firstRead{
	{"50 gets, with 2 containers", 50, 2, getEach},
	{"50 gets, with 20 containers", 50, 20, getEach},
	{"list 200", 200, 2, listAll},
	{"list 2000", 2000, 2, listAll},
	{"watch the first 200 events", 200, 2, watchAll},
	{"watch the first 2000 events", 2000, 2, watchAll},
}

// rounds is the number of times that a row changes its objects and reads them. The result is the
// median, because one run of the garbage collector can take longer than all the reads.
const rounds = 5

// firstReadRows returns the rows of firstReads for each kind.
func firstReadRows() []row {
	var rows []row
	for _, k := range []kind{deployments, deploymentsAsJSON, custom} {
		for _, r := range firstReads {
			measure := func(ctx context.Context, s *server) (float64, error) {
				c, err := newKindClient(ctx, s, k)
				if err != nil {
					return 0, err
				}
				cpu, err := r.measure(ctx, c)
				return cpu.Seconds() * 1e3, err
			}
			rows = append(rows, row{name: "after a write: " + k.name + ": " + r.name, unit: "ms", measure: measure})
		}
	}
	return rows
}

// measure returns the CPU time of the reads, without that of the writes.
func (r firstRead) measure(ctx context.Context, c kindClient) (time.Duration, error) {
	namespace, err := c.fill(ctx, r.objects, r.containers)
	if err != nil {
		return 0, err
	}
	times := make([]time.Duration, rounds)
	for i := range times {
		if err := c.changeEach(ctx, namespace, r.objects); err != nil {
			return 0, err
		}
		times[i], err = c.server.cpuFor(func() error { return r.read(ctx, c, namespace, r.objects) })
		if err != nil {
			return 0, err
		}
	}
	slices.Sort(times)
	return times[rounds/2], nil
}

// changeEach changes an annotation of the objects that fill has created.
func (c kindClient) changeEach(ctx context.Context, namespace string, objects int) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"changed":"%d"}}}`, time.Now().UnixNano())
	return writeEach(objects, func(name string) error {
		return discard(ctx, c.request("PATCH", namespace).Name(name).
			SetHeader("Content-Type", string(types.MergePatchType)).Body(patch))
	})
}

func getEach(ctx context.Context, c kindClient, namespace string, objects int) error {
	for i := range objects {
		if err := discard(ctx, c.request("GET", namespace).Name(objectName(i))); err != nil {
			return err
		}
	}
	return nil
}

func listAll(ctx context.Context, c kindClient, namespace string, _ int) error {
	return discard(ctx, c.request("GET", namespace))
}
