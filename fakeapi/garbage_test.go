package fakeapi_test

import (
	"regexp"
	"testing"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// The second error handler sleeps until a millisecond after the last error. In a testing/synctest
// bubble, where it is the year 2000, this can take decades.
func init() { utilruntime.ErrorHandlers = utilruntime.ErrorHandlers[:1] }

// createOwned creates an object with the name owner, and a ConfigMap that it owns.
func (s script) createOwned(owners, kind string) {
	s.Helper()
	response := s.send("POST "+owners, "{metadata: {name: owner}, "+kind+"}")
	uid := regexp.MustCompile(`"uid":"[^"]+"`).FindString(response)
	s.must("POST "+configMapsPath, "metadata: {name: owned, ownerReferences: [{name: owner, "+kind+", "+uid+"}]}")
}

const configMapsPath = "/api/v1/namespaces/default/configmaps"

func TestGarbageCollector(t *testing.T) {
	t.Parallel()
	for isOn, want := range map[bool]string{true: "^404", false: "^200"} {
		inBubble(t, fakeapi.Options{GarbageCollector: isOn}, func(s script) {
			if err := s.server.Restart(s.Context()); err != nil {
				s.Fatal(err)
			}
			time.Sleep(time.Second)
			s.must("POST "+crdsPath, crdOf("as", "kind: A", ""))
			s.createOwned("/apis/example.com/v1/as", "apiVersion: example.com/v1, kind: A")
			s.must("DELETE /apis/example.com/v1/as/owner?propagationPolicy=Foreground", "")
			time.Sleep(5 * time.Second) // less than the period of discovery
			s.get(configMapsPath+"/owned", want)
			s.get("/apis/example.com/v1/as/owner", want)
		})
	}
}
