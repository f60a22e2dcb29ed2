package config

import (
	"reflect"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// Duration is a positive Go duration, such as 3s or 100ms.
type Duration string

// Or returns the duration, or fallback if it is not set.
func (d Duration) Or(fallback time.Duration) time.Duration {
	parsed, err := time.ParseDuration(string(d))
	if err != nil {
		return fallback
	}
	return parsed
}

// decodeDuration asks for a unit if it gets a number. The decoder of strings would ask for quotes.
func decodeDuration(decoder *tree.Decoder, n *tree.Node, name string) reflect.Value {
	d := Duration(n.Text)
	if d.Or(0) <= 0 {
		decoder.Problems.Addf(n, "%s: got %s, want a positive duration, such as 3s or 100ms", name, n.Describe())
	}
	return reflect.ValueOf(d)
}
