package compare

// assign matches as many expected items as possible with actual items, each with a different one.
// It returns the index of the actual item for each expected item, or -1. If there are too few
// actual items, earlier expected items have priority.
func assign(expected, actual int, matches func(expected, actual int) bool) []int {
	assigned := make([]int, actual) // the expected item that each actual item is assigned to, or -1
	for a := range assigned {
		assigned[a] = -1
	}
	var find func(e int, tried []bool) bool // finds an actual item for e, and reassigns others if necessary
	find = func(e int, tried []bool) bool {
		for a := range actual {
			if tried[a] || !matches(e, a) {
				continue
			}
			tried[a] = true
			if assigned[a] < 0 || find(assigned[a], tried) {
				assigned[a] = e
				return true
			}
		}
		return false
	}
	for e := range expected {
		find(e, make([]bool, actual))
	}
	result := make([]int, expected)
	for e := range result {
		result[e] = -1
	}
	for a, e := range assigned {
		if e >= 0 {
			result[e] = a
		}
	}
	return result
}
