package edit

// Side is the result of a test that divides objects into two classes, such as those that a webhook
// allows (Inside) and denies (Outside). It is zero for an object in neither class.
type Side int

// The two classes of objects between which [Approach] searches for the boundary.
const (
	Inside Side = iota + 1
	Outside
)

// Approach searches for the boundary between two objects that sideOf classifies differently, such
// as an allowed and a denied one. It returns a pair that is as similar as it can find, with one
// object on each side. The two often differ in a single field, and only by one in a number or a
// length, such as replicas: 10 and replicas: 11.
func Approach(inside, outside Object, sideOf func(Object) Side) (Object, Object) {
	move := func(candidate Object) Side {
		side := sideOf(candidate)
		switch side {
		case Inside:
			inside = candidate
		case Outside:
			outside = candidate
		}
		return side
	}
	for _, e := range Between(inside, outside) {
		if len(Between(inside, outside)) == 1 || move(Edits{e}.Apply(inside)) == Outside {
			break
		}
	}
	edits := Between(inside, outside)
	if len(edits) != 1 {
		return inside, outside
	}
	path := edits[0].Path
	near, far, valueAt := scale(path.Get(inside), path.Get(outside))
	for {
		middle := near/2 + far/2 + (near%2+far%2)/2 // without an overflow
		if middle == near || middle == far {
			return inside, outside
		}
		switch move(With(outside, valueAt(middle), path...)) {
		case Inside:
			near = middle
		case Outside:
			far = middle
		default:
			return inside, outside
		}
	}
}

// scale prepares a binary search between two values. It returns a number for each (an integer
// itself, or the length of a string or a list), and a function that builds the value for a number
// between them. Both numbers are 0 if the values do not allow such a search.
func scale(a, b any) (int64, int64, func(int64) any) {
	const minLong = 20 // a shorter string is rarely denied because of its length
	switch b := b.(type) {
	case int64:
		if a, isNumber := a.(int64); isNumber {
			return a, b, func(n int64) any { return n }
		}
	case string:
		a, _ := a.(string)
		if text := []rune(b); len(text) >= max(minLong, 2*len(a)) {
			last := string(text[len(text)-1]) // many names must not end in a hyphen
			return int64(len(a)), int64(len(text)), func(n int64) any { return string(text[:n-1]) + last }
		}
	case []any:
		if a, _ := a.([]any); len(a) < len(b) {
			return int64(len(a)), int64(len(b)), func(n int64) any { return b[:n] }
		}
	}
	return 0, 0, nil
}
