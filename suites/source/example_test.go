package source_test

import (
	"fmt"
	"log"

	"github.com/gatehouse-dev/gatehouse/suites/source"
)

func ExampleRead() {
	objects, err := source.Read("../policy/examples/required-labels/policy.yaml")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(objects[0].GetKind())
	// Output: ValidatingAdmissionPolicy
}
