package main

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// afterAdding returns a measurement that first calls add to fill the server with unrelated objects,
// and then calls relativeCreate.
func afterAdding(add func(ctx context.Context, s *server) error) func(context.Context, *server) (float64, error) {
	return func(ctx context.Context, s *server) (float64, error) {
		if err := add(ctx, s); err != nil {
			return 0, err
		}
		return relativeCreate(ctx, s)
	}
}

// relativeCreate returns the CPU time that s needs to create a ConfigMap, divided by the time that
// a newly started fake API server needs. The servers take turns, so that the result does not depend
// on the current speed of the machine.
func relativeCreate(ctx context.Context, s *server) (ratio float64, err error) {
	namespace, err := s.createNamespace(ctx)
	if err != nil {
		return 0, err
	}
	baseline, err := startFake(ctx, s.baselineProgram)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, baseline.stop()) }()
	const batch = 100
	createBatch := func(s *server, namespace string) error {
		client := s.client.CoreV1().ConfigMaps(namespace)
		for range batch {
			if _, err := client.Create(ctx, configMap(), metav1.CreateOptions{}); err != nil {
				return err
			}
		}
		return nil
	}
	var used []usage // the usage of the new server after each turn
	turns := s.creates / batch
	cpu, _, err := s.repeat(turns, func() error {
		createErr := errors.Join(createBatch(s, namespace), createBatch(baseline, metav1.NamespaceDefault))
		now, err := baseline.usage()
		used = append(used, now)
		return errors.Join(createErr, err)
	})
	if err != nil {
		return 0, err
	}
	last := len(used) - 1 // repeat starts with some turns that it does not measure
	return float64(turns) * float64(cpu) / float64(used[last].cpu-used[last-turns].cpu), nil
}
