// Package webhook tests an admission webhook or a conversion webhook: with the tables of its author, and with
// the rules that the Kubernetes documentation has for every webhook.
//
// [Check] starts an API server and the webhook, and runs the cases. Then it makes requests for
// their objects and for edits of them, and evaluates its [Rules]. It reproduces each finding, and
// removes the parts of the object that are not needed to cause it.
//
// [Run] does the same in a Go test, with a subtest for each case and each rule:
//
//	func TestWebhook(t *testing.T) {
//		webhook.Run(t, webhook.Options{ConfigFile: "gatehouse.yaml"})
//	}
//
// [Specs] adds them to a Ginkgo suite:
//
//	var _ = webhook.Specs(webhook.Options{ConfigFile: "gatehouse.yaml"})
//
// [Start] only starts the servers, for tests that make their own requests. [Instance.FakeAPI] has the
// decisions on these requests. [Init] writes a first table.
//
// The API of this package may change.
package webhook
