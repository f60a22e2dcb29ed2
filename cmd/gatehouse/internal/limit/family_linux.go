package limit

import (
	"maps"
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

// supervise waits for a worker. If it has killed the worker, it returns ErrCPUTime or ErrMemory. The descendants
// of a worker end with it.
func (f family) supervise(worker *exec.Cmd, limits Limits) (exceeded error) {
	f[worker.Process.Pid] = true
	ended := make(chan error, 1)
	go func() { ended <- worker.Wait() }()
	var used Limits
	for exceeded == nil {
		select {
		case <-ended:
			return nil
		case <-time.After(limits.timeToReach(used)):
		}
		used = f.measure()
		if used.Memory > limits.Memory {
			exceeded = ErrMemory
		} else if used.CPUTime > limits.CPUTime {
			exceeded = ErrCPUTime
		}
	}
	_ = worker.Process.Kill() // fails if it has just ended
	<-ended
	return exceeded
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
	const tick = 10 * time.Millisecond // USER_HZ
	all, _ := procfs.AllProcs()        // it has worked in newFamily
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
