package limit

import (
	"maps"
	"math"
	"os/exec"
	"runtime"
	"time"

	"github.com/prometheus/procfs"
)

// family maps the id of each process seen so far to whether it is a member: the worker process or
// one of its descendants. Members are found by scanning all processes, because not every kernel
// lists the children of a process in /proc.
type family map[int]bool

// newFamily returns a family in which all existing processes are marked as non-members. Call it
// before the worker starts.
func newFamily() (family, error) {
	all, err := procfs.AllProcs()
	f := family{}
	for _, process := range all {
		f[process.PID] = false
	}
	return f, err
}

// supervise waits for the worker process to end. If the worker exceeds a limit, supervise kills it
// and returns the error for that limit. If o.Grace is set, it first calls interrupt with that
// error, and gives the worker that long to end by itself. The worker's descendants end with it.
func (f family) supervise(worker *exec.Cmd, o Options, interrupt func(error)) error {
	f[worker.Process.Pid] = true
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = worker.Wait() // Run reads its state
	}()
	measure := f.measure
	if o.OnlyWorker {
		measure = func() Limits { return measureAlone(worker.Process.Pid) }
	}
	exceeded := o.watch(ended, measure, nil)
	if exceeded == nil {
		return nil
	}
	exceeded = o.Explain(exceeded)
	if o.Grace > 0 {
		interrupt(exceeded)
		wider := Limits{CPUTime: math.MaxInt64, Memory: o.Memory + o.Memory/4}
		_ = wider.watch(ended, measure, time.After(o.Grace)) // report the limit that was exceeded first
	}
	_ = worker.Process.Kill() // fails if it has ended
	<-ended
	return exceeded
}

// watch calls measure repeatedly, and returns ErrCPUTime or ErrMemory as soon as a limit is
// exceeded. It returns nil when ended is closed or timeout fires.
func (l Limits) watch(ended <-chan struct{}, measure func() Limits, timeout <-chan time.Time) error {
	var used Limits
	for {
		select {
		case <-ended:
			return nil
		case <-timeout:
			return nil
		case <-time.After(l.timeToReach(used)):
		}
		used = measure()
		if used.Memory > l.Memory {
			return ErrMemory
		}
		if used.CPUTime > l.CPUTime {
			return ErrCPUTime
		}
	}
}

// tick is the unit of CPU time in /proc (USER_HZ).
const tick = 10 * time.Millisecond

// measureAlone returns the CPU time and memory that a process uses, not counting its descendants.
func measureAlone(id int) Limits {
	process, err := procfs.NewProc(id)
	if err != nil { // it has ended
		return Limits{}
	}
	stat, _ := process.Stat() // zero if it has ended
	return Limits{CPUTime: time.Duration(stat.UTime+stat.STime) * tick, Memory: int64(stat.ResidentMemory())}
}

// timeToReach estimates the shortest time in which a run with the given usage could exceed a limit.
// watch sleeps that long, so it rarely measures a run that is far below its limits.
func (l Limits) timeToReach(used Limits) time.Duration {
	const shortest, bytesPerNanosecond = 20 * time.Millisecond, 4
	forCPU := (l.CPUTime - used.CPUTime) / time.Duration(runtime.NumCPU())
	forMemory := time.Duration((l.Memory - used.Memory) / bytesPerNanosecond)
	return max(shortest, min(forCPU, forMemory))
}

// measure adds new descendants of the worker to the family, and returns the total CPU time and
// memory of the worker and its descendants. The CPU time includes descendants that have ended.
func (f family) measure() (used Limits) {
	all, _ := procfs.AllProcs() // the same call succeeded in newFamily
	exists := map[int]bool{}
	for _, process := range all {
		exists[process.PID] = true
		isMember, isKnown := f[process.PID]
		if isKnown && !isMember {
			continue
		}
		stat, err := process.Stat()
		if err != nil { // it has ended
			continue
		}
		if hasMemberAsParent, isParentKnown := f[stat.PPID]; isParentKnown && !isKnown {
			f[process.PID] = hasMemberAsParent
		}
		if f[process.PID] {
			used.Memory += int64(stat.ResidentMemory())
			used.CPUTime += time.Duration(int(stat.UTime+stat.STime)+stat.CUTime+stat.CSTime) * tick
		}
	}
	maps.DeleteFunc(f, func(id int, _ bool) bool { return len(all) > 0 && !exists[id] }) // the kernel reuses ids
	return used
}
