package check

import "slices"

// Recurrence says whether a suspected cause, such as a request, leads to something, such as a finding or a trace.
type Recurrence int

const (
	// Undecided means that more repetitions are needed.
	Undecided Recurrence = iota
	// Always means that it has occurred in each repetition.
	Always
	// Flaky means that it has occurred in some repetitions.
	Flaky
	// Never means that it has not occurred again.
	Never
	// Unrelated means that something else explains it.
	Unrelated
)

// Repetitions is what was seen after the first occurrence.
type Repetitions struct {
	// Runs counts the repetitions of the suspected cause, and Found those in which it has occurred.
	Runs, Found int
	// HasOtherCause means that it also occurs without that cause, or that a controller had changed the object.
	HasOtherCause bool
}

// Effort has the numbers of repetitions after which something counts as Never, and as Always.
type Effort struct{ Never, Always int }

// Recurrence is the one place that decides whether something has come by chance.
func (seen Repetitions) Recurrence(effort Effort) Recurrence {
	switch {
	case seen.HasOtherCause:
		return Unrelated
	case seen.Found == 0 && seen.Runs >= effort.Never:
		return Never
	case seen.Found > 0 && seen.Found < seen.Runs:
		return Flaky
	case seen.Found >= effort.Always:
		return Always
	}
	return Undecided
}

// Repeat repeats a cause until its Recurrence is decided. occurs reports whether it has had the effect.
func (seen Repetitions) Repeat(effort Effort, occurs func() bool) Recurrence {
	for seen.Recurrence(effort) == Undecided {
		seen.Runs++
		if occurs() {
			seen.Found++
		}
	}
	return seen.Recurrence(effort)
}

// Confirm repeats a suspected cause some times, and returns those of some effects that it has each
// time. repeat makes one repetition, and returns what reports whether that had an effect. Confirm
// ends early if no effect is left.
func Confirm[E any](effects []E, times int, repeat func() (hasCaused func(E) bool)) []E {
	if len(effects) == 0 {
		return nil
	}
	left := slices.Clone(effects)
	Repetitions{}.Repeat(Effort{Never: 1, Always: times}, func() bool {
		hasCaused := repeat()
		left = slices.DeleteFunc(left, func(effect E) bool { return !hasCaused(effect) })
		return len(left) > 0
	})
	return left
}
