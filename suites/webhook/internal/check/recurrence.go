package check

import "slices"

// Recurrence says how reliably an effect, such as a finding or a stack trace, occurs again when its
// suspected cause, such as a request, is repeated.
type Recurrence int

const (
	// Undecided means that more repetitions are needed.
	Undecided Recurrence = iota
	// Always means that the effect occurred in every repetition.
	Always
	// Flaky means that the effect occurred in only some repetitions.
	Flaky
	// Never means that the effect did not occur again.
	Never
	// Unrelated means that something other than the suspected cause explains the effect.
	Unrelated
)

// Repetitions counts the attempts to reproduce an effect, such as a finding, after it was first
// seen.
type Repetitions struct {
	// Runs counts the repetitions of the suspected cause, and Found counts those in which the
	// effect occurred.
	Runs, Found int
	// HasOtherCause means that the effect also occurs without the suspected cause, or that a
	// controller changed the object between the repetitions.
	HasOtherCause bool
}

// Effort says how many repetitions decide a [Recurrence]: Never is the number needed without the
// effect, and Always is the number needed with it.
type Effort struct{ Never, Always int }

// Recurrence classifies the repetitions so far. It is the only place that decides whether an effect
// is reproducible.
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

// Repeat calls occurs until the Recurrence is decided. occurs must repeat the suspected cause once
// and report whether the effect occurred.
func (seen Repetitions) Repeat(effort Effort, occurs func() bool) Recurrence {
	for seen.Recurrence(effort) == Undecided {
		seen.Runs++
		if occurs() {
			seen.Found++
		}
	}
	return seen.Recurrence(effort)
}

// Confirm repeats a suspected cause the given number of times, and returns the effects that
// occurred every time. repeat runs one repetition and returns a function that reports whether a
// given effect occurred in it. Confirm stops early if no effect is left.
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
