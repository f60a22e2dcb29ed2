// Package kubeapiserver runs fakeapi with the command line of a kube-apiserver. So test suites that
// start a kube-apiserver, for example with envtest, run on fakeapi without changes.
//
// The flags, their validation and their defaults are those of Kubernetes. Start reading at Run.
package kubeapiserver

import (
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/rest"
	"k8s.io/component-base/cli"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/component-base/cli/globalflag"
	"k8s.io/component-base/logs"
	logsapi "k8s.io/component-base/logs/api/v1"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

// Run runs the command line of this process until ctx is done. It returns the exit status.
func Run(ctx context.Context) int {
	if err := setReleaseOf(os.Args[0]); err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return 1
	}
	command := newCommand()
	command.SetContext(ctx)
	return cli.Run(command)
}

func newCommand() *cobra.Command {
	if err := logsapi.AddFeatureGates(utilfeature.DefaultMutableFeatureGate); err != nil {
		panic(err) // fails only if another package adds the same features differently
	}
	flags := options.NewServerRunOptions()
	command := &cobra.Command{
		Use: "kube-apiserver",
		Long: `Gatehouse's fake API server, with the flags of a kube-apiserver. Test suites that use envtest start it
under this name. It needs Gatehouse's etcd at the address of --etcd-servers. It accepts every flag of a
kube-apiserver. When it starts, it lists the given flags that have no effect.`,
		Version:      assets.Version + " (gatehouse)",
		SilenceUsage: true,
		Args: func(_ *cobra.Command, args []string) error {
			// envtest can pass empty arguments.
			if i := slices.IndexFunc(args, func(arg string) bool { return arg != "" }); i >= 0 {
				return fmt.Errorf("unexpected argument %q: want only flags", args[i])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			reportIgnored(cmd.Flags(), cmd.ErrOrStderr())
			if os.Getenv(collectorVariable) == "" {
				fmt.Fprintf(cmd.ErrOrStderr(),
					"gatehouse runs no controllers, like envtest: for example, foreground deletion "+
						"does not end; set %s=true to collect garbage\n", collectorVariable)
			}
			completed, err := complete(cmd.Context(), flags)
			if err != nil {
				return err
			}
			return serve(cmd.Context(), completed)
		},
	}
	sections := flags.Flags()
	globalflag.AddGlobalFlags(sections.FlagSet("global"), command.Name(), logs.SkipLoggingConfigurationFlags())
	for _, section := range sections.FlagSets {
		command.Flags().AddFlagSet(section)
	}
	command.SetVersionTemplate("Kubernetes {{.Version}}\n")
	cliflag.SetUsageAndHelpFunc(command, sections, 0)
	return command
}

// complete applies the flags that affect the whole process, such as feature gates and logging. It
// then fills in the defaults of the other flags and validates them.
func complete(ctx context.Context, flags *options.ServerRunOptions) (options.CompletedOptions, error) {
	generic := flags.GenericServerRunOptions
	if err := generic.ComponentGlobalsRegistry.Set(); err != nil {
		return options.CompletedOptions{}, err
	}
	if err := logsapi.ValidateAndApply(flags.Logs, utilfeature.DefaultFeatureGate); err != nil {
		return options.CompletedOptions{}, err
	}
	// The server sends requests to itself. Their warnings are not for the user.
	rest.SetDefaultWarningHandler(rest.NoWarnings{})
	if address := flags.SecureServing.BindAddress; generic.AdvertiseAddress == nil && !address.IsUnspecified() {
		// By default, kube-apiserver advertises the address of the host's default network
		// interface, but a test machine may not have one.
		generic.AdvertiseAddress = address
	}
	if generic.ExternalHost == "" && generic.AdvertiseAddress != nil {
		generic.ExternalHost = generic.AdvertiseAddress.String() // as Kubernetes does, but without a message
	}
	completed, err := flags.Complete(ctx)
	if err != nil {
		return options.CompletedOptions{}, err
	}
	return completed, utilerrors.NewAggregate(completed.Validate())
}

// effective lists the flags of kube-apiserver that this program supports, as patterns for
// path.Match. Other flags are accepted but ignored.
var effective = []string{
	// serving
	"bind-address", "secure-port", "cert-dir", "tls-*",
	// authentication
	"anonymous-auth", "client-ca-file", "token-auth-file", "requestheader-*", "oidc-*", "authentication-*",
	"api-audiences", "service-account-issuer", "service-account-key-file", "service-account-signing-key-file",
	"service-account-max-token-expiration", "enable-bootstrap-token-auth",
	// authorization, admission and audit
	"authorization-*", "enable-admission-plugins", "disable-admission-plugins", "admission-control-config-file",
	"audit-*",
	// API
	"runtime-config", "feature-gates", "emulated-version", "min-compatibility-version",
	"service-cluster-ip-range", "allow-privileged",
	// messages
	"v", "vmodule", "logging-format", "log-*", "help",
	// storage
	"etcd-servers", "etcd-prefix",
}

// reportIgnored prints the names of the flags that were set but have no effect in this program.
func reportIgnored(flags *pflag.FlagSet, stderr io.Writer) {
	var ignored []string
	flags.Visit(func(flag *pflag.Flag) {
		matches := func(pattern string) bool {
			ok, _ := path.Match(pattern, flag.Name) // the patterns are valid
			return ok
		}
		if !slices.ContainsFunc(effective, matches) {
			ignored = append(ignored, "--"+flag.Name)
		}
	})
	if len(ignored) > 0 {
		fmt.Fprintf(stderr, "gatehouse, acting as kube-apiserver, ignores these flags: %s\n",
			strings.Join(ignored, ", "))
	}
}
