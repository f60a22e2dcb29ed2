// Package undertest puts the parts of the webhook check together. A [Webhook] starts and stops
// them, implements [check.UnderTest], and lists the webhooks and samples that no request reached.
//
// Each part is a package that owns its state, and imports only the parts listed before it:
//
//	project       what the author gave
//	crash         whether a call has crashed
//	apiclient     the connection to the API server
//	program       the webhook's server and its writes
//	forwarder     the calls from the API server to the program
//	registration  the stored webhooks; it restarts the process
//	reach         the numbers of requests and calls
//	sender        the objects of the current step
//	samples       the objects from which inputs are made
//	cases         the results of the author's cases
//
// The program is the server of the webhooks. A step is a request of a check, with the objects that
// must exist for it (its setup). A case is a test in one of the author's tables.
//
// A step goes from sender through the API server and the forwarder to the program. Package crash
// decides how each call has ended. Package check decides whether the webhook is to blame.
//
// Start reading at [Webhook.Start] and [Webhook.Check]. The tests of apiclient, program and registration
// are in this package, because they need the other parts, and each binary with an API server is slow to link.
//
// # Retries
//
// Requests are repeated in this order:
//
//  1. Package sender repeats a request whose failure Gatehouse may have caused: by a made-up
//     status, an outdated CA or a lost object.
//  2. It repeats a deliberate denial that follows a write, until the caches are current. After
//     [check.Proofs] allowed requests, it attributes the denial to a stale cache.
//  3. Package cases runs a failed case again with the full wait. If it then passes, a denial is
//     treated as in step 2, and any other failure becomes a gap. After a stale cache, it also
//     repeats the cases that passed without the wait; after a change of the program's webhooks, it
//     repeats all earlier cases.
//  4. Package check gives the denials behind a new finding the full wait of step 2, and then
//     confirms the finding by running its check again.
package undertest
