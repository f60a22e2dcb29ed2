package check

import "testing"

func TestRecurrence(t *testing.T) {
	effort := Effort{Never: 3, Always: 2}
	for seen, want := range map[Repetitions]Recurrence{
		{}:                  Undecided,
		{Runs: 2}:           Undecided,
		{Runs: 3}:           Never,
		{Runs: 1, Found: 1}: Undecided,
		{Runs: 2, Found: 2}: Always,
		{Runs: 2, Found: 1}: ByChance,
		{Runs: 3, Found: 2}: ByChance,

		{Runs: 3, HasOtherCause: true}:           Unrelated,
		{Runs: 2, Found: 2, HasOtherCause: true}: Unrelated,
	} {
		if got := seen.Recurrence(effort); got != want {
			t.Errorf("%+v: got %d, want %d", seen, got, want)
		}
	}
}
