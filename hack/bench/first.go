package main

import (
	"cmp"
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
	// accept is the Accept header of the writes, if it is not that of the reads.
	accept string
	// read reads all objects of the namespace.
	read func(ctx context.Context, c kindClient, namespace string, objects int) error
}

// onlyMetadata asks for a response that a later read cannot use, whatever its format.
const onlyMetadata = "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io"

var firstReads = []firstRead{
	{name: "50 gets, with 2 containers", objects: 50, containers: 2, read: getEach},
	{name: "50 gets, with 20 containers", objects: 50, containers: 20, read: getEach},
	{name: "list 200", objects: 200, containers: 2, read: listAll},
	{name: "list 2000", objects: 2000, containers: 2, read: listAll},
	{name: "watch the first 200 events", objects: 200, containers: 2, read: watchAll},
	{name: "watch the first 2000 events", objects: 2000, containers: 2, read: watchAll},
	{name: "list 200, written in another format", objects: 200, containers: 2, accept: onlyMetadata, read: listAll},
}

// rounds returns how often the row changes its objects and reads them. The writes take most of the
// time, so large rows have fewer rounds.
func (r firstRead) rounds() int {
	if r.objects*r.containers >= 1000 {
		return 3
	}
	return 7
}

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

// measure returns the CPU time of the reads, without that of the writes. It is the median of the
// rounds, because one run of the garbage collector can take longer than all the reads.
func (r firstRead) measure(ctx context.Context, c kindClient) (time.Duration, error) {
	namespace, err := c.fill(ctx, r.objects, r.containers)
	if err != nil {
		return 0, err
	}
	times := make([]time.Duration, r.rounds())
	for i := range times {
		if err := r.changeEach(ctx, c, namespace); err != nil {
			return 0, err
		}
		times[i], err = c.server.cpuFor(func() error { return r.read(ctx, c, namespace, r.objects) })
		if err != nil {
			return 0, err
		}
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}

// changeEach changes an annotation of each object.
func (r firstRead) changeEach(ctx context.Context, c kindClient, namespace string) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"changed":"%d"}}}`, time.Now().UnixNano())
	return writeEach(r.objects, func(name string) error {
		return discard(ctx, c.request("PATCH", namespace).Name(name).Body(patch).
			SetHeader("Content-Type", string(types.MergePatchType)).
			SetHeader("Accept", cmp.Or(r.accept, c.kind.accept)))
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
