// Package webhook checks whether an admission webhook or a conversion webhook works as the Kubernetes
// documentation requires and recommends.
//
// [Check] starts an API server and the webhook, makes requests for samples and for edits of them, and
// evaluates its [Rules]. It confirms each finding, and shrinks its object.
//
// [Run] does the same in a Go test, with a subtest for each rule:
//
//	func TestWebhook(t *testing.T) {
//		webhook.Run(t, webhook.Options{ConfigFile: "gatehouse.yaml"})
//	}
//
// [Specs] adds a spec for each rule to a Ginkgo suite:
//
//	var _ = webhook.Specs(webhook.Options{ConfigFile: "gatehouse.yaml"})
package webhook
