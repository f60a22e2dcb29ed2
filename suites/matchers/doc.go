// Package matchers provides Gomega matchers for tests of admission.
//
// [BeDeniedBy] and [HaveInvalidField] match the error of a client, with any API server:
//
//	err := k8sClient.Create(ctx, pod)
//	Expect(err).To(BeDeniedBy("vpod.kb.io").WithMessage("must not run as root"))
//	Expect(err).To(HaveInvalidField("spec.securityContext.runAsUser"))
//
// [HaveWarning] matches the warnings that a client received, also with any API server:
//
//	warnings := &WarningRecorder{}
//	config.WarningHandlerWithContext = warnings // before client.New(config, ...)
//	...
//	Expect(warnings).To(HaveWarning("is deprecated"))
//
// [HaveCalledWebhook] matches the decisions that fakeapi records. If the match fails, it says why the
// server called the webhook, or why it did not:
//
//	Expect(server.DecisionsOn("Pod", "default", "web")).To(HaveCalledWebhook("mpod.kb.io"))
//
// [HavePassed] matches the result of a case of one of Gatehouse's suites.
package matchers
