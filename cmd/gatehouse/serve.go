package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"

	"al.essio.dev/pkg/shellescape"
	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/klog/v2/textlogger"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// serveFlags are the flags of gatehouse serve.
type serveFlags struct {
	bindAddress     string
	port            int
	data            string
	kubeconfigOut   string
	load            []string
	services        map[string]string
	auditLog        string
	auditPolicy     string
	explain         bool
	collectsGarbage bool
	serviceRanges   []string

	enablePlugins       []string
	disablePlugins      []string
	admissionConfigFile string

	v1beta1Configurations bool
	legacyWorkloads       bool
	runtimeConfig         map[string]string
	skipUnreachable       bool
}

func serveCommand() *cobra.Command {
	var flags serveFlags
	command := &cobra.Command{
		Use:   "serve",
		Short: "Run the fake API server",
		Long: `Runs the fake API server until it is interrupted. When it is ready, it prints its address and the
path of a kubeconfig.

The server keeps all objects in memory. With --data, it also keeps them in a file. A later server with the same
directory has the same objects, uids and resource versions. It also has the same port, unless --port is set or
another process uses it, so earlier kubeconfigs still work. Nothing is lost if the process is killed or the
machine crashes. The exit status is 3 if another process uses the directory, or if the disk is full at startup.
Later, writes fail with code 500 while the disk is full.

It is an API server, not a cluster: workloads get no pods.

The kubeconfig contains an administrator's token, and only you can read the file. It is written to the path of
--kubeconfig-out or of the environment variable KUBECONFIG_OUT. Without either, it is a temporary file, which
is removed when the server stops. The server replaces only an empty file or a kubeconfig that it has written.
If anything else is at that path, it does not start.`,
		Example: `  gatehouse serve --kubeconfig-out kubeconfig --load testdata/ --explain
  KUBECONFIG=kubeconfig kubectl create configmap demo
  gatehouse serve --data ~/.cache/demo --garbage-collector`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := (&target.Options{Name: target.FakeAPI}).Emulate(cmd.Flags()); err != nil {
				return exitError{exitUsage, err}
			}
			if flags.kubeconfigOut == "" {
				flags.kubeconfigOut = os.Getenv("KUBECONFIG_OUT")
			}
			return serve(cmd.Context(), flags, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	set := command.Flags()
	set.StringVar(&flags.bindAddress, "bind-address", "127.0.0.1",
		"the `IP` address to listen on; the kubeconfig gives full access to everyone who can reach it")
	set.IntVar(&flags.port, "port", 0, "the port to listen on; 0 chooses a free one")
	set.StringVar(&flags.data, "data", "", "keep the objects in this `DIR`, for the next server that uses it")
	set.StringVar(&flags.kubeconfigOut, "kubeconfig-out", "",
		"the `FILE` to write the kubeconfig to (environment: KUBECONFIG_OUT)")
	set.StringArrayVar(&flags.load, "load", nil,
		"create the objects in this YAML or JSON `FILE|DIR` at startup, unless they are in --data; - is standard\n"+
			"input, and a directory with a kustomization is built; may be repeated")
	set.StringToStringVar(&flags.services, "service", nil,
		"call webhooks of a Service at this address, as `NAMESPACE/NAME:PORT=HOST:PORT`; may be repeated")
	set.StringSliceVar(&flags.serviceRanges, "service-cluster-ip-range", []string{"10.0.0.0/16"},
		"give Services cluster IPs from this `CIDR`; for dual stack, one for IPv4 and one for IPv6")
	set.BoolVar(&flags.skipUnreachable, "skip-unreachable-webhooks", false,
		"skip admission webhooks whose Service has only a cluster IP and no --service, and log each of them once")
	set.StringVar(&flags.auditLog, "audit-log", "",
		"append audit events as lines of JSON to this `FILE`; - is standard output")
	set.StringVar(&flags.auditPolicy, "audit-policy", "",
		"use the audit.k8s.io/v1 Policy in this YAML `FILE`; default: level Request, and Metadata for Secrets")
	set.BoolVar(&flags.explain, "explain", false, "print the admission decision for each request, and the reasons")
	set.StringSliceVar(&flags.enablePlugins, "enable-admission-plugins", nil,
		"run these built-in admission `PLUGINS`, separated by commas, in addition to the default ones; the default\n"+
			"ones are those of a kube-apiserver, except ServiceAccount")
	set.StringSliceVar(&flags.disablePlugins, "disable-admission-plugins", nil,
		"do not run these default admission `PLUGINS`, separated by commas")
	set.StringVar(&flags.admissionConfigFile, "admission-control-config-file", "",
		"configure admission plugins with the AdmissionConfiguration in this YAML `FILE`")
	set.BoolVar(&flags.collectsGarbage, "garbage-collector", false, "delete objects when their owners are gone")
	set.BoolVar(&flags.v1beta1Configurations, "v1beta1-configurations", false,
		"also serve webhook configurations in admissionregistration.k8s.io/v1beta1, as Kubernetes did until v1.21")
	set.BoolVar(&flags.legacyWorkloads, "legacy-workloads", false,
		"also serve workloads in apps/v1beta1, apps/v1beta2 and extensions/v1beta1, as Kubernetes did until v1.15")
	set.StringToStringVar(&flags.runtimeConfig, "runtime-config", nil,
		"enable or disable API versions, as a kube-apiserver does: `GROUP/VERSION=true|false`, or api/all=true")
	target.AddEmulationFlags(set)
	return command
}

// How much the heap grows before the garbage collector runs, in percent. Go's default is 100. A
// higher value makes a start with many objects faster. With a lower one, a server that runs all day
// uses less memory.
const (
	gcPercentFast  = 200
	gcPercentSmall = 50
)

// serve runs a server until ctx is done.
func serve(ctx context.Context, flags serveFlags, stdout, stderr io.Writer) (err error) {
	if flags.port < 0 || flags.port > 65535 {
		return usageError("--port is %d: want 0 to 65535", flags.port)
	}
	if net.ParseIP(flags.bindAddress) == nil {
		return usageError("--bind-address is %q: want an IP address", flags.bindAddress)
	}
	if err := checkReplaceable(flags.kubeconfigOut); err != nil {
		return usageError("--kubeconfig-out: %w: name another file, or remove this one", err)
	}
	options := fakeapi.Options{
		Logger:           errorLogger(stderr),
		GarbageCollector: flags.collectsGarbage,
		Serving:          fakeapi.Serving{Address: net.JoinHostPort(flags.bindAddress, strconv.Itoa(flags.port))},
		Storage:          fakeapi.Storage{Dir: flags.data},
		ServiceAddresses: flags.services,
		History:          -1, // this command never reads the history of decisions
		Admission: fakeapi.Admission{
			EnablePlugins:  flags.enablePlugins,
			DisablePlugins: flags.disablePlugins,
			ConfigFile:     flags.admissionConfigFile,
		},
		API: fakeapi.API{
			V1beta1Configurations: flags.v1beta1Configurations,
			LegacyWorkloads:       flags.legacyWorkloads,
			RuntimeConfig:         flags.runtimeConfig,
		},
	}
	for _, text := range flags.serviceRanges {
		_, network, err := net.ParseCIDR(text)
		if err != nil {
			return usageError("--service-cluster-ip-range is %q: want a range such as 10.96.0.0/12", text)
		}
		options.API.ServiceClusterIPRanges = append(options.API.ServiceClusterIPRanges, *network)
	}
	options.Audit.Policy = &auditv1.Policy{Rules: []auditv1.PolicyRule{
		{Level: auditv1.LevelMetadata, Resources: []auditv1.GroupResources{{Resources: []string{"secrets"}}}},
		{Level: auditv1.LevelRequest},
	}}
	if flags.auditLog == "" {
		options.Audit.Policy = &auditv1.Policy{Rules: []auditv1.PolicyRule{{Level: auditv1.LevelNone}}}
	}
	if flags.explain {
		options.Explain = stdout
	}
	if flags.skipUnreachable {
		var named sync.Map
		options.Admission.SkipUnreachableWebhooks = func(configuration, webhook string, reason error) {
			if _, isNamed := named.LoadOrStore([2]string{configuration, webhook}, true); !isNamed {
				fmt.Fprintf(stdout, "gatehouse: skipping webhook %q (configuration %q): %v\n",
					webhook, configuration, reason)
			}
		}
	}
	if flags.auditPolicy != "" {
		if options.Audit.Policy, err = readAuditPolicy(flags.auditPolicy); err != nil {
			return exitError{exitUsage, fmt.Errorf("--audit-policy: %w", err)}
		}
	}
	switch flags.auditLog {
	case "":
	case "-":
		options.Audit.Log = stdout
		if !isTerminal(stdout) { // a program reads the events
			options.Audit.Log = unescaped(stdout)
		}
	default:
		var file *os.File
		file, err = os.OpenFile(flags.auditLog, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if errors.Is(err, fs.ErrNotExist) {
			return exitError{exitUsage, fmt.Errorf("--audit-log: %w", err)}
		}
		if err != nil {
			return exitError{exitEnvironment, fmt.Errorf("--audit-log: %w", err)}
		}
		log := &auditFile{file: file}
		ctx, log.stop = context.WithCancel(ctx)
		defer func() { err = cmp.Or(log.close(), err) }()
		options.Audit.Log = log
	}

	defer collectLessOften()()
	if options.Manifests, err = readManifests(ctx, flags.load); err != nil {
		return err
	}
	server, err := fakeapi.Start(ctx, options)
	if network := (*net.OpError)(nil); errors.As(err, &network) || errors.Is(err, fakeapi.ErrDataDir) {
		return exitError{exitEnvironment, err}
	}
	if err != nil {
		return exitError{exitUsage, err}
	}
	setGrace(ctx, graceWhileRunning)
	defer server.Stop()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercentSmall)
	}
	path, remove, err := writeKubeconfig(flags.kubeconfigOut, server.Kubeconfig())
	if err != nil {
		return exitError{exitEnvironment, err}
	}
	defer remove()
	fmt.Fprintf(stdout, "gatehouse: serving Kubernetes %s at %s\n", server.Version(), server.RESTConfig().Host)
	for _, warning := range server.LoadWarnings() {
		fmt.Fprintln(stdout, "gatehouse: warning:", warning)
	}
	if omitted := server.NotLoaded(); len(omitted) > 0 {
		fmt.Fprintf(stdout, "gatehouse: not loaded, because their CRDs are missing: %s\n", strings.Join(omitted, ", "))
	}
	fmt.Fprintf(stdout, "export KUBECONFIG=%s\n", shellescape.Quote(path))
	<-ctx.Done()
	return nil
}

// errorLogger returns a logger that prints only errors, among them panics with their stack traces.
func errorLogger(w io.Writer) logr.Logger {
	return textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(w), textlogger.Verbosity(-1)))
}

// auditFile is the writer for --audit-log. It stops the server if a write fails, so that no events
// are lost silently.
type auditFile struct {
	file *os.File
	stop context.CancelFunc
	err  error // of the first write that failed
}

func (f *auditFile) Write(line []byte) (int, error) {
	n, err := f.file.Write(line)
	if err != nil {
		f.err = cmp.Or(f.err, err)
		f.stop()
	}
	return n, err
}

// close closes the file after the server has stopped.
func (f *auditFile) close() error {
	f.stop()
	if err := errors.Join(f.err, f.file.Close()); err != nil {
		return exitError{exitEnvironment, fmt.Errorf("--audit-log: %w", err)}
	}
	return nil
}

// readAuditPolicy reads a policy file. It returns an error if the version or kind is wrong or if
// the file has unknown fields.
func readAuditPolicy(path string) (*auditv1.Policy, error) {
	data, err := manifest.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := manifest.CheckYAML(path, data); err != nil {
		return nil, err
	}
	var policy auditv1.Policy
	if err := yaml.UnmarshalStrict(data, &policy); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if want := auditv1.SchemeGroupVersion.WithKind("Policy"); policy.GroupVersionKind() != want {
		return nil, fmt.Errorf("%s: apiVersion %q and kind %q: want %s and %s", path, policy.APIVersion, policy.Kind,
			want.GroupVersion(), want.Kind)
	}
	if len(policy.Rules) == 0 {
		return nil, fmt.Errorf("%s: rules: want at least one", path)
	}
	return &policy, nil
}

// collectLessOften makes Go's garbage collector run less often, which saves about a fifth of the
// CPU time but uses more memory. It does nothing if the user has set GOGC.
func collectLessOften() (restore func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	before := debug.SetGCPercent(gcPercentFast)
	return func() { debug.SetGCPercent(before) }
}
