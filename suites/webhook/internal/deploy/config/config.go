// Package config reads gatehouse.yaml, the file that describes a webhook to check: its manifests,
// how to reach or start its server, and its cases. Call [Load].
package config

import authenticationv1 "k8s.io/api/authentication/v1"

// File describes the webhook that `gatehouse webhook` checks. Paths are relative to the directory
// of `gatehouse.yaml`, which may also be named `gatehouse.yml`. A flag on the command line replaces
// its whole field.
type File struct {
	// Manifests lists the files, directories and kustomizations that deploy the webhook: its
	// webhook configurations, CRDs, Services, RBAC objects and others. `-` means standard input.
	// Gatehouse creates the objects before it starts the webhook, except custom resources whose CRD
	// is missing. With `run`, a webhook that registers itself when it starts needs no manifests.
	Manifests []string `json:"manifests,omitempty"`
	// URL is the address of a webhook server that is already running, such as
	// `https://127.0.0.1:9443`, without a path. The server's certificate must be valid for the
	// Service in the webhook configuration or for the host of this URL. Set either `url` or `run`.
	URL string `json:"url,omitempty"`
	// CA is a file with PEM certificates that verify the server at `url`, or a program that brings
	// its own certificate. The certificates in `caBundle` verify it too. If both are absent, the
	// system's authorities verify a server at `url`.
	CA string `json:"ca,omitempty"`
	// Run describes how Gatehouse starts the webhook's server. Set either `url` or `run`.
	Run *Run `json:"run,omitempty"`
	// Tests lists files and directories with tables of cases: requests and their expected results.
	Tests []string `json:"tests,omitempty"`
	// Samples lists files and directories with objects that the webhook must allow. They are
	// created in order, so a sample may depend on earlier ones. Objects of a kind that no webhook
	// rule names are created but not checked, because other samples may need them.
	Samples []string `json:"samples,omitempty"`
	// User sends the samples, the cases that name no user, and their variations. This user holds
	// all permissions. The default is `gatehouse-user`, who is only in the group
	// `system:authenticated`.
	User *User `json:"user,omitempty"`
	// CacheWait is the time that the webhook's caches need to see a new object, such as `3s` or
	// `100ms`. The default is `1s`, and Gatehouse waits that long only where a stale cache is
	// likely to matter. If you set the field, each request of a case waits the whole time after a
	// write of a kind that the webhook lists or watches. A value below a second makes a run faster,
	// but a slow cache or controller can then change a result.
	CacheWait Duration `json:"cacheWait,omitempty"`
	// Target is the API server to use: the fake one (`fakeapi`, the default) or a real
	// kube-apiserver (`envtest`).
	Target TargetName `json:"target,omitempty"`

	// Path is the path of the file, and Dir is its directory.
	Path string `json:"-"`
	Dir  string `json:"-"`
	// ManifestsFrom is Path, or "" if the manifests are named elsewhere. It is the position of the
	// findings that have none in the manifests.
	ManifestsFrom string `json:"-"`
	// Replaced are the file's paths of tests and samples that the options leave out.
	Replaced []string `json:"-"`
}

// User is the identity that webhooks receive as `request.userInfo`.
type User struct {
	// Name is the user name.
	Name string `json:"name"`
	// UID is the user's uid.
	UID string `json:"uid,omitempty"`
	// Groups lists the user's groups. The API server adds `system:authenticated`.
	Groups []string `json:"groups,omitempty"`
	// Extra is the user's extra information.
	Extra map[string]authenticationv1.ExtraValue `json:"extra,omitempty"`
}

// Run describes how Gatehouse starts the webhook's server. The arguments, environment variables,
// files, ports and probes come from the workload in the manifests, so set only what must differ.
//
// # Placeholders
//
// Gatehouse replaces these placeholders in `run.command`, `run.args`, `run.env` and `run.dir`. With
// `run.image`, only `${port}` and `${certDir}` are available.
//
//   - `${port}` is the port on which the webhook must serve.
//   - `${certDir}` is a directory that contains `tls.crt`, `tls.key` and `ca.crt`.
//   - `${kubeconfig}` is a kubeconfig file for the API server, with the permissions of the
//     webhook's service account.
//   - `${configDir}` is the directory of `gatehouse.yaml`.
//   - `${env:NAME}` is the value of the environment variable NAME, which must not be empty. Use it
//     for credentials.
//   - `$${` is a literal `${`. Use it for a variable of a shell.
type Run struct {
	// Image runs the image that the manifests name, with docker or podman. It requires the target
	// `fakeapi`, and cannot be combined with `command`, `dir` or `containerPaths`.
	Image bool `json:"image,omitempty"`
	// Workload selects the container to run, as `NAME` or `NAME/CONTAINER`, if several containers
	// in the manifests serve webhooks.
	Workload string `json:"workload,omitempty"`
	// Command is a local program, with its arguments, that runs instead of the container's program.
	// The container's arguments are appended, except for flags that the command sets itself. It
	// does not run in a shell. Set either `command` or `image`.
	Command []string `json:"command,omitempty"`
	// Args replaces all arguments of the container, even if the list is empty.
	Args []string `json:"args,omitempty"`
	// Env sets environment variables in addition to those of the container. A local program also
	// inherits the environment of Gatehouse, except credentials and variables that lead to a
	// cluster. To pass a credential, name it here: `GITHUB_TOKEN: ${env:GITHUB_TOKEN}`.
	// `KUBECONFIG` cannot name a file other than `${kubeconfig}`.
	Env map[string]string `json:"env,omitempty"`
	// Dir is the working directory of a local program, which the program should not change. The
	// default is the directory of `gatehouse.yaml`.
	Dir string `json:"dir,omitempty"`
	// Port is the port on which the webhook serves. The default is a free port if an argument or a
	// variable sets the port, and otherwise the port in the manifests.
	Port int `json:"port,omitempty"`
	// ContainerPaths runs the command under bubblewrap, with the volumes and the service account
	// token at their paths in the container. Use it for programs that have these paths compiled in.
	// It requires Linux.
	ContainerPaths bool `json:"containerPaths,omitempty"`
	// Ready changes how Gatehouse detects that the server is ready.
	Ready Ready `json:"ready,omitempty,omitzero"`
}

// Ready describes how Gatehouse detects that the server is ready. By default, it uses the probes of
// the container. Without probes, the server is ready as soon as it accepts connections.
type Ready struct {
	// Path is a path on which a GET request succeeds once the server is ready, such as `/readyz`.
	// That request replaces the probes of the container.
	Path string `json:"path,omitempty"`
	// Port is the port for that request, which then uses HTTP. The default is the webhook's port,
	// with HTTPS.
	Port int `json:"port,omitempty"`
	// Timeout is how long the server may take to become ready, such as `2m`. The default is `30s`,
	// or what the container's `startupProbe` allows if that is longer, up to `5m`. If you set it,
	// it also replaces the 30 seconds that an init container may take.
	Timeout Duration `json:"timeout,omitempty"`
}

// TargetName is the name of an API server to use.
type TargetName string

// Values returns the valid targets.
func (TargetName) Values() []string { return []string{"fakeapi", "envtest"} }
