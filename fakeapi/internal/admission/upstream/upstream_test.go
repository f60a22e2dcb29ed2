package upstream

import (
	"context"
	"flag"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"
)

// requestsPerCluster is the number of requests that are sent to each cluster.
const requestsPerCluster = 20

func TestMain(m *testing.M) {
	flags := flag.NewFlagSet("klog", flag.ContinueOnError)
	klog.InitFlags(flags)
	_ = flags.Set("logtostderr", "false")
	_ = flags.Set("stderrthreshold", "FATAL")
	utilruntime.ErrorHandlers = nil // they log, and wait
	os.Exit(m.Run())
}

// TestRandomRequests sends random requests to random clusters, and compares the outcomes of both chains. The
// environment variable REQUESTS is the number of requests, and SEED is the seed of the first cluster. By default,
// half of the clusters are new in each run.
func TestRandomRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it sends many inputs")
	}
	if os.Getenv("REQUESTS") == "" && os.Getenv("SEED") == "" {
		compare(t, 1, 50)
		compare(t, time.Now().UnixMilli(), 50)
		return
	}
	compare(t, number(t, "SEED", 1), max(1, number(t, "REQUESTS", 1)/requestsPerCluster))
}

func number(t *testing.T, variable string, byDefault int64) int64 {
	text := os.Getenv(variable)
	if text == "" {
		return byDefault
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// compare compares both chains for the clusters with these seeds.
func compare(t *testing.T, firstSeed, clusters int64) {
	var next, requests atomic.Int64
	next.Store(firstSeed - 1)
	start := time.Now()
	var workers sync.WaitGroup
	for range 8 * runtime.GOMAXPROCS(0) { // the plugins need some time to start
		server := newWebhookServer(t)
		workers.Go(func() {
			for seed := next.Add(1); seed < firstSeed+clusters && !t.Failed(); seed = next.Add(1) {
				compareCluster(t, server, uint64(seed))
				requests.Add(requestsPerCluster)
			}
		})
	}
	workers.Wait()
	t.Logf("%d requests to %d clusters in %s, seeds %d to %d", requests.Load(), clusters,
		time.Since(start).Round(time.Second), firstSeed, firstSeed+clusters-1)
}

// compareCluster sends requests to a random cluster. It reports the first difference, with as few configurations as
// possible.
func compareCluster(t *testing.T, server *webhookServer, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	c := (&generator{Rand: r, server: server}).cluster()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	theirs, err := newTheirs(ctx, c)
	if err != nil {
		t.Error(err)
		return
	}
	ours := newOurs(t, c)
	for range requestsPerCluster {
		q := randomRequest(r)
		if reflect.DeepEqual(send(ctx, theirs, q, server), send(ctx, ours, q, server)) {
			continue
		}
		theirs, ours, differ := difference(t, c, q, server)
		if !differ {
			continue
		}
		_, missing := c.Namespace(ctx, q.Namespace)
		c = shrink(c, func(smaller *cluster) bool {
			if _, err := smaller.Namespace(ctx, q.Namespace); err != nil && missing == nil {
				return false
			}
			want, got, differ := difference(t, smaller, q, server)
			if differ {
				theirs, ours = want, got
			}
			return differ
		})
		t.Errorf("SEED=%d: different outcomes (-theirs +ours):\n%s\nAs a file of fixtures:\n%s",
			seed, gocmp.Diff(theirs, ours), fixture(c, q, theirs, ours))
		return
	}
}

// difference returns the outcomes of a request in both chains, and whether they differ. The chain of k8s.io/apiserver
// evaluates policies in any order, and calls validating webhooks at the same time, so there may be several right
// outcomes.
func difference(t *testing.T, c *cluster, q request, server *webhookServer) (theirs, ours outcome, differ bool) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ours = send(ctx, newOurs(t, c), q, server)
	const orders, attempts = 20, 50
	for range orders {
		chain, err := newTheirs(ctx, c)
		if err != nil {
			t.Error(err)
			return outcome{}, outcome{}, false
		}
		for range attempts {
			theirs = send(ctx, chain, q, server)
			if reflect.DeepEqual(theirs, ours) {
				return theirs, ours, false
			}
		}
	}
	return theirs, ours, true
}

// shrink removes objects from a cluster as long as the result is still wrong.
func shrink(c *cluster, isWrong func(*cluster) bool) *cluster {
	for field := range reflect.TypeFor[cluster]().NumField() {
		for i := reflect.ValueOf(c).Elem().Field(field).Len() - 1; i >= 0; i-- {
			smaller := *c
			list := reflect.ValueOf(&smaller).Elem().Field(field)
			list.Set(reflect.AppendSlice(list.Slice3(0, i, i), list.Slice(i+1, list.Len())))
			if isWrong(&smaller) {
				c = &smaller
			}
		}
	}
	return c
}
