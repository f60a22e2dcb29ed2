package edit

// Side says on which side of a boundary an object is. It is zero for an object on neither side.
type Side int

// The sides.
const (
	Inside Side = iota + 1
	Outside
)

// Approach moves two objects toward each other while each stays on its side. The results often differ in only
// one field, and there by one in a number or in the length of a text or a list.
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

// scale returns the positions of two values on a line, and the value at each position between them. The
// positions are equal if there is no such line.
func scale(a, b any) (int64, int64, func(int64) any) {
	const minLong = 20 // a shorter text is seldom wrong by its length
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
