# The documentation that docs/reference/coverage.md covers. documents.go explains the fields.
# Headings without text of their own are not listed.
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
  version: for Kubernetes 1.38, at commit 3b6a7ecab88cf24312e393c1c61ff48db332d501 of kubernetes/website
  sections: [why-use-manifest-based-admission-control, supported-resource-types, configuration, admissionconfiguration,
    configuration-types, static-order, manifest-files, naming, restrictions, protecting-admission-resources,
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
- name: authorization
  title: Authorization
  url: https://kubernetes.io/docs/reference/access-authn-authz/authorization/
  version: &excerpt >-
    only in the section below, for Kubernetes 1.38, at commit 3b6a7ecab88cf24312e393c1c61ff48db332d501 of kubernetes/website
  sections: [conditional-authorization]
- name: gates
  title: Feature gates
  url: https://kubernetes.io/docs/reference/command-line-tools-reference/feature-gates/
  version: *excerpt
  sections: [WebhookRoundTripLoadBalancing]

sharedFields: [LabelSelector, LabelSelector.matchExpressions, LabelSelector.matchLabels, LabelSelectorRequirement.operator,
  LabelSelectorRequirement.values, ObjectMeta.creationTimestamp, ObjectMeta.deletionTimestamp, ObjectMeta.generateName,
  ObjectMeta.namespace, ObjectMeta.resourceVersion, ObjectMeta.uid]

