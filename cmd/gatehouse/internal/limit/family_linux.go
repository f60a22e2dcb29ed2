package limit

import (
	"maps"
	"math"
	"os/exec"
	"runtime"
	"time"

	"github.com/prometheus/procfs"
)

// family says for each known process, by its id, whether it is the worker or one of its descendants. Not each
// kernel lists the children of a process.
type family map[int]bool

// newFamily returns a family without members.
func newFamily() (family, error) {
	all, err := procfs.AllProcs()
	f := family{}
	for _, process := range all {
		f[process.PID] = false
	}
	return f, err
}

// supervise waits for a worker, and returns the error for a limit that it has exceeded, or nil. It calls interrupt
// with that error if the worker has a grace period. The descendants of a worker end with it.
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
		_ = wider.watch(ended, measure, time.After(o.Grace)) // the first limit is the cause
	}
	_ = worker.Process.Kill() // fails if it has ended
	<-ended
	return exceeded
}

// watch returns ErrCPUTime or ErrMemory when a limit is exceeded. It returns nil after the end or the timeout.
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

// measureAlone returns what a process uses without its descendants.
func measureAlone(id int) Limits {
	process, err := procfs.NewProc(id)
	if err != nil { // it has ended
		return Limits{}
	}
	stat, _ := process.Stat() // zero if it has ended
	return Limits{CPUTime: time.Duration(stat.UTime+stat.STime) * tick, Memory: int64(stat.ResidentMemory())}
}

// timeToReach estimates how soon a run can exceed the limits. So a run that is far from them is seldom measured.
func (l Limits) timeToReach(used Limits) time.Duration {
	const shortest, bytesPerNanosecond = 20 * time.Millisecond, 4
	forCPU := (l.CPUTime - used.CPUTime) / time.Duration(runtime.NumCPU())
	forMemory := time.Duration((l.Memory - used.Memory) / bytesPerNanosecond)
	return max(shortest, min(forCPU, forMemory))
}

// measure finds new members, and returns what all use. The CPU time includes that of members that have ended.
func (f family) measure() (used Limits) {
	all, _ := procfs.AllProcs() // it has worked in newFamily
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
	maps.DeleteFunc(f, func(id int, _ bool) bool { return len(all) > 0 && !exists[id] }) // ids are used again
	return used
}
