package target

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// Needs returns all needs of the cases, for Options.
func Needs(cases []*format.LoadedCase) sets.Set[format.Need] {
	needs := sets.New[format.Need]()
	for _, c := range cases {
		needs.Insert(c.Needs...)
	}
	return needs
}
