package contract

import (
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func ownRequestFaults() []fault {
	// Only the controller of the project adds this annotation.
	isReconciling := func(r *review) bool {
		return r.get("metadata", "annotations", "reconciled") != get(r.old, "metadata", "annotations", "reconciled") &&
			r.Operation == "UPDATE"
	}
	return []fault{
		{rule: "own-requests", name: "crashes for the write of its controller",
			key: "validate.example.com update widgets", want: "crashes for a request of its own process",
			validate: func(r *review) { r.crashIf(isReconciling(r)) }},
		{rule: "own-requests", name: "denies the write of its controller",
			key: "validate.example.com update widgets denied", want: "its own process: reserved",
			level:    reports.LevelWarning,
			validate: func(r *review) { r.denyIf(isReconciling(r) && !r.isFixed, "reserved") }},
		{rule: "own-requests", name: "answers the write of its controller with an exception",
			key: "validate.example.com update widgets", want: "an exception: KeyError", serve: func(*server) {},
			validate: func(r *review) {
				if isReconciling(r) && !r.isFixed {
					fmt.Println(traceback)
					time.Sleep(100 * time.Millisecond) // so that the output comes before the answer
					r.denyWith(http.StatusInternalServerError, "KeyError")
				}
			}},
		{rule: "own-requests", name: "has a controller that ends the process",
			key: "stored example.com/v1 Widget small", want: "the webhook's process ends", serve: func(*server) {},
			validate: func(r *review) {
				if isReconciling(r) && !r.isFixed {
					time.AfterFunc(100*time.Millisecond, func() { os.Exit(2) })
				}
			}},
	}
}
