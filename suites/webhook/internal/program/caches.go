package program

import (
	"cmp"
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file waits until the program has reacted to Gatehouse's writes. The proxy shows when the
// events have reached the program, and when it sends no more requests. It cannot show when the caches
// have the events. So where a slow cache could change a verdict, a full wait comes first: it lasts
// Waits.Caches from the write.

// pace is what a run has learned about the speed of a program.
type pace struct {
	// quietAt is the Activity.Count at which the program was last found quiet.
	quietAt int
	// timeouts counts the last waits in a row in which the program did not become quiet.
	timeouts int
	// slowness says why each wait for caches is a full one, or is "".
	slowness string
}

// CatchUp waits until the program's watches have delivered Gatehouse's writes, and the program is
// quiet. It also deletes the objects of the program whose owners are gone.
func (p *Program) CatchUp(ctx context.Context) {
	for range maxDepth {
		p.waitUntilQuiet(ctx)
		if !p.collectGarbage(ctx) {
			return
		}
	}
}

// waitUntilQuiet returns when no watch is behind, and no request of the program has begun or ended
// for Waits.Silence. A program that never stops gets half as much time in each further wait.
func (p *Program) waitUntilQuiet(ctx context.Context) {
	waits, last := p.project.Waits.For(project.ForControllers), p.proxy.Activity()
	if last.Count == p.pace.quietAt || !p.proxy.IsUsed() {
		return
	}
	start, limit := waits.Clock.Now(), waits.Idle>>p.pace.timeouts
	for ctx.Err() == nil {
		waits.Sleep(ctx, waits.Silence)
		now, waited := p.proxy.Activity(), waits.Clock.Since(start)
		isRequesting := now.IsRequesting && !p.reviews.IsPaused()
		switch {
		case now.Count == last.Count && !isRequesting && !now.IsBehind:
			p.pace.quietAt, p.pace.timeouts = now.Count, 0
			return
		case waited >= limit:
			p.pace.timeouts++
			return
		case now.IsBehind && waited >= waits.Reaction:
			p.proxy.ForgetAnnounced()
		}
		last = now
	}
}

// Writes has the time of the last write of some resources.
type Writes map[schema.GroupResource]time.Time

// WaitForCaches is a full wait after all of Gatehouse's writes. It ends with CatchUp.
func (p *Program) WaitForCaches(ctx context.Context) { p.waitAfter(ctx, p.LastCachedWrite()) }

// WaitAfter is like WaitForCaches, but only for some writes.
func (p *Program) WaitAfter(ctx context.Context, writes Writes) {
	p.waitAfter(ctx, p.LastCached(writes))
}

// WaitForCachesOf is WaitAfter, or WaitForCaches if the program is slow.
func (p *Program) WaitForCachesOf(ctx context.Context, writes Writes) {
	if p.Slowness() != "" {
		p.WaitForCaches(ctx)
	} else {
		p.WaitAfter(ctx, writes)
	}
}

func (p *Program) waitAfter(ctx context.Context, write time.Time) {
	waits := p.project.Waits.For(project.ForCaches)
	if left := waits.Caches - waits.Clock.Since(write); left > 0 {
		waits.Sleep(ctx, left)
	}
	p.CatchUp(ctx)
}

// LastCachedWrite returns when Gatehouse last wrote a resource that the program lists or watches.
func (p *Program) LastCachedWrite() time.Time { return p.api.LastWrite(p.proxy.HasListed) }

// LastCached is like LastCachedWrite, for some writes.
func (p *Program) LastCached(writes Writes) (last time.Time) {
	for resource, at := range writes {
		if at.After(last) && p.proxy.HasListed(resource) {
			last = at
		}
	}
	return last
}

// MayLag reports whether the caches of a slow program could still lack a write of Gatehouse.
func (p *Program) MayLag() bool {
	return p.project.Waits.Clock.Since(p.LastCachedWrite()) < p.project.Waits.Caches
}

// NoteSlowness makes all later waits for caches full ones. subject names what has got another result
// after a full wait.
func (p *Program) NoteSlowness(subject string) {
	p.pace.slowness = cmp.Or(p.pace.slowness, subject+" got another result after a wait")
}

// Slowness says why each wait for caches is a full one. It is "" if that is not so.
func (p *Program) Slowness() string {
	if p.project != nil && p.project.Config.CacheWait != "" {
		return "cacheWait is set"
	}
	return p.pace.slowness
}

// HoldWrites is like that of the proxy. Call limit before a request: the hold then also ends after a
// while, because a webhook may wait for such a write.
func (p *Program) HoldWrites(of string) (limit, release func()) {
	resume := sync.OnceFunc(p.proxy.HoldWrites(of))
	stopTimer := func() bool { return false }
	limit = func() { stopTimer = p.project.Waits.Clock.AfterFunc(p.project.Waits.HeldWrite, resume).Stop }
	return limit, func() {
		stopTimer()
		resume()
	}
}
