// Package console runs recorded kubectl sessions: files with commands and their output. The output
// is recorded with a real kube-apiserver (see hack/generate/kubectl), and tests compare it with the
// output for fakeapi.
//
// The first characters of a line say what it is:
//
//	# a comment; empty lines are ignored too
//	$ kubectl get pods: a command for sh, which runs in the directory of the file
//	% a known difference in the output for another server
//	< NAME   READY: a line of the recorded output, from standard output or standard error
//	< exit status 1: the last line of the output if the command failed
//
// Values that differ between runs (uids, resource versions, times, ages, the server's address) are
// replaced by names. The columns of tables are separated by two spaces, because their widths depend
// on such values.
package console
