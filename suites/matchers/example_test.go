package matchers_test

import (
	"fmt"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	. "github.com/gatehouse-dev/gatehouse/suites/matchers"
)

// The example Matchers of package fakeapi uses the matchers with a server.
func Example() {
	g := NewGomega(func(message string, _ ...int) { fmt.Println(message) })
	err := apierrors.NewBadRequest(`admission webhook "vpod.kb.io" denied the request: must not run as root`)
	fmt.Println(g.Expect(err).To(BeDeniedBy("vpod.kb.io").WithMessage("as root")))
	// Output: true
}
