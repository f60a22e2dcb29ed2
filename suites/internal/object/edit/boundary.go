package edit

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"
)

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

// Order compares two values by the size for which [Approach] searches: a number, a quantity, a duration
// or a length. It returns 0 for values that have no such order.
func Order(a, b any) int {
	first, second, _ := scale(a, b)
	return cmp.Compare(first, second)
}

// hundred is the number of steps in which a search divides a fraction.
const hundred = 100

// scale prepares a binary search between two values. It returns a number for each, and a function that
// builds the value for a number between them. Both numbers are 0 if the values do not allow such a search.
func scale(a, b any) (int64, int64, func(int64) any) {
	switch b := b.(type) {
	case int64:
		if a, isInteger := a.(int64); isInteger {
			return a, b, func(n int64) any { return n }
		}
		return scale(a, float64(b))
	case float64:
		if integer, isInteger := a.(int64); isInteger {
			a = float64(integer)
		}
		if a, isNumber := a.(float64); isNumber {
			return int64(math.Round(a * hundred)), int64(math.Round(b * hundred)), func(n int64) any {
				return float64(n) / hundred
			}
		}
	case string:
		a, _ := a.(string)
		return scaleOfTexts(a, b)
	case []any:
		if a, _ := a.([]any); len(a) < len(b) {
			return int64(len(a)), int64(len(b)), func(n int64) any { return b[:n] }
		}
	}
	return 0, 0, nil
}

func scaleOfTexts(a, b string) (int64, int64, func(int64) any) {
	const minLong = 20 // a shorter string is rarely denied because of its length
	quantityA, errA := resource.ParseQuantity(a)
	quantityB, errB := resource.ParseQuantity(b)
	if errA == nil && errB == nil {
		return scaleOfQuantities(quantityA, quantityB)
	}
	durationA, errA := time.ParseDuration(a)
	durationB, errB := time.ParseDuration(b)
	if errA == nil && errB == nil {
		return int64(durationA.Seconds()), int64(durationB.Seconds()), func(n int64) any {
			return (time.Duration(n) * time.Second).String()
		}
	}
	if text := []rune(b); len(text) >= minLong && len(b) > len(a) {
		last := string(text[len(text)-1]) // many names must not end in a hyphen
		return int64(len(a)), int64(len(text)), func(n int64) any { return string(text[:n-1]) + last }
	}
	return 0, 0, nil
}

// scaleOfQuantities counts in mebibytes, thousandths or ones, as people write such quantities.
func scaleOfQuantities(a, b resource.Quantity) (int64, int64, func(int64) any) {
	const mebibyte, thousand = 1 << 20, 1000
	switch {
	case a.Format == resource.BinarySI || b.Format == resource.BinarySI:
		return a.Value() / mebibyte, b.Value() / mebibyte, func(n int64) any {
			return resource.NewQuantity(n*mebibyte, resource.BinarySI).String()
		}
	case a.MilliValue()%thousand != 0 || b.MilliValue()%thousand != 0:
		return a.MilliValue(), b.MilliValue(), func(n int64) any {
			return resource.NewMilliQuantity(n, resource.DecimalSI).String()
		}
	}
	return a.Value(), b.Value(), func(n int64) any { return strconv.FormatInt(n, 10) }
}

// HasLength reports whether the [Order] of a value is its length.
func HasLength(value any) bool {
	text, isText := value.(string)
	_, isList := value.([]any)
	_, quantityErr := resource.ParseQuantity(text)
	_, durationErr := time.ParseDuration(text)
	return isList || (isText && quantityErr != nil && durationErr != nil)
}

// Next returns a slightly larger value in the [Order] of another one, or else that value.
func Next(value any) any { return grown(value, 1) }

// grown returns a value that is larger by some units, such as characters, items or seconds.
func grown(value any, units int) any {
	switch value := value.(type) {
	case int64:
		return value + int64(units)
	case float64:
		return value + float64(units)/hundred
	case []any:
		return slices.Concat(value, slices.Repeat(value[max(len(value)-1, 0):], units))
	case string:
		if HasLength(value) {
			return value + strings.Repeat("a", units)
		}
		position, _, valueAt := scaleOfTexts(value, value)
		return valueAt(position + int64(units))
	}
	return value
}

// Extremes returns values that lie far below and above another one in its [Order], but that the schema
// allows. They are beyond nearly all limits of webhooks, and too small to keep a program busy.
func Extremes(value any, schema *Schema) []any {
	const large, factor, long, many = 1_000_000, 100, 300, 100
	low, high := max(ptr.Deref(schema.Minimum, -large), -large), ptr.Deref(schema.Maximum, math.MaxInt32)
	switch typed := value.(type) {
	case int64:
		return []any{int64(low), int64(min(high, large+factor*math.Abs(float64(typed))))}
	case float64:
		return []any{low, min(high, large+typed)}
	case []any:
		if count := int(min(ptr.Deref(schema.MaxItems, many), many)) - len(typed); count > 0 && len(typed) > 0 {
			return []any{grown(value, count)}
		}
	case string:
		if !HasLength(value) {
			position, _, valueAt := scaleOfTexts(typed, typed)
			return []any{valueAt(0), valueAt(large + factor*position)}
		}
		count := int(min(ptr.Deref(schema.MaxLength, long), long)) - len(typed)
		if count > 0 && typed != "" && len(schema.Enum) == 0 && schema.Format == "" {
			return []any{grown(value, count)}
		}
	}
	return nil
}
