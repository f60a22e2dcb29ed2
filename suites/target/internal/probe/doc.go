// Package probe waits until a write to an API server is in effect, and finds out before the first
// case which features a server has. Start reading at [Prober.WaitUntilEffective].
//
// An API server reads configurations from caches, which it updates by watches. A webhook
// configuration therefore takes effect a moment after the write, and a policy within about a
// second. A [Prober] finds out when, using only the API: it changes an object of its own in the
// same cache, and sends dry-run requests until the responses show the change. Watch events arrive
// in order, so all earlier writes of that kind are then in effect too.
//
// The package uses these terms:
//   - A probe is this procedure for one cache, such as the cache of mutating webhooks.
//   - A sentinel is the object that a probe changes, such as a webhook configuration that matches
//     only Leases in the prober's own namespace.
//   - A round is one change of a sentinel, and the wait until the change is in effect.
//   - A token is a string such as "round-000001" that a round writes into the sentinel, and then
//     looks for in the responses.
//   - A worker owns a sentinel, and runs one round at a time.
//   - A mechanism is a part of admission that a server may lack, such as mutating policies.
//   - The usual probe of a mechanism needs dry runs and several other features. The plain probe is
//     the fallback for API server implementations that lack them. Both need namespaceSelector.
//
// Three things make the wait reliable:
//   - Each round changes the existing sentinel. kube-apiserver caches compiled webhook
//     configurations and drops them when it handles an event for them. For a new object there is
//     nothing to drop, so it could take effect before the server has handled earlier events.
//   - On an existing cluster, each round also creates a second sentinel. A server may keep one
//     entry for each object in its queue, so that the change of an existing object overtakes
//     earlier writes.
//   - A round counts only for callers that arrived before it started, because it writes the
//     sentinel after their writes. All callers that arrive later share the next round.
//
// If a load balancer distributes requests to several API servers, the result is valid only for the
// server that answered, unless the prober comes from [Prober.ForAllServers].
package probe
