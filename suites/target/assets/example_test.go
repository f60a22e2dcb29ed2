package assets_test

import (
	"fmt"
	"os"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

func Example() {
	os.Setenv(assets.Variable, "/opt/envtest")
	defer os.Unsetenv(assets.Variable)
	fmt.Println(assets.Directory())
	// Output: /opt/envtest <nil>
}
