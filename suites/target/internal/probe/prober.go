package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// Prober waits until writes are in effect.
type Prober struct {
	sentinels *sentinels
	monitor   *cluster.Monitor
	// found holds the results of TryMechanisms. No lock protects it, so TryMechanisms must not run
	// at the same time as WaitUntilEffective.
	found map[model.Mechanism]reports.Probe
	// effects has a key for each effect that a round has seen.
	effects *sync.Map
	// confirmations is the number of additional responses in a row that must show a change before
	// it counts as in effect. See ForAllServers.
	confirmations int

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	rounds sync.WaitGroup // the workers that run

	mu    sync.Mutex             // held while a worker starts, and while the prober closes
	pools map[string]*workerPool // by the probe's name
}

// New returns a Prober that labels its objects with the run id. server describes the API server,
// including the results of TryMechanisms and TryCluster if another Prober has already called them.
// The caller must call Close.
func New(config *rest.Config, monitor *cluster.Monitor, run string, server reports.TargetInfo) (*Prober, error) {
	config, err := monitor.Wrap(config)
	if err != nil {
		return nil, err
	}
	s, err := newSentinels(config, run, server)
	if err != nil {
		return nil, err
	}
	p := &Prober{
		sentinels: s, monitor: monitor, found: server.Probes, effects: &sync.Map{}, pools: map[string]*workerPool{},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p, nil
}

// ForAllServers returns a second Prober, for a cluster that may have several API servers behind a
// load balancer. It opens a new connection for each request, and waits until all responses have
// shown a change for two seconds. The arguments are those of New. The caller must call Close.
func (p *Prober) ForAllServers(config *rest.Config, run string, server reports.TargetInfo) (*Prober, error) {
	config = cluster.OnNewConnection(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return closing{next} })
	all, err := New(config, p.monitor, run, server)
	if err != nil {
		return nil, err
	}
	all.effects = p.effects
	all.confirmations = int(2 * time.Second / confirmationPause) // API servers reload policies once a second
	return all, nil
}

// closing gives each request its own connection.
type closing struct{ next http.RoundTripper }

func (c closing) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Close = true
	return c.next.RoundTrip(r)
}

// Monitor implements runner.Monitored.
func (p *Prober) Monitor() *cluster.Monitor { return p.monitor }

// WaitUntilEffective implements target.Target.
func (p *Prober) WaitUntilEffective(ctx context.Context, resources ...schema.GroupResource) error {
	group, ctx := errgroup.WithContext(ctx)
	probes, err := p.probesOf(ctx, resources)
	if err != nil {
		return fmt.Errorf("prepare to check that changes are in effect: %w", err)
	}
	errs := make([]error, len(probes))
	for i, probe := range probes {
		group.Go(func() error {
			errs[i] = p.poolFor(probe).wait(ctx)
			if errors.Is(errs[i], cluster.ErrUnconfirmed) {
				return nil // the other probes go on
			}
			return errs[i]
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return cmp.Or(errs...)
}

// Close stops all rounds. The sentinels stay. It may be called more than once.
func (p *Prober) Close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.rounds.Wait()
}
