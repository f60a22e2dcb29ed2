// Package config reads gatehouse.yaml, the file that describes a webhook to check: its manifests,
// how to reach or start its server, and which objects it must admit and deny. Call [Load].
package config

// File is the content of gatehouse.yaml. Paths are relative to the directory of the file.
type File struct {
	// Manifests are the files and directories with the manifests that deploy the webhook: webhook
	// configurations, CustomResourceDefinitions, Services, RBAC objects and others. The value "-"
	// means standard input, for example the output of kustomize build. Gatehouse ignores kinds that
	// it does not need. A webhook that registers itself when it starts needs no manifests.
	Manifests []string `json:"manifests,omitempty"`
	// URL is the address of a webhook server that is already running, such as
	// https://127.0.0.1:9443, without a path. The server's certificate must be valid for the
	// Service in the webhook configuration or for the host of this URL. Set either url or run.
	URL string `json:"url,omitempty"`
	// CA is a file with PEM certificates that verify the server at url. The certificates in
	// caBundle verify it too. If both are absent, the system's authorities verify it.
	CA string `json:"ca,omitempty"`
	// Run describes how Gatehouse starts the webhook's server.
	Run *Run `json:"run,omitempty"`
	// Samples are objects that the webhook must admit and objects that it must deny.
	Samples Samples `json:"samples,omitempty"`
	// Fixtures are directories with test cases in the format of Gatehouse's fixtures. A directory
	// may contain a behaviors.yaml. The cases run on the API server while the webhook is
	// registered.
	Fixtures []string `json:"fixtures,omitempty"`
	// Target is the API server to use: fakeapi (the default) or envtest.
	Target Target `json:"target,omitempty"`

	// Path is the path of the file, and Dir is its directory.
	Path string `json:"-"`
	Dir  string `json:"-"`
}

// Run describes how Gatehouse starts the webhook's server. In command, env and dir, Gatehouse
// replaces these placeholders: ${certDir} is the directory with tls.crt, tls.key and ca.crt,
// ${port} is the port on which to serve, ${kubeconfig} is a kubeconfig file for the API server with
// the webhook's service account, and ${configDir} is the directory of gatehouse.yaml.
type Run struct {
	// Command is the program and its arguments. It does not run in a shell.
	Command []string `json:"command"`
	// Env are environment variables. The program also gets KUBECONFIG and the environment of
	// Gatehouse.
	Env map[string]string `json:"env,omitempty"`
	// Dir is the working directory, which the webhook should not change. The default is an empty
	// directory.
	Dir string `json:"dir,omitempty"`
	// Port is the port on which the webhook serves. The default is a free port.
	Port int `json:"port,omitempty"`
	// CertDir is the directory from which the webhook reads its certificate. Set it if the webhook
	// cannot use ${certDir}. The default is a new directory. Files in it are restored after the check.
	CertDir string `json:"certDir,omitempty"`
	// Ready describes how Gatehouse detects that the server is ready. Use the readinessProbe of the
	// webhook's pods. By default, the server is ready if it accepts connections.
	Ready Ready `json:"ready,omitempty"`
}

// Ready describes how Gatehouse detects that the server is ready.
type Ready struct {
	// Path is a path that returns status 200 over HTTPS if the server is ready. If it is absent,
	// the server is ready if it accepts connections.
	Path string `json:"path,omitempty"`
	// Port is the port for readiness requests if it is not the webhook's port. Gatehouse uses HTTP
	// on this port.
	Port int `json:"port,omitempty"`
	// Timeout is how long Gatehouse waits for the server, such as 10s. The default is 30s.
	Timeout string `json:"timeout,omitempty"`
}

// Samples are objects to test the webhook with. Each entry of a list is a file or a directory.
type Samples struct {
	// Setup are objects to create first, such as namespaces with labels. Gatehouse creates missing
	// namespaces of samples itself.
	Setup []string `json:"setup,omitempty"`
	// Admitted are objects that the webhook must admit.
	Admitted []string `json:"admitted,omitempty"`
	// Denied are objects that the webhook must deny.
	Denied []Denied `json:"denied,omitempty"`
	// User makes the requests for the admitted and denied objects. The default is an administrator.
	// Set it if the webhook ignores administrators, or acts only for some users. Gatehouse lets the
	// user read and write the resources that it tests.
	User *User `json:"user,omitempty"`
}

// User is a user that Gatehouse impersonates.
type User struct {
	// Username is request.userInfo.username in the reviews.
	Username string `json:"username"`
	// Groups are the user's groups, in addition to system:authenticated.
	Groups []string `json:"groups,omitempty"`
}

// Denied are objects that the webhook must deny.
type Denied struct {
	// File is a file or a directory with objects.
	File string `json:"file"`
	// Message is a part of the error message, or a regular expression that matches a part of it. By default,
	// every message is correct.
	Message string `json:"message,omitempty"`
}

// Target is the name of an API server to use.
type Target string

// Values returns the valid targets.
func (Target) Values() []string { return []string{"fakeapi", "envtest"} }
