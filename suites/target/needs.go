package target

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures"
)

// Needs returns all needs of the cases, for Options.
func Needs(cases []*fixtures.LoadedCase) sets.Set[fixtures.Need] {
	needs := sets.New[fixtures.Need]()
	for _, c := range cases {
		needs.Insert(c.Needs...)
	}
	return needs
}
