package target

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// Needs returns the optional features that any of the cases requires, for Options.Needs.
func Needs(cases []*format.LoadedCase) sets.Set[format.Need] {
	needs := sets.New[format.Need]()
	for _, c := range cases {
		needs.Insert(c.Needs...)
	}
	return needs
}
