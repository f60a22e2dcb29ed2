// Package secrets keeps credentials and the values of Secrets out of reports.
//
// Code that describes a Secret must omit its values: [Omit] does that for objects, [OmitAt] for a
// field, and [Redactor.Status] for an error of the API server. In other texts, a [Redactor]
// searches for the values: in what a webhook or a policy has written, and in messages about objects
// that may have a copy of a value.
//
// Code decides on raw text, and redacts it where it leaves a run, before it is cut. [Redactor.All] is
// the last step for each result.
//
// A credential is a value whose name or look says so, such as that of --api-token, or a JWT. A
// Redactor finds those in each text. A program can also print one alone, so [InVariables],
// [InArguments] and [InObjects] collect them from its input for [Redactor.WithCredentials].
//
// # Blind spots
//
// A Redactor misses a value in these cases:
//
//   - Its Secret is not among the objects: kustomize dropped it as local-config, a line is indented
//     so that it is outside the Secret, or the webhook creates the Secret.
//   - Neither its name nor its look shows a credential, as in "-p sesame". Or it stands alone and
//     comes from a place that Gatehouse does not read, such as the program's own files or the
//     output of a kubeconfig's plugin.
//   - It was split or transformed, as by a policy or the delimiter of a replacement. That includes
//     hexadecimal digits, signed bytes, another case or character set, compression, and base64 that
//     is URL-safe, wrapped or nested.
//   - One kind of escape hides another, as in JSON inside a URL. Repeated backslashes are handled.
//   - It was truncated to fewer than minBeginning bytes, without an ellipsis. A variable of the job
//     must be whole, unless the webhook runs on this machine outside a container; see
//     [Redactor.OnlyWhole].
//   - It is a number in an object, not a string.
//   - It is used as the name of an object, a namespace, a label or a repeated key, unless a
//     webhook's patch writes it. That includes a field of a Secret that would be a valid key, such
//     as strngData, and a part of a predefined reference, such as ${steps.NAME}.
//   - It lies within the name of an API group of the manifests; see [Redactor.Keeping].
//   - It could occur by chance: it is very short (see minWord and minAnywhere), or it is a short
//     lowercase word, name or number that [Redactor.ServerText], [Redactor.OwnText] or
//     [Redactor.Object] keeps so that texts and objects stay readable.
package secrets
