package main

import (
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/kubeapiserver"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

func preflightCommand() *cobra.Command {
	var options preflight.Options
	var reporter reporter
	confined := confinement{reporter: &reporter, unit: reports.KindObject}
	command := &cobra.Command{
		Use:   "preflight FILE|DIR|- ...",
		Short: "Check whether a cluster will admit manifests and their pods",
		Long: `Checks whether a cluster will admit manifests, and the pods of their workloads. No cluster is needed.

The command starts an API server with the objects of --cluster and applies the manifests: files, directories,
kustomizations, or - for standard input. For each workload, it also sends what its controller would create, and
charges quotas for all replicas. It reports each denial with its position, and lists what it could not check.

All arguments are applied to one server, so their policies, quotas and CRDs apply to the rest. The output of Helm is
applied in Helm's order. A kustomization or a chart below a named directory is not built: it is a gap.

` + exitStatuses,
		Example: `  gatehouse preflight deploy/
  gatehouse preflight --exclude archive infra/prod apps/prod
  gatehouse preflight --cluster infra --each apps/*/prod
  gatehouse preflight snapshot > cluster.yaml
  helm template shop chart/ | gatehouse preflight --cluster cluster.yaml --namespace shop -
  gatehouse preflight --cluster cluster.yaml --from <(helm get manifest shop) new.yaml`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, paths []string) error {
			defer collectLessOften()()
			ctx := cmd.Context()
			err := checkPath(ctx, "--write", options.WriteDir)
			if err != nil {
				return err
			}
			options.Manifests, options.Stdin, options.Focus = paths, cmd.InOrStdin(), reporter.shared.Focus
			options.Reporting = reporter.reporting(cmd, paths, "write")
			if !cmd.Flags().Changed("kubernetes-version") {
				options.UseVersion = kubeapiserver.SetNearestRelease
			}
			named := slices.Concat(paths, options.Cluster, options.From, options.Charts)
			return confined.run(ctx, named, func(sandbox *source.Sandbox) error {
				return reporter.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
					options.Sandbox, options.OnStart = sandbox, onStart
					return preflight.Check(ctx, options)
				})
			})
		},
	}
	set := command.Flags()
	set.StringArrayVar(&options.Cluster, "cluster", nil,
		"the `FILE|DIR` with what the cluster already has, such as namespaces, policies and quotas; may be repeated")
	set.StringArrayVar(&options.From, "from", nil,
		"check an upgrade from the manifests in this `FILE|DIR`; may be repeated")
	set.BoolVar(&options.Prune, "prune", false,
		"delete the objects that are only in --from; the output of Helm is always pruned")
	set.StringVar(&options.Apply, "apply", "",
		"apply the manifests in this `WAY`: server-side or client-side; default: server-side for the output of Helm")
	setCompletion(command, "apply",
		cobra.FixedCompletions([]string{preflight.ServerSide, preflight.ClientSide}, cobra.ShellCompDirectiveNoFileComp))
	set.BoolVar(&options.Each, "each", false, "give each argument its own API server, with the same --cluster")
	set.StringArrayVar(&options.Exclude, "exclude", nil,
		"leave out the files and directories that match this `GLOB`; may be repeated")
	set.StringArrayVar(&options.Charts, "chart", nil,
		"the `DIR` of a chart whose output is checked, so that findings name its templates; may be repeated")
	set.StringVarP(&options.Namespace, "namespace", "n", "",
		"the `NAMESPACE` of the objects, as for kubectl or Helm; default: that of each object, or else default")
	set.StringVar(&options.User, "as", "", "apply the manifests as this `USER`; default: a user with the role cluster-admin")
	set.StringArrayVar(&options.Groups, "as-group", nil, "a `GROUP` of the user of --as; may be repeated")
	set.StringToStringVar(&options.ServiceAddresses, "service", nil,
		"call the webhooks of a Service at this address, as `NAMESPACE/NAME:PORT=HOST:PORT`, or those with a url,\n"+
			"as HOST:PORT=HOST:PORT; may be repeated")
	addKubernetesVersionFlag(command)
	set.BoolVar(&options.Explain, "explain", false, "print the admission decision for each request, and the reasons")
	set.StringVar(&options.WriteDir, "write", "", "write the admitted objects and pods to objects.yaml and pods.yaml in this `DIR`")
	reporter.addFlags(command, "the objects whose file, or whose kind and name, matches this regular `EXPRESSION`")
	confined.addFlags(command)
	command.AddCommand(snapshotCommand())
	groupFlags(command)
	return command
}

func snapshotCommand() *cobra.Command {
	rules, overrides := clientcmd.NewDefaultClientConfigLoadingRules(), &clientcmd.ConfigOverrides{}
	command := &cobra.Command{
		Use:   "snapshot",
		Short: "Print the objects of a cluster that affect admission, for --cluster",
		Long: `Prints the version of a cluster and its namespaces, CRDs, policies with their params, limit ranges,
quotas, classes, webhook configurations, service accounts and roles. It only reads, and never reads Secrets.

If you may not list a kind, the snapshot says so, and gatehouse preflight lists it as not checked.`,
		Example: "  gatehouse preflight snapshot --context production > cluster.yaml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides).ClientConfig()
			if clientcmd.IsEmptyConfig(err) {
				return usageError("found no kubeconfig: set --kubeconfig or KUBECONFIG")
			} else if err != nil {
				return usageError("read the kubeconfig: %w", err)
			}
			cmd.PrintErrln("reading from", reports.RedactURL(config.Host))
			omitted, err := preflight.Snapshot(cmd.Context(), config, unescaped(cmd.OutOrStdout()))
			for _, text := range omitted {
				cmd.PrintErrln("omitted:", text)
			}
			return err
		},
	}
	command.Flags().StringVar(&rules.ExplicitPath, "kubeconfig", "", "the kubeconfig `FILE`; default: that of kubectl")
	command.Flags().StringVar(&overrides.CurrentContext, "context", "", "the `NAME` of a context in the kubeconfig")
	return command
}
