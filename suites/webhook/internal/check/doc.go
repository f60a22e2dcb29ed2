// Package check runs checks against admission webhooks and turns their outcomes into findings.
//
// A [Check] tests one rule, and does not depend on a specific [Input]. [Run] calls each check
// with each input. The check gets a [Pass], which it uses to send requests to the webhook
// ([UnderTest]). The check returns an [Outcome], with a [Diagnostic] for each bug. Run makes a
// [Finding] of each, confirms it by running the check again, shrinks its input, and returns a
// [Summary] for each check.
//
// Start reading at Check and Step. The checks themselves are in package properties, and package
// undertest implements UnderTest. Package crash detects whether a call crashed. Only this package
// decides whether the webhook is to blame for the crash; see [Pass.Assess].
//
// The package uses these terms:
//
//   - An input is a sample, or a variation of it: the sample with some edits.
//   - A batch is a variation that sets many absent fields at once, to save requests. A probe is a
//     request that only finds out which variations are worth giving to the checks.
//   - A step is a request to the API server. Its setup is the other objects that exist at the time.
//   - A call is a review that is sent to a webhook, with its response.
//   - A control request repeats a step without some webhooks, to show whether they cause its
//     result.
//   - An observer is a check that evaluates the requests of all checks; see [Check.Observe].
//   - A reader is a sample whose result depends on an object in its setup; see [Reader].
//   - The key of a finding identifies it in a baseline. Its cause groups it with the other findings
//     of the same bug, so that reports show them as one. Its symptom tells it apart from another
//     bug with the same key.
//
// # Laws
//
// These laws hold for a webhook that always gives the same response to the same request. The
// exception is a bug that only the requests omitted for a repeated edit would show; see effects.
//
//  1. The order of samples and cases that do not need each other changes neither the verdict nor
//     what a baseline accepts.
//  2. Renaming a sample changes only the keys about that sample, unless the webhook reads the name.
//  3. If a kind has an allowed sample or case, adding another hides no bug. It can only reveal a
//     false alarm, such as "the webhook denies every deletion". A baseline still accepts what it
//     did before, except as law 4 says.
//  4. A baseline for one bug accepts no other bug that the run can tell apart from it. This law
//     overrides the others: if a new sample shows an accepted bug with another field or message, it
//     could be a new bug, so the run fails.
//  5. The object of an allowed case and the pod of a workload get the same variations and checks as
//     a sample.
//  6. After an optional field is added to the schema, or [Options.Inputs] is raised, a run still
//     sends each earlier variation of the sample's own fields.
//
// # Keys
//
// The key "contract.answers vstore.example.com create example.com/v1 Store -spec.size" consists of
// the rule, the webhook, [Diagnostic.KeyPart], and the kind and edits of the input; see
// [Finding.KeyFor]. The minus sign marks a removed field.
//
//   - A baseline matches whole keys. An entry for -spec does not accept -spec.size, which could be
//     a new bug.
//   - Changing a sample can change a key: removing its only label is -metadata.labels, but removing
//     one of two names that label.
//   - A bypass is keyed by the labels and the top-level fields of the spec that it needs, so
//     spec.source.git and spec.source.image both appear as spec.source.
//   - The rules for load, response times, unknown fields and large reviews do not key their
//     findings by input, so one entry accepts them for all inputs.
//   - Bugs with the same key are told apart by their line of code, their patched field, and their
//     message without its values. The suffix #2 counts them, but does not identify one: after the
//     first is fixed, the second loses its suffix.
package check
