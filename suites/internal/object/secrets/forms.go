package secrets

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file records the forms of a value for which a Redactor searches.

// add records a value to redact. field is the top-level field of the Secret that contains it, such
// as data. A list or a mapping is invalid there, but its contents are recorded too, because an
// error message may quote them.
func (r *Redactor) add(field string, value any) {
	switch value := value.(type) {
	case nil:
	case []any:
		for _, item := range value {
			r.add(field, item)
		}
	case map[string]any:
		for key, inner := range value {
			r.add(field, key)
			r.add(field, inner)
		}
	default:
		text := fmt.Sprint(value)
		r.addText(text)
		if decoded, err := base64.StdEncoding.DecodeString(text); err == nil && field == "data" {
			text = string(decoded)
			r.addText(text)
		}
		r.addEncoded([]byte(text))
	}
}

// addText records a value to redact. It splits the value at line breaks and invalid UTF-8, which
// loggers and encoders rewrite, and records each piece. It skips short pieces of binary data,
// because they are likely to occur in any text.
func (r *Redactor) addText(value string) {
	isBinary := !isText(value)
	if isBinary || !utf8.ValidString(value) {
		r.addWhole(value)
	}
	for piece := range strings.Lines(strings.ToValidUTF8(value, "\n")) {
		piece = strings.TrimSpace(piece)
		if !isBinary || len(piece) >= minAnywhere {
			r.values = append(r.values, normalize(piece))
		}
	}
}

// addWhole records a value as it is, and as JSON encoders write it if it is not valid UTF-8.
func (r *Redactor) addWhole(value string) {
	inJSON := string([]rune(value))
	r.values = append(r.values, normalize(value), normalize(inJSON))
}

// addEncoded records the forms in which programs print bytes: base64, and the lists [1 2] of Go and
// [1, 2] of Rust and Java.
func (r *Redactor) addEncoded(value []byte) {
	r.values = append(r.values, base64.StdEncoding.EncodeToString(value))
	if len(value) >= minWord {
		list := fmt.Sprint(value)
		r.values = append(r.values, list, strings.ReplaceAll(list, " ", ", "))
	}
}

// addWrapped records the lines of a value in base64, with the line lengths of PEM and of MIME.
func (r *Redactor) addWrapped(value []byte) {
	encoded := []byte(base64.StdEncoding.EncodeToString(value))
	for _, length := range []int{64, 76} {
		for line := range slices.Chunk(encoded, length) {
			if len(line) >= minAnywhere {
				r.values = append(r.values, string(line))
			}
		}
	}
}

// isText reports whether a value looks like text rather than binary data: it has no control
// characters except white space, and at least three quarters of it are valid UTF-8. That tolerance
// is for passwords in Latin-1.
func isText(value string) bool {
	isControl := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	return !strings.ContainsFunc(value, isControl) && 4*len(strings.ToValidUTF8(value, "")) >= 3*len(value)
}
