// Package exchange sends recorded requests to an API server: files with REST requests and the
// important parts of the responses. The responses are recorded with a real kube-apiserver (see
// hack/generate/exchanges), and tests compare them with the responses of fakeapi.
//
// The first characters of a line say what it is:
//
//	# a comment; empty lines are ignored too
//	== the name of a case, which has its own namespace $ns
//	POST /api/v1/namespaces/$ns/configmaps: the method and path of a request; may contain variables
//	Accept: application/yaml: a header of the request
//	| {metadata: {name: a}}: a line of the body as YAML, which is sent as JSON
//	> {"metadata":: a line of the body that is sent unchanged
//	? .metadata.name: JSONPath expressions for the parts of the response to show; a Status is always shown completely
//	$rv = .metadata.resourceVersion: sets a variable from the response
//	! 3: the number of watch events to read; the default is all events until the server ends the watch
//	~ 200: repeat the request until the response has this status code
//	% a known difference in the response of another server, which must still have the same status code
//	< 201: a line of the recorded response
//
// Methods are the HTTP methods; MERGE, STRATEGIC, JSONPATCH and APPLY, which send a PATCH of that
// type; and WATCH, which reads the events of a GET. Values that differ between runs (uids, resource
// versions, times, continue tokens) are replaced by names; equal values get the same name.
package exchange
