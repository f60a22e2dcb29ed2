package fakeapi_test

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// checkHeapGrowth checks how much more memory is in use after many calls of step than after the first.
func checkHeapGrowth(t *testing.T, steps, maxMiB int, step func(i int)) {
	t.Helper()
	heap := func() int {
		runtime.GC()
		runtime.GC() // empties sync.Pools
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	step(0)
	before := heap()
	for i := range steps {
		step(i + 1)
	}
	growth := (heap() - before) >> 20
	t.Logf("the heap has grown by %d MiB", growth)
	if growth > maxMiB {
		t.Errorf("the heap has grown by %d MiB, want at most %d", growth, maxMiB)
	}
}

const (
	gadgetsPath = "/apis/example.com/v1/namespaces/default/gadgets"
)

// openGadgetCRD allows all fields.
var openGadgetCRD = strings.Replace(gadgetCRD, `"type": "object"`,
	`"type": "object", "x-kubernetes-preserve-unknown-fields": true`, 1)

// largeGadget returns a custom resource of 1 MiB.
func largeGadget(name string) string {
	return fmt.Sprintf(`{"apiVersion":"example.com/v1","kind":"Gadget","metadata":{"name":%q},"data":%q}`,
		name, strings.Repeat("x", 1<<20))
}

func TestMemoryOfDeletedCRDs(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it reaches a limit of time, memory or disk space")
	}
	server := start(t, fakeapi.Options{History: -1})
	checkHeapGrowth(t, 10, 8, func(i int) {
		group := fmt.Sprintf("g%d.example.com", i)
		inGroup := strings.NewReplacer("example.com", group).Replace
		mustDo(t, server, "POST", crdsPath, inGroup(openGadgetCRD), "application/json")
		mustDo(t, server, "POST", inGroup(gadgetsPath), inGroup(largeGadget("a")), "application/json")
		path := crdsPath + "/gadgets." + group
		mustDo(t, server, "DELETE", path, "", "application/json")
		for end := time.Now().Add(testTimeout); do(t, server, "GET", path, "").code != http.StatusNotFound; {
			if time.Now().After(end) {
				t.Fatal("the CRD still exists")
			}
		}
	})
}

// The server decodes an object again after its CRD has changed, and after a restart.
func TestMemoryOfDecodedObjects(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it reaches a limit of time, memory or disk space")
	}
	server := start(t, fakeapi.Options{History: -1})
	mustDo(t, server, "POST", crdsPath, openGadgetCRD, "application/json")
	mustDo(t, server, "POST", gadgetsPath, largeGadget("a"), "application/json")
	checkHeapGrowth(t, 10, 4, func(i int) {
		mustDo(t, server, "PATCH", crdsPath+"/gadgets.example.com",
			fmt.Sprintf(`{"spec":{"names":{"categories":["c%d"]}}}`, i), "application/merge-patch+json")
		mustDo(t, server, "GET", gadgetsPath, "", "application/json")
	})
	// The last servers may still be ending, with a few MiB each. A leak needs many steps to exceed that.
	checkHeapGrowth(t, 50, 20, func(int) {
		if err := server.Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
		mustDo(t, server, "GET", gadgetsPath, "", "application/json")
	})
}

// The tests with large heaps come last. Their memory is freed late, which would hide a leak in the next test.

func TestMemoryOfOldVersions(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it reaches a limit of time, memory or disk space")
	}
	server := start(t, fakeapi.Options{History: -1})
	const path = "/api/v1/namespaces/default/configmaps"
	mustDo(t, server, "POST", path, fmt.Sprintf(`{"metadata":{"name":"a"},"data":{"a":%q}}`,
		strings.Repeat("x", 1_000_000)), "application/json")
	checkHeapGrowth(t, 50, 80, func(i int) {
		mustDo(t, server, "PATCH", path+"/a", fmt.Sprintf(`{"data":{"b":"%d"}}`, i), "application/merge-patch+json")
	})
}

// Decisions and audit events each have the object of the request.
func TestMemoryOfRequestHistory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it reaches a limit of time, memory or disk space")
	}
	server := start(t, fakeapi.Options{})
	mustDo(t, server, "POST", crdsPath, openGadgetCRD, "application/json")
	var auditID string
	checkHeapGrowth(t, 90, 144, func(int) {
		auditID = do(t, server, "POST", gadgetsPath+"?dryRun=All", largeGadget("a"),
			"Content-Type", "application/json").header.Get("Audit-ID")
	})
	if records := server.Decisions(auditID); len(records) != 1 || !records[0].Allowed {
		t.Errorf("the latest request has the decisions %+v", records)
	}
}
