package admission

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/remote"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// groupByServer divides cases into groups that can share one server of the named target. Only
// fakeapi can need more than one server:
// one serves the removed API versions, the other does not. No group is empty, and the cases keep
// their order.
func groupByServer(name string, cases []*format.LoadedCase) [][]*format.LoadedCase {
	var current, old []*format.LoadedCase
	for _, c := range cases {
		if name == target.FakeAPI && sets.New(format.RemovedVersions()...).HasAny(c.Needs...) {
			old = append(old, c)
		} else {
			current = append(current, c)
		}
	}
	var parts [][]*format.LoadedCase
	for _, part := range [][]*format.LoadedCase{current, old} {
		if len(part) > 0 {
			parts = append(parts, part)
		}
	}
	return parts
}

// shared is a target that this process has started, and that other processes can connect to.
type shared struct {
	target.Target
	owner *remote.Owner
}

// share starts a server for a group of cases. The caller must call close.
func share(ctx context.Context, options target.Options, cases []*format.LoadedCase) (shared, error) {
	options.Needs = target.Needs(cases)
	t, err := target.Open(ctx, options)
	if err != nil {
		return shared{}, err
	}
	owner, err := remote.Serve(t)
	if err != nil {
		return shared{}, errors.Join(err, t.Stop())
	}
	return shared{t, owner}, nil
}

func (s shared) close() error { return errors.Join(s.owner.Close(), s.Stop()) }

// connect connects to a shared target. The caller must call disconnect at the end.
func connect(handover remote.Handover, isExact bool) (server *runner.Server, disconnect func() error, err error) {
	t, err := remote.Connect(handover)
	if err != nil {
		return nil, nil, err
	}
	server, stop, err := runner.Connect(t)
	if err != nil {
		return nil, nil, errors.Join(err, t.Stop())
	}
	server.Strictness = strictness(isExact)
	server.KeepNamespaces = t.Labels() == nil // the server ends with the run
	return server, func() error { return errors.Join(stop(), t.Stop()) }, nil
}

func strictness(exact bool) format.Strictness {
	if exact {
		return format.Exact
	}
	return format.Contract
}
