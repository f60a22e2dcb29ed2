package capture

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/process"
)

// concurrencies are the numbers of concurrent reviews to measure with.
var concurrencies = []int{1, 8, 64}

// maxMeasured is the largest number of webhooks to measure. They usually share a server, so more
// measurements take time without new results.
const maxMeasured = 2

const processEnded = "the webhook's process has ended"

// measure measures the response times under load, and how the memory of the process grows.
func measure(ctx context.Context, env *testEnv, in Input, calls []*Call) ([]Load, Memory) {
	var loads []Load
	var measured []*Call
	for _, h := range in.Manifests.Webhooks {
		call := typicalCall(calls, h)
		if call == nil || len(measured) == maxMeasured {
			continue
		}
		measured = append(measured, call)
		reviews := renameCreates(ctx, env, h, calls)
		if len(reviews) == 0 {
			reviews = []*Call{call}
		}
		for _, concurrency := range concurrencies {
			measure := func() Load { return measureLoad(ctx, env.clients[h], reviews, concurrency, in.Limits.Load, 0) }
			load := measure()
			if load.P99 > h.Timeout()/2 { // this machine may have been busy
				load = slices.MinFunc([]Load{load, measure()}, func(a, b Load) int { return cmp.Compare(a.P99, b.P99) })
			}
			if load.Unanswered != nil {
				env.addLastPanic(load.Unanswered)
			}
			loads = append(loads, load)
			if env.server.ExitError() != nil {
				return loads, Memory{NotMeasured: processEnded}
			}
			if load.P99 > h.Timeout()/2 { // more reviews at once take even longer
				break
			}
		}
	}
	if len(measured) == 0 {
		return nil, Memory{NotMeasured: "the webhook answered no review"}
	}
	memory, last := measureMemory(ctx, env, measured[0], in.Limits)
	if last.Unanswered != nil && env.server.ExitError() != nil {
		env.addLastPanic(last.Unanswered)
		loads = append(loads, last)
	}
	return loads, memory
}

// renameCreates sends CREATE reviews that the webhook answered before again, one after the other and each with another
// name, and returns the answered calls. It returns nil if the webhook answers equal reviews differently.
func renameCreates(ctx context.Context, env *testEnv, h *manifests.Webhook, calls []*Call) []*Call {
	const number = 8
	var creates []*Call
	for _, c := range calls {
		if c.Webhook != h || !c.HasResponse() {
			continue
		}
		if !c.isRepeatable() {
			return nil
		}
		if c.isCreate() || c.Variant == CreateDenied || c.Variant == Varied && c.Request()["operation"] == "CREATE" {
			creates = append(creates, c)
		}
	}
	if len(creates) == 0 {
		return nil
	}
	s := &sender{env: env}
	for i := range number {
		c := s.sendChange(ctx, creates[i*len(creates)/number], change{
			variant: Create, title: "with another name", edit: func(review map[string]any) {
				request := requestOf(review)
				name := fmt.Sprintf("%v-%d", request["name"], i)
				request["name"], metadataOf(objectOf(review))["name"] = name, name
				request["dryRun"] = h.HasSideEffects()
			},
		})
		c.PatchedObject() // apply the patch now, because measureLoad calls HasSameResult concurrently
	}
	return slices.DeleteFunc(s.calls, func(c *Call) bool { return !c.HasResponse() })
}

// sendBursts sends many CREATE reviews at once to each webhook that asks the API server for each of them: clients limit
// their own requests, by default to 5 per second. It returns a call that timed out for each webhook that has one.
func sendBursts(ctx context.Context, env *testEnv, calls []*Call) []*Call {
	const number = 100 // as when a Deployment gets this number of replicas
	var slow []*Call
	done := map[*manifests.Webhook]bool{}
	for _, c := range slices.Backward(calls) { // the pods of a ReplicaSet come after others
		if done[c.Webhook] || !c.Allowed() || !c.isCreate() && c.Variant != OtherUser ||
			c.Request()["operation"] != "CREATE" {
			continue
		}
		send := func(i int) *Call {
			burst := &Call{Webhook: c.Webhook, Variant: Burst, Base: c, Review: copyReview(c.Review),
				Title: fmt.Sprintf("%s (one of %d at once)", c.Title, number)}
			name := fmt.Sprintf("gatehouse-%d", i)
			requestOf(burst.Review)["name"], metadataOf(burst.Object())["name"] = name, name
			requestOf(burst.Review)["dryRun"] = c.Webhook.HasSideEffects()
			client, h := env.clients[c.Webhook], c.Webhook
			burst.Exchange = client.Post(ctx, h.Path(), h.Timeout(), encodeJSON(burst.Review))
			return burst
		}
		before := len(env.proxy.Requests())
		if first := send(0); len(env.proxy.Requests()) == before || !first.HasResponse() {
			continue
		}
		done[c.Webhook] = true
		answers := make([]*Call, number)
		var sending sync.WaitGroup
		for i := range answers {
			sending.Go(func() { answers[i] = send(i + 1) })
		}
		sending.Wait()
		if i := slices.IndexFunc(answers, func(c *Call) bool { return c.Fault == exchange.TimedOut }); i >= 0 {
			slow = append(slow, answers[i])
		}
	}
	return slow
}

// measureLoad sends the reviews of calls repeatedly and at the same time, each time with a new uid. It stops after the
// limit or, if number is not 0, after that number of reviews.
func measureLoad(
	ctx context.Context, client *exchange.Client, calls []*Call, concurrency int, limit time.Duration, number int,
) Load {
	load := Load{Webhook: calls[0].Webhook, Concurrency: concurrency}
	bodies, bodyUIDs := make([][]byte, len(calls)), make([][]byte, len(calls))
	for i, c := range calls {
		bodies[i], bodyUIDs[i] = loadReview(c)
	}
	var mu sync.Mutex // protects load and times
	var times []time.Duration
	var started atomic.Int64
	end := time.Now().Add(limit)
	isDone := func(sentByWorker int) bool {
		if number > 0 {
			return started.Add(1) > int64(number) || !time.Now().Before(end)
		}
		return sentByWorker > 0 && !time.Now().Before(end) // each worker sends at least one review
	}
	post := func(c *Call, body []byte) *Call {
		return &Call{
			Exchange: client.Post(ctx, c.Webhook.Path(), c.Webhook.Timeout(), body),
			Webhook:  c.Webhook, Variant: c.Variant, Review: c.Review, Base: c,
			Title: fmt.Sprintf("%s (%d concurrent reviews)", c.Title, concurrency),
		}
	}
	send := func(i int) {
		c, uid := calls[i], exchange.NewUID()
		x := post(c, bytes.ReplaceAll(bodies[i], bodyUIDs[i], []byte(uid)))
		isOther := len(calls) > 1 && x.Allowed() && !x.HasSameResult(c)
		mu.Lock()
		defer mu.Unlock()
		times = append(times, x.Took)
		switch {
		case !x.HasResponse() && load.Unanswered == nil:
			load.Unanswered = x
		// API servers do not check the uid in v1beta1.
		case x.HasResponse() && load.WrongUID == nil &&
			!slices.Contains([]string{"", uid}, string(x.Answer.Response.UID)):
			load.WrongUID = x
		case isOther && load.OtherResult == nil:
			load.OtherResult = x
		// The objects of other requests no longer exist.
		case c.isCreate() && x.HasResponse() && x.Allowed() != c.Allowed() && load.OtherDecision == nil:
			load.OtherDecision = x
		}
	}
	var workers sync.WaitGroup
	for worker := range concurrency {
		workers.Go(func() {
			for i := 0; !isDone(i) && ctx.Err() == nil; i++ {
				send((worker + i) % len(calls))
			}
		})
	}
	workers.Wait()
	if c := load.OtherResult; c != nil && !post(c.Base, c.Sent).HasSameResult(c.Base) {
		load.OtherResult = nil // the result depends on something else, such as the time
	}
	slices.Sort(times)
	load.Reviews = len(times)
	load.P50, load.P95, load.P99 = percentile(times, 50), percentile(times, 95), percentile(times, 99)
	return load
}

// loadReview returns a review in JSON and its uid. The review is a dry run if the webhook has side
// effects.
func loadReview(c *Call) (body, uid []byte) {
	review := copyReview(c.Review)
	if c.Webhook.HasSideEffects() {
		requestOf(review)["dryRun"] = true
	}
	return encodeJSON(review), fmt.Append(nil, requestOf(review)["uid"])
}

func percentile(sorted []time.Duration, p int) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, len(sorted)*p/100)]
}

// memorySteps is the number of steps in which the reviews are sent. The memory is read after each.
const memorySteps = 10

// measureMemory sends many reviews and reads the memory of the process in between. The measurement
// is valid if at least half of the steps are done within the limit. It also returns the last load.
func measureMemory(ctx context.Context, env *testEnv, c *Call, limits Limits) (m Memory, last Load) {
	if _, err := env.server.Memory(); errors.Is(err, process.ErrNotStarted) {
		m.NotMeasured = "Gatehouse measures the memory only if it starts the webhook's process: see run in gatehouse.yaml"
		return m, last
	} else if err != nil {
		m.NotMeasured = err.Error()
		return m, last
	}
	start := time.Now()
	step, total := max(limits.MemoryReviews/memorySteps, 1), 0
	for len(m.Bytes) < memorySteps {
		// Give up early if the webhook is too slow to complete half of the steps.
		limit := min(limits.Memory, limits.Memory*time.Duration(len(m.Bytes)+1)/(memorySteps/2-1))
		last = measureLoad(ctx, env.clients[c.Webhook], []*Call{c}, 8, limit-time.Since(start), step)
		total += last.Reviews
		if last.Reviews < step {
			break
		}
		bytes, err := env.server.Memory()
		if err != nil {
			m.NotMeasured = err.Error()
			return m, last
		}
		m.Reviews, m.Bytes = append(m.Reviews, total), append(m.Bytes, bytes)
	}
	if len(m.Bytes) < memorySteps/2 {
		m.NotMeasured = fmt.Sprintf("the measurement needs %d reviews within %s, but the first %d took %s",
			limits.MemoryReviews/2, limits.Memory, total, time.Since(start).Round(time.Millisecond))
	}
	return m, last
}
