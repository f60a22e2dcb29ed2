// Package probe waits until a write to an API server is in effect. Start reading at [Prober.WaitUntilEffective].
//
// An API server reads configurations from caches, which it updates by watches. A webhook
// configuration therefore takes effect a moment after the write, and a policy within about a
// second. A [Prober] finds out when, using only the API. There is one probe for each cache, with a
// sentinel: an object of a kind in that cache that matches only requests for Leases in the prober's
// own namespace. The probe changes the sentinel and then sends dry-run requests until the answers
// show the change. Watch events arrive in order, so all earlier writes of that kind are in effect
// too.
//
// Three rules make this reliable:
//   - Each round changes the existing sentinel. kube-apiserver caches
//     compiled webhook configurations and drops them when it handles an event for them. For a new
//     object there is nothing to drop, so it could take effect before the server has handled
//     earlier events.
//   - On an existing cluster, each round also creates a second sentinel. A server may keep one entry for each
//     object in its queue, so that the change of an existing object overtakes earlier writes.
//   - A round counts only for callers that arrived before it started, because it writes the
//     sentinel after their writes. All callers that arrive later share the next round.
//
// If a load balancer distributes requests to several API servers, the result is valid only for the
// server that answered, unless the prober has confirmations.
package probe
