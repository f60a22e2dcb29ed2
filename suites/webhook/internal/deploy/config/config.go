// Package config reads gatehouse.yaml, the file that describes a webhook to check: its manifests,
// how to reach or start its server, and its cases. Call [Load].
package config

import authenticationv1 "k8s.io/api/authentication/v1"

// File is the content of gatehouse.yaml. Paths are relative to the directory of the file.
type File struct {
	// Manifests are the files and directories with the manifests that deploy the webhook: webhook
	// configurations, CustomResourceDefinitions, Services, RBAC objects and others. The value "-"
	// means standard input, for example the output of kustomize build. Gatehouse creates them
	// before the start, except kinds without a CRD.
	// A webhook that registers itself when it starts needs no manifests.
	Manifests []string `json:"manifests,omitempty"`
	// URL is the address of a webhook server that is already running, such as
	// https://127.0.0.1:9443, without a path. The server's certificate must be valid for the
	// Service in the webhook configuration or for the host of this URL. Set either url or run.
	URL string `json:"url,omitempty"`
	// CA is a file with PEM certificates that verify the server at url, or a program that has its
	// own certificate. The certificates in caBundle verify it too. If both are absent, the system's
	// authorities verify a server at url.
	CA string `json:"ca,omitempty"`
	// Run describes how Gatehouse starts the webhook's server.
	Run *Run `json:"run,omitempty"`
	// Tests are files and directories with tables of cases, as for gatehouse policy test.
	Tests []string `json:"tests,omitempty"`
	// Samples are files and directories with objects that the webhook must allow. A sample may
	// depend on earlier ones. Objects of a kind that no webhook rule names are not checked: they
	// are only created, because other samples may need them.
	Samples []string `json:"samples,omitempty"`
	// User sends the samples, the cases that name no user, and their variations. It has all permissions. The default
	// is gatehouse-user, who is only in the group system:authenticated.
	User *User `json:"user,omitempty"`
	// CacheWait is the time that the webhook's caches get to catch up, such as 3s. If it is set, each
	// request of a case waits that long after a write of a kind that the webhook watches or lists.
	// The default is 1s.
	CacheWait Duration `json:"cacheWait,omitempty"`
	// Target is the API server to use: fakeapi (the default) or envtest.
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

// User is what webhooks get as request.userInfo.
type User struct {
	// Name is the user name.
	Name string `json:"name"`
	// UID is the user's uid.
	UID string `json:"uid,omitempty"`
	// Groups are the user's groups. The API server adds system:authenticated.
	Groups []string `json:"groups,omitempty"`
	// Extra is the user's extra information.
	Extra map[string]authenticationv1.ExtraValue `json:"extra,omitempty"`
}

// Run describes how Gatehouse starts the webhook's server. The arguments, the environment, the files, the
// ports and the probes are those of the workload in the manifests; set only what must differ. In command,
// args, env and dir, Gatehouse replaces these placeholders: ${certDir} is a directory with tls.crt, tls.key
// and ca.crt, ${port} is the port on which to serve, ${kubeconfig} is a kubeconfig file for the API server
// with the webhook's service account, ${configDir} is the directory of gatehouse.yaml, and ${env:NAME} is
// the environment variable NAME, such as one with a credential. $${ is a literal ${.
type Run struct {
	// Image runs the image that the manifests name, with docker or podman. Set either image or command. In an
	// image, only the placeholders ${certDir} and ${port} exist.
	Image bool `json:"image,omitempty"`
	// Workload is NAME or NAME/CONTAINER. It chooses the container to run if several in the
	// manifests serve webhooks.
	Workload string `json:"workload,omitempty"`
	// Command is a local program, with its arguments, that runs instead of the container's program.
	// The container's arguments are appended, except for flags that the command sets itself. It
	// does not run in a shell.
	Command []string `json:"command,omitempty"`
	// Args replace all arguments of the container, also if the list is empty.
	Args []string `json:"args,omitempty"`
	// Env are further environment variables. A local program also gets the environment of Gatehouse,
	// without the variables that lead to a cluster. KUBECONFIG cannot name another file than ${kubeconfig}.
	Env map[string]string `json:"env,omitempty"`
	// Dir is the working directory, which the webhook should not change. The default is the directory of
	// gatehouse.yaml.
	Dir string `json:"dir,omitempty"`
	// Port is the port on which the webhook serves. The default is a free port if an argument or a variable
	// sets it, and else the port in the manifests.
	Port int `json:"port,omitempty"`
	// ContainerPaths runs the command under bubblewrap, with the volumes and the token of the service account
	// at their paths in the container. It is for programs that have these paths compiled in, and needs Linux.
	ContainerPaths bool `json:"containerPaths,omitempty"`
	// Ready replaces the probes of the container. If it is not set and the container has no probes,
	// the server is ready as soon as it accepts connections.
	Ready Ready `json:"ready,omitempty,omitzero"`
}

// Ready describes how Gatehouse detects that the server is ready.
type Ready struct {
	// Path is a path that succeeds over HTTPS if the server is ready.
	Path string `json:"path,omitempty"`
	// Port is the port for readiness requests if it is not the webhook's port. Gatehouse uses HTTP
	// on this port.
	Port int `json:"port,omitempty"`
	// Timeout is how long Gatehouse waits for the server, such as 10s. The default is 30s, or what the
	// container's startupProbe allows if that is longer, up to 5m.
	Timeout Duration `json:"timeout,omitempty"`
}

// TargetName is the name of an API server to use.
type TargetName string

// Values returns the valid targets.
func (TargetName) Values() []string { return []string{"fakeapi", "envtest"} }
