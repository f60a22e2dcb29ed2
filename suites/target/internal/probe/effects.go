package probe

// This file distinguishes a slow server from a wrong one. If a wait runs out, the server is wrong
// only if that kind of write has never taken effect.

// writeKind says what a round does to its sentinel. A server can apply new objects, and still ignore
// their updates.
type writeKind int

const (
	creation writeKind = iota
	update
)

// effect is a kind of write that a probe, given by its name, has seen to take effect.
type effect struct {
	probe string
	kind  writeKind
}

// nextWrite returns the kind of write for which the next round of a worker waits.
func (w *workerPool) nextWrite(worker *worker) writeKind {
	if w.probe.writeTwice || (worker.hasWorked && w.probe.remove == nil) {
		return update
	}
	return creation
}

// noteEffect records that a write of a probe took effect.
func (p *Prober) noteEffect(of probe, kind writeKind) { p.effects.Store(effect{of.name, kind}, true) }

// hasSeenEffect reports whether a kind of write took effect earlier in the run. For a mechanism,
// TryMechanisms has made each kind of write that its probe makes, perhaps in another process.
func (p *Prober) hasSeenEffect(of probe, kind writeKind) bool {
	if found, wasTried := p.found[of.mechanism]; wasTried {
		return !found.IsMissing()
	}
	_, wasSeen := p.effects.Load(effect{of.name, kind})
	return wasSeen
}
