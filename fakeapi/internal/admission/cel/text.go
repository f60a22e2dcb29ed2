package cel

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"k8s.io/apiserver/pkg/cel/mutation"
	"k8s.io/apiserver/pkg/cel/mutation/dynamic"
)

// maxValueRunes is the maximum length of a formatted value.
const maxValueRunes = 100

// formatValue formats a value in CEL syntax and truncates it if it is long. For an error it returns
// the message, and failed is true.
func formatValue(value ref.Val) (text string, failed bool) {
	switch v := value.(type) {
	case *types.Err:
		return v.Error(), true
	case *types.Unknown, nil:
		return "unknown", true
	case types.String:
		return strconv.Quote(truncate(string(v))), false
	}
	var written strings.Builder
	writeValue(&written, value)
	return truncate(written.String()), false
}

// isFull reports whether text is so long that truncate would cut off anything that is appended.
func isFull(text *strings.Builder) bool { return text.Len() > maxValueRunes*utf8.UTFMax }

// writeValue appends a value to text in CEL syntax. It stops early when text is full (see isFull),
// because a short expression can create a list with billions of items.
func writeValue(text *strings.Builder, value ref.Val) {
	switch v := value.(type) {
	case types.String:
		text.WriteString(strconv.Quote(truncate(string(v))))
	case types.Null:
		text.WriteString("null")
	case types.Bytes:
		text.WriteString("b" + strconv.Quote(string(v[:min(len(v), maxValueRunes*utf8.UTFMax)])))
	case *types.Optional:
		if !v.HasValue() {
			text.WriteString("none")
			return
		}
		writeValue(text, v.GetValue())
	case *dynamic.ObjectVal: // an Object{...} literal in a mutation
		writeValue(text, types.DefaultTypeAdapter.NativeToValue(v.Value()))
	case *mutation.JSONPatchVal:
		fmt.Fprintf(text, "{op: %q, path: %q", truncate(v.Op), truncate(v.Path))
		if v.Val != nil {
			text.WriteString(", value: ")
			writeValue(text, v.Val)
		}
		text.WriteString("}")
	case traits.Lister:
		text.WriteString("[")
		for i, it := 0, v.Iterator(); it.HasNext() == types.True && !isFull(text); i++ {
			if i > 0 {
				text.WriteString(", ")
			}
			writeValue(text, it.Next())
		}
		text.WriteString("]")
	case traits.Mapper:
		writeMap(text, v)
	default:
		if s, ok := value.ConvertToType(types.StringType).(types.String); ok {
			text.WriteString(string(s))
			return
		}
		text.WriteString(value.Type().TypeName())
	}
}

// writeMap appends the entries of a map, sorted by key.
func writeMap(text *strings.Builder, m traits.Mapper) {
	keys := map[string]ref.Val{}
	var order []string
	for it := m.Iterator(); it.HasNext() == types.True; {
		key := it.Next()
		var written strings.Builder
		writeValue(&written, key)
		keys[written.String()] = key
		order = append(order, written.String())
	}
	slices.Sort(order)
	text.WriteString("{")
	for i, key := range order {
		if isFull(text) {
			break
		}
		if i > 0 {
			text.WriteString(", ")
		}
		text.WriteString(key + ": ")
		writeValue(text, m.Get(keys[key]))
	}
	text.WriteString("}")
}

// truncate shortens text to maxValueRunes.
func truncate(text string) string {
	runes := 0
	for offset := range text {
		if runes == maxValueRunes {
			return text[:offset] + "..."
		}
		runes++
	}
	return text
}
