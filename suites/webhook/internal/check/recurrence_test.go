package check

import (
	"slices"
	"testing"
)

func TestRecurrence(t *testing.T) {
	effort := Effort{Never: 3, Always: 2}
	for seen, want := range map[Repetitions]Recurrence{
		{}:                  Undecided,
		{Runs: 2}:           Undecided,
		{Runs: 3}:           Never,
		{Runs: 1, Found: 1}: Undecided,
		{Runs: 2, Found: 2}: Always,
		{Runs: 2, Found: 1}: Flaky,
		{Runs: 3, Found: 2}: Flaky,

		{Runs: 3, HasOtherCause: true}:           Unrelated,
		{Runs: 2, Found: 2, HasOtherCause: true}: Unrelated,
	} {
		if got := seen.Recurrence(effort); got != want {
			t.Errorf("%+v: got %d, want %d", seen, got, want)
		}
	}
}

func TestConfirm(t *testing.T) {
	for _, test := range []struct {
		// effects has the number of the last repetition in which each one occurs.
		effects, want   []int
		wantRepetitions int
	}{
		{nil, nil, 0},
		{[]int{0}, nil, 1},
		{[]int{1, 2}, nil, 3},
		{[]int{4, 5, 9}, []int{5, 9}, 5},
	} {
		repetitions := 0
		got := Confirm(test.effects, 5, func() func(int) bool {
			repetitions++
			return func(last int) bool { return repetitions <= last }
		})
		if !slices.Equal(got, test.want) || repetitions != test.wantRepetitions {
			t.Errorf("%+v: got %v after %d repetitions", test, got, repetitions)
		}
	}
}
