package contract

import "github.com/gatehouse-dev/gatehouse/reports"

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
			key: "validate.example.com update widgets denied", want: "its own process: reserved", level: reports.LevelWarning,
			validate: func(r *review) { r.denyIf(isReconciling(r) && !r.isFixed, "reserved") }},
	}
}
