# The documents that fixtures/COVERAGE.md covers, and their statements that have no case. documents.go explains the
# fields. Headings without text of their own are not listed.
pages:
- name: webhooks
  title: Dynamic admission control
  url: https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/
  version: &version for Kubernetes 1.37, in a copy of commit df9918100e7213445c18995258497b9bcbe0f624 of kubernetes/website
  sections: [what-are-admission-webhooks, experimenting-with-admission-webhooks, prerequisites, write-an-admission-webhook-server,
    deploy-the-admission-webhook-service, configure-admission-webhooks-on-the-fly, authenticate-apiservers,
    authenticating-to-admission-webhooks, how-it-works, authorization-requirements, token-claims-and-verification-via-tokenreview,
    request, response, webhook-configuration, matching-requests-rules, excluded-virtual-resources,
    matching-requests-objectselector, matching-requests-namespaceselector, matching-requests-matchpolicy,
    matching-requests-matchconditions, contacting-the-webhook, url, service-reference, side-effects, timeouts,
    reinvocation-policy, failure-policy, monitoring-admission-webhooks, mutating-webhook-auditing-annotations,
    admission-webhook-metrics, api-server-admission-webhook-rejection-count, best-practices-and-warnings]
- name: validating
  title: Validating policies
  url: https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/
  version: *version
  sections: [what-is-validating-admission-policy, what-resources-make-a-policy, getting-started-with-validating-admission-policy,
    creating-a-validatingadmissionpolicy, validation-actions, parameter-resources, optional-parameters, per-namespace-parameters,
    parameter-selector, authorization-check, paramref, handling-missing-parameters-with-parameternotfoundaction, failure-policy,
    validation-expression, validation-expression-examples, matching-requests-matchconditions, audit-annotations,
    message-expression, type-checking, variable-composition, api-kinds-exempt-from-admission-validation]
- name: mutating
  title: Mutating policies
  url: https://kubernetes.io/docs/reference/access-authn-authz/mutating-admission-policy/
  version: *version
  sections: [what-are-mutatingadmissionpolicies, what-resources-make-a-policy, getting-started-with-mutatingadmissionpolicies,
    create-a-mutatingadmissionpolicy, parameter-resources, patch-type-apply-configuration, patch-type-json-patch,
    api-kinds-exempt-from-mutating-admission]
- name: manifests
  title: Manifest-based admission control
  url: https://kubernetes.io/docs/reference/access-authn-authz/manifest-admission-control/
  version: *version
  sections: [why-use-manifest-based-admission-control, supported-resource-types, configuration, admissionconfiguration,
    configuration-types, manifest-files, naming, restrictions, protecting-admission-resources,
    enforcing-a-validatingadmissionpolicy-from-disk, configuring-a-validatingwebhookconfiguration-from-disk,
    using-the-list-format, evaluation-order, dynamic-reloading, metrics, audit-annotations, ha-considerations, upgrade-downgrade,
    troubleshooting]
- name: conversion
  title: Conversion webhooks
  url: https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definition-versioning/
  version: >-
    only in the sections below. The last two were read
    for Kubernetes 1.37, in a copy of commit df9918100e7213445c18995258497b9bcbe0f624 of kubernetes/website;
    the others for 1.36, at commit d63ca76b714904beb0d22f92aafc246d1363965f of its fork victord-ef/website
  sections: [webhook-conversion, write-a-conversion-webhook-server, permissible-mutations, deploy-the-conversion-webhook-service,
    configure-customresourcedefinition-to-use-conversion-webhooks, contacting-the-webhook, url, service-reference, request,
    response]

sharedFields: [LabelSelector, LabelSelector.matchExpressions, LabelSelector.matchLabels, LabelSelectorRequirement.operator,
  LabelSelectorRequirement.values, ObjectMeta.creationTimestamp, ObjectMeta.deletionTimestamp, ObjectMeta.generateName,
  ObjectMeta.namespace, ObjectMeta.resourceVersion, ObjectMeta.uid]

reasons:
- title: Advice
  omissions:
  - places: [webhooks#experimenting-with-admission-webhooks, webhooks#best-practices-and-warnings,
      validating#getting-started-with-validating-admission-policy, mutating#getting-started-with-mutatingadmissionpolicies]
    text: Be careful with webhooks and policies, and read the guides.
  - places: [webhooks#write-an-admission-webhook-server, webhooks#deploy-the-admission-webhook-service,
      conversion#write-a-conversion-webhook-server, conversion#deploy-the-conversion-webhook-service]
    text: How the example webhooks are built and deployed.
  - places: [WebhookClientConfig.url, WebhookClientConfig.service, webhooks#url, webhooks#service-reference, conversion#url,
      conversion#service-reference]
    text: Use a Service for a webhook in the cluster, and avoid localhost.
    see: [webhook.config.url.localhost-and-ip-accepted]
  - places: [Rule, RuleWithOperations, MutatingWebhook.objectSelector, ValidatingWebhook.objectSelector,
      MatchResources.objectSelector, MatchCondition.name, webhooks#matching-requests-objectselector,
      webhooks#matching-requests-matchpolicy]
    text: Write rules for resources that exist, in stable versions and with Equivalent. Select by object labels only if users may
      opt out. Give conditions clear names.
    see: [webhook.config.rules.nonexistent-resource-accepted, webhook.object-selector.user-can-skip]
  - places: [AdmissionResponse.warnings, webhooks#response, webhooks#timeouts, webhooks#configure-admission-webhooks-on-the-fly]
    text: Answer fast and set a short timeout. Keep warnings short and useful, without a prefix.
  - places: [MutatingWebhook.reinvocationPolicy, webhooks#what-are-admission-webhooks, webhooks#reinvocation-policy,
      conversion#response]
    text: Validate in a validating webhook, not in a mutating or a conversion webhook.
    see: [webhook.reinvocation.use-validating-for-final-check]
  - places: [validating#parameter-resources, validating#optional-parameters]
    text: Check that params and optional fields exist before you use them.
    see: [vap.params.null-when-param-ref-unset]
  - places: [manifests#dynamic-reloading, manifests#ha-considerations, manifests#upgrade-downgrade, manifests#troubleshooting]
    text: How to replace files, keep them equal on several servers, prepare a downgrade, and look for errors.
- title: Duty of a client or a webhook
  omissions:
  - places: [MutatingWebhook.sideEffects, ValidatingWebhook.sideEffects, MutatingWebhook.reinvocationPolicy,
      webhooks#side-effects, webhooks#request, webhooks#reinvocation-policy]
    text: A webhook is idempotent, has no side effects in a dry run, and cleans up after requests that fail later.
    see: [webhook.side-effects.reconciliation-required]
  - places: [webhooks#request, webhooks#authenticate-apiservers, conversion#request]
    text: A webhook checks the credentials that it gets, and understands a review version of this server and of the one before.
  - places: [conversion#webhook-conversion, conversion#write-a-conversion-webhook-server, conversion#request, conversion#response]
    text: A conversion webhook accepts several objects in a review, converts each by itself, and keeps their order.
    see: [conversion.response.identity-must-stay]
  - places: [webhooks#prerequisites, validating#parameter-resources, manifests#admissionconfiguration,
      manifests#configuring-a-validatingwebhookconfiguration-from-disk,
      conversion#configure-customresourcedefinition-to-use-conversion-webhooks]
    text: The administrator enables the plugins, gives each its own directory, installs the CRDs of params, and starts webhooks
      before they are needed.
  - places: [ValidatingAdmissionPolicyBindingSpec.validationActions, ObjectMeta.resourceVersion, ObjectMeta.creationTimestamp,
      ObjectMeta.namespace]
    text: A client ignores unknown actions, does not interpret resource versions, does not order events by creation time, and uses
      the namespace default if it has none.
    see: [meta.namespace-defaulted]
  - places: [ObjectMeta.deletionTimestamp]
    text: The kubelet stops and removes a pod after its grace period, which a client can shorten.
    see: [meta.deletion-timestamp-irrevocable]
- title: The suite cannot observe it
  omissions:
  - places: [webhooks#authenticate-apiservers]
    text: The user `*` of a `kubeConfigFile` is the fallback for all webhooks. With it, the webhooks of all other cases would get
      credentials too.
    see: [webhook.client.no-client-credentials-by-default]
  - places: [webhooks#authenticate-apiservers]
    text: The name of a user needs no port if the webhook has the port 443. The test servers do not listen there.
  - places: [WebhookClientConfig.caBundle, webhooks#url, conversion#url]
    text: Without a caBundle, the server accepts what its system trusts. The suite has no such certificate, so it tests only the
      rejection.
    see: [webhook.client.ca-bundle.absent-uses-system-roots]
  - places: [WebhookClientConfig.url, webhooks#url, conversion#url]
    text: Which DNS resolves the host of a URL. That depends on the server's machine.
  - places: [ServiceReference.port, ServiceReference.path, webhooks#service-reference, conversion#service-reference]
    text: A call arrives at port 443 or at the path `/`, or at a target port that differs from that of the Service. The test
      servers have their own ports and paths, so cases check only the stored defaults and explicit values.
    see: [webhook.default.service-port-443, webhook.client.service.port-is-service-port]
  - places: [Validation.messageExpression, MatchCondition.name, AdmissionRequest.uid, webhooks#excluded-virtual-resources,
      manifests#dynamic-reloading]
    text: What the server writes to its log. Logs have no API and no fixed format.
  - places: [webhooks#failure-policy]
    text: failurePolicy applies if the server cannot encode a review. No request causes that.
  - places: [ObjectMeta.generateName]
    text: A generated name that is already in use gives 409. A case cannot choose the random suffix.
    see: [meta.already-exists]
  - places: [manifests#why-use-manifest-based-admission-control, manifests#admissionconfiguration, manifests#naming,
      manifests#dynamic-reloading, manifests#upgrade-downgrade, manifests#troubleshooting]
    text: The server is not ready before it has loaded its files. It does not start with an invalid file, a duplicate name, a
      relative path, a glob or an unknown setting. Cases begin when the server is ready.
    see: [static.restrictions]
  - places: [manifests#why-use-manifest-based-admission-control, manifests#ha-considerations]
    text: Files work without etcd, and each server reads its own. The suite starts one server, with a store that works.
  - places: [manifests#dynamic-reloading, manifests#enforcing-a-validatingadmissionpolicy-from-disk]
    text: The server also polls, skips unchanged content, and switches to new content in one step. A case cannot see when the
      server looks at the files.
    see: [static.reload.invalid-keeps-previous]
- title: Only in versions or with feature gates that the suite does not test
  omissions:
  - places: [webhooks#authenticating-to-admission-webhooks, webhooks#how-it-works, webhooks#authorization-requirements,
      webhooks#token-claims-and-verification-via-tokenreview]
    text: All about tokens that are bound to a webhook configuration. The feature gate APIServerWebhookAuthenticationToken is
      alpha, and off by default.
  - places: [webhooks#excluded-virtual-resources, manifests#naming]
    text: With their feature gates turned off, webhooks get virtual resources, and a reserved name causes only a warning.
    see: [webhook.self-protection.virtual-auth-resources-sent]
  - places: [ParamRef.parameterNotFoundAction]
    text: Policies in v1alpha1 and v1beta1, which are not served by default. In v1alpha1, this field defaults to Deny.
    see: [v1beta1.vap-not-served-by-default]
  - places: [RuleWithOperations.operations]
    text: "`*` will match operations that later versions add."
    see: [webhook.rules.operation.wildcard]
  - places: [webhooks#authenticate-apiservers, conversion#webhook-conversion,
      conversion#configure-customresourcedefinition-to-use-conversion-webhooks, conversion#request]
    text: Servers before 1.16, and CRDs in apiextensions.k8s.io/v1beta1.
- title: kube-apiserver differs
  omissions:
  - places: [Rule.resources]
    text: Entries cannot overlap a wildcard. The server accepts them in front of the wildcard.
    see: [webhook.config.rules.resources.overlap-check-is-order-dependent]
  - places: [Rule.resources, webhooks#matching-requests-rules]
    text: "`pods/*` is for subresources, and `pods/log` for logs. The first also matches pods, and reading a log does not pass
      admission."
    see: [webhook.rules.resource.parent-slash-star-also-matches-parent, webhook.rules.read-requests-never-matched]
  - places: [webhooks#matching-requests-rules, webhooks#webhook-configuration]
    text: A configuration needs a webhook, and a webhook needs rules. The server accepts both without.
    see: [webhook.config.webhooks-list.empty-allowed, webhook.config.rules.empty-list-never-matches]
  - places: [LabelSelector]
    text: A null selector selects nothing. In a configuration, it defaults to the selector for everything.
    see: [webhook.default.null-is-absent]
  - places: [webhooks#matching-requests-matchpolicy]
    text: A version that is not served is not equivalent to others. In a CRD, it is.
    see: [webhook.match-policy.unserved-crd-version-equivalent]
  - places: [MatchCondition.expression, Validation.expression, webhooks#matching-requests-matchconditions,
      validating#validation-expression]
    text: "`request` has the fields of an AdmissionRequest. It has no uid."
    see: [webhook.match-conditions.variable.request-without-uid-and-objects]
  - places: [MutatingWebhook.matchConditions, ValidatingWebhook.matchConditions]
    text: A false condition skips the webhook. A failed conversion still rejects the request.
    see: [webhook.match-policy.conversion-failure-precedes-conditions]
  - places: [WebhookClientConfig.url]
    text: The path can carry any text. The server cleans it, and recent patch releases send `%20` as `%2520`.
    see: [webhook.client.url.path-cleaned]
  - places: [AdmissionRequest.name]
    text: The name is empty if the server generates it. Validating webhooks get the generated name.
    see: [review.request.name-generated-for-validating]
  - places: [webhooks#what-are-admission-webhooks]
    text: Validating webhooks see the final object. Unknown fields from a patch are pruned later.
    see: [review.patch.pruned-after-validating-webhooks]
  - places: [AdmissionResponse.uid, AdmissionResponse.patchType, webhooks#response, conversion#response]
    text: A response has the code 200, JSON, the uid of the request, and no patchType but JSONPatch. The server accepts more,
      mostly in v1beta1.
    see: [review.response.code-201-accepted, webhook.client.response-content-type-lenient,
      review.response.v1beta1-uid-not-checked, review.patch.v1beta1-type-ignored, conversion.response.v1beta1-lenient]
  - places: [AdmissionResponse.patch, JSONPatch.expression]
    text: Patches follow RFC 6902. The server accepts some that the RFC forbids.
    see: [review.patch.replace-missing-member-adds, review.patch.negative-index, map.json-patch.replace-missing-adds]
  - places: [ValidatingAdmissionPolicySpec.failurePolicy, ValidatingAdmissionPolicyBindingSpec.validationActions,
      validating#validation-actions]
    text: validationActions apply to all failures. Errors of the configuration, of conversions and of audit annotations always
      deny. Warn sends no warning for a stored expression that does not compile.
    see: [vap.params.config-error-ignores-validation-actions, vap.match.conversion-failure-ignores-validation-actions,
      vap.audit.error-ignores-validation-actions]
  - places: [validating#creating-a-validatingadmissionpolicy, validating#parameter-resources]
    text: failurePolicy decides about a false validation. Only validationActions do, as the API reference says.
    see: [vap.eval.false-not-subject-to-failure-policy]
  - places: [validating#parameter-resources, validating#validation-expression]
    text: Without a paramKind, params is null. The server rejects an expression that uses it.
    see: [vap.config.params-undeclared-without-param-kind]
  - places: [ParamRef.namespace]
    text: A cluster-scoped object cannot have params from its own namespace. A Namespace can.
    see: [vap.params.namespace-object-in-own-namespace]
  - places: [Validation.expression, ApplyConfiguration.expression, mutating#patch-type-apply-configuration]
    text: Expressions can read only a few fields of the metadata. They can read the others too.
    see: [cel.object.metadata-fully-accessible, map.eval.other-metadata]
  - places: [Validation.expression, ApplyConfiguration.expression, JSONPatch.expression, mutating#patch-type-json-patch]
    text: Names of properties must have a certain form, and are escaped. The server does not escape them, and an index reads any
      name.
    see: [cel.object.no-property-escaping]
  - places: [Validation.expression, validating#validation-expression, validating#validation-expression-examples]
    text: "Objects have the types of their schema: sets and map lists compare without order and merge with `+`, and times can be
      added. The server evaluates objects without their schema."
    see: [cel.lists.set-map-semantics-not-applied, cel.types.quantities-are-strings, vap.config.dyn-result-rejected]
  - places: [Validation.message]
    text: An expression of several lines needs a message, and the default begins with `failed rule` or `failed Expression`. None
      is needed, and it begins with `failed expression`.
    see: [vap.config.multiline-expression-without-message-accepted, vap.message.default-expression]
  - places: [Validation.message, Validation.messageExpression, validating#message-expression]
    text: A message has no line breaks. The server accepts them at its ends.
    see: [vap.config.message-outer-line-breaks-accepted, vap.message.expression-some-line-breaks-accepted]
  - places: [Validation.reason, validating#validation-expression-examples]
    text: Unauthorized is a valid reason. The server rejects it.
    see: [vap.config.reason-unauthorized-rejected]
  - places: [Variable.name]
    text: Names are unique. The server accepts duplicates.
    see: [vap.config.variables.duplicate-names-accepted]
  - places: [AuditAnnotation.valueExpression, validating#audit-annotations]
    text: An expression gives a string or null. The server rejects a conditional with both.
    see: [vap.config.audit-annotations.string-or-null-rejected]
  - places: [ValidatingAdmissionPolicyBindingSpec.validationActions]
    text: The example has expressionIndex as a string. It is a number.
    see: [vap.binding.audit-expression-index-is-integer]
  - places: [ValidatingAdmissionPolicyBinding]
    text: The computed cost of a policy is below the budget. The server checks it only for each request.
    see: [vap.cost.no-static-cost-rejection]
  - places: [ValidatingAdmissionPolicyStatus.typeChecking, validating#type-checking]
    text: Custom resources are not checked, and typeChecking is present after a check. They are checked, and the field disappears
      with the last warning.
    see: [vap.status.crd-schema-used, vap.status.type-checking-removed-with-last-warning]
  - places: [MutatingAdmissionPolicySpec.reinvocationPolicy]
    text: Only a later change causes another run. The policy's own change does too.
    see: [map.reinvocation.after-own-change]
  - places: [MutatingAdmissionPolicySpec.failurePolicy, MatchResources.matchPolicy]
    text: failurePolicy handles the errors of a mutation, and Equivalent converts objects. A value of a wrong type always rejects,
      and a built-in kind cannot be mutated in another version.
    see: [map.json-patch.wrong-type-always-rejects, map.match.equivalent-built-in-fails]
  - places: [mutating#create-a-mutatingadmissionpolicy]
    text: Patches are applied after all expressions are evaluated. Each expression sees the earlier patches.
    see: [map.eval.mutations-in-order]
  - places: [mutating#create-a-mutatingadmissionpolicy]
    text: The example adds a container with args. The server rejects such a mutation, because args is atomic.
    see: [map.apply.new-atomic-value-rejected]
  - places: [mutating#patch-type-apply-configuration, mutating#patch-type-json-patch, ApplyConfiguration.expression,
      JSONPatch.expression]
    text: "`object` is null for a deletion. Mutating policies do not run for deletions."
    see: [map.match.never-on-delete]
  - places: [manifests#protecting-admission-resources, manifests#evaluation-order]
    text: Stored policies skip webhook configurations. They apply to them.
    see: [vap.self-protection.webhook-configurations-not-exempt]
  - places: [manifests#metrics]
    text: The label name shows the suffix .static.k8s.io. It has the name of the webhook, which needs no suffix.
    see: [static.named-in-metrics]
  - places: [conversion#deploy-the-conversion-webhook-service]
    text: The Service needs the port 443. Other ports work too.
    see: [conversion.call.service]
  - places: [conversion#write-a-conversion-webhook-server]
    text: Credentials are set up as for admission webhooks. The server uses a `kubeConfigFile` only for admission.
