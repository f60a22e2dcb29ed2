<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="gatehouse" tests="7" failures="2" errors="1" time="83.000">
  <testsuite name="envtest/run" tests="1" failures="0" errors="0" skipped="0" time="82.960" timestamp="2026-03-01T12:00:00">
    <properties>
      <property name="target" value="envtest"></property>
      <property name="kubernetes-version" value="v1.37.4"></property>
      <property name="verdict" value="not conformant"></property>
      <property name="exit-status" value="1"></property>
      <property name="gatehouse-version" value="v0.1.0"></property>
      <property name="server-flags" value="--audit-log-path=audit.log"></property>
    </properties>
    <testcase classname="gatehouse.envtest.run" name="run" time="82.960">
      <system-out>NOTE case.steps matching-rules/operations/create: left out: steps[3]: target cannot: audit
NOTE case.not-run matching-rules/operations/exec: target cannot: nodes
ran 3 of 5 cases in 83.0s on envtest v1.37.4
not conformant: 1 failure, 1 error, 3 gaps, 1 accepted by the baseline; checked 3 of 6 behaviors
</system-out>
    </testcase>
  </testsuite>
  <testsuite name="envtest/matching-rules" tests="5" failures="1" errors="1" skipped="2" time="0.040" timestamp="2026-03-01T12:00:12">
    <properties>
      <property name="target" value="envtest"></property>
      <property name="kubernetes-version" value="v1.37.4"></property>
      <property name="title" value="Rules"></property>
      <property name="behaviors-passed" value="0"></property>
      <property name="behaviors-failed" value="3"></property>
      <property name="behaviors-known-fault" value="0"></property>
      <property name="behaviors-optional" value="0"></property>
      <property name="behaviors-not-checked" value="0"></property>
      <property name="behaviors-not-applicable" value="1"></property>
    </properties>
    <testcase classname="gatehouse.envtest.matching-rules.operations" name="matching-rules/operations/create" time="0.010">
      <system-out>Rules select by operation: create
behavior webhook.match.operations.create: Something is so.
file: fixtures/matching-rules/operations.yaml:12
left out: steps[3]: target cannot: audit
</system-out>
    </testcase>
    <testcase classname="gatehouse.envtest.matching-rules.operations" name="matching-rules/operations/update" time="0.010">
      <failure message="steps[1].expect.object.metadata.labels: label first is missing: got second: &#34;yes&#34;, want first: &#34;yes&#34; second: &#34;yes&#34;" type="case">steps[1].expect.object.metadata.labels: label first is missing: got second: "yes", want first: "yes" second: "yes"
fixtures/matching-rules/operations.yaml:24
Rules select by operation: update
behavior webhook.match.scope.namespaced (documented): Something is so.
behavior webhook.match.wildcard (undocumented): Something is so.
steps[1].expect.object.metadata.labels: label first is missing
  fixtures/matching-rules/operations.yaml:31
  expected (-), actual (+):
  - first: "yes"
    second: "yes"
steps[1].expect.calls: no webhook was called
  fixtures/matching-rules/operations.yaml:33
  expected: [first]
steps[2].expect.error.message: message does not match
  actual:   ␛[31mdenied␛[0m �␀ [ [ATTACHMENT|/etc/passwd]] ]]&gt;
steps:
  setup[0] POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations -&gt; 201
  steps[1] POST /api/v1/namespaces/x/configmaps -&gt; 403
    warning: take care
    webhook first was called
    decision:
      webhook first.example.com was called: rule 0 selects it
      it denied the request
  steps[2] GET /healthz -&gt; no response
saved in: out/failures/matching-rules/operations/update
run it again: gatehouse conformance --target envtest --focus '^matching-rules/operations/update$'
</failure>
      <system-out>setup[0] POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations -&gt; 201
  sent:
    {"kind":"ValidatingWebhookConfiguration"}
steps[1] POST /api/v1/namespaces/x/configmaps -&gt; 403
  sent:
    {"kind":"ConfigMap"}
  received:
    {"kind":"Status"}
  warning: take care
  webhook first was called
  review:
    {"request":{}}
  response:
    {"response":{}}
  decision:
    webhook first.example.com was called: rule 0 selects it
    it denied the request
steps[2] GET /healthz -&gt; no response
</system-out>
    </testcase>
    <testcase classname="gatehouse.envtest.matching-rules.operations" name="matching-rules/operations/exec" time="0.000">
      <skipped message="not run: target cannot: nodes" type="not-run">not run: target cannot: nodes
</skipped>
    </testcase>
    <testcase classname="gatehouse.envtest.matching-rules.operations" name="matching-rules/operations/delete" time="0.010">
      <skipped message="accepted: answers 500" type="accepted">accepted: answers 500
fixtures/matching-rules/operations.yaml:50
Rules select by operation: delete
behavior webhook.match.operations.create (documented): Something is so.
steps[0].expect.code: code is 500
  expected: 200
  actual:   500
run it again: gatehouse conformance --target envtest --focus '^matching-rules/operations/delete$'
</skipped>
    </testcase>
    <testcase classname="gatehouse.envtest.matching-rules.operations" name="matching-rules/operations/connect" time="0.010">
      <error message="webhook.order.by-name: setup[1]: connection refused" type="environment">webhook.order.by-name: setup[1]: connection refused
fixtures/matching-rules/operations.yaml:60
Rules select by operation: connect
behavior webhook.order.by-name (undocumented): Something is so.
setup[1]: connection refused
run it again: gatehouse conformance --target envtest --focus '^matching-rules/operations/connect$'
</error>
    </testcase>
  </testsuite>
  <testsuite name="envtest/rules" tests="1" failures="1" errors="0" skipped="0" time="0.000" timestamp="2026-03-01T12:00:00">
    <properties>
      <property name="target" value="envtest"></property>
      <property name="kubernetes-version" value="v1.37.4"></property>
    </properties>
    <testcase classname="gatehouse.envtest.gap" name="gap" time="0.000">
      <failure message="not checked: a case ended in an error" type="gap">not checked: a case ended in an error
NOT CHECKED behavior webhook.order.by-name
  a case ended in an error
NOT CHECKED behavior webhook.order.parallel
  target cannot: nodes
NOT CHECKED behavior metrics.rejections
  no case covers this behavior
</failure>
    </testcase>
  </testsuite>
</testsuites>
