package manifest_test

import (
	"fmt"
	"log"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

func Example() {
	objects, err := manifest.Parse("shop.yaml", []byte(`apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prices, namespace: shop}
`))
	if err != nil {
		log.Fatal(err)
	}
	for _, o := range objects {
		fmt.Println(o.File, o.Line, o.GetKind(), o.GetName())
	}
	// Output:
	// shop.yaml 1 Namespace shop
	// shop.yaml 5 ConfigMap prices
}
