package reports

import "fmt"

// Incident is something that happened during a conformance run, and that the suite has overcome.
type Incident struct {
	// Kind says what happened.
	Kind IncidentKind
	// Detail names the request, or the error.
	Detail string
}

// IncidentKind is the id of the rule whose note counts some incidents.
type IncidentKind string

const (
	// Outage means that an existing cluster was not ready, and the run has waited for it.
	Outage IncidentKind = "server.outage"
	// Resent means that the suite has sent a request of its own again.
	Resent IncidentKind = "server.resent"
	// LostUpdate means that a probe has repeated a write that had no effect.
	LostUpdate IncidentKind = "server.lost-update"
)

// AddIncidents adds a note for each kind of incident, with their number and the first of them.
func (r *Result) AddIncidents(incidents []Incident) {
	details := map[string][]string{}
	for _, incident := range incidents {
		details[string(incident.Kind)] = append(details[string(incident.Kind)], incident.Detail)
	}
	note := func(rule Rule, format, noun string) {
		if all := details[rule.ID]; len(all) > 0 {
			r.Add(rule, Finding{Message: fmt.Sprintf(format, Count(len(all), noun), all[0])})
		}
	}
	note(outageRule(), "the run waited %s until the cluster was ready; first after: %s", "time")
	note(resentRule(), "the suite sent %s of its own again; first: %s", "request")
	note(lostUpdateRule(), "probes repeated %s that had no effect in time; first for %s", "write")
}

// AddUndeletable adds a note for each object that the run has left in an existing cluster.
func (r *Result) AddUndeletable() {
	for _, left := range r.Target.Cluster.Undeletable {
		r.Add(undeletableRule(), Finding{Key: left.Kind, Message: left.Path + " is left: " + left.Reason()})
	}
}
