package main

import (
	"cmp"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"text/tabwriter"

	"github.com/spf13/cobra"
)

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version of this program",
		Long: `Prints the version of this program, the commit it was built from, and the versions of Go and of
the Kubernetes libraries.`,
		Example: `  gatehouse version`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return writeVersion(cmd.OutOrStdout(), buildInfo()) },
	}
}

func buildInfo() *debug.BuildInfo {
	info, _ := debug.ReadBuildInfo()
	return cmp.Or(info, &debug.BuildInfo{})
}

// kubernetesModule is the module whose version is shown for the Kubernetes libraries.
const kubernetesModule = "k8s.io/apiserver"

// writeVersion prints the versions in the build information.
func writeVersion(out io.Writer, info *debug.BuildInfo) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "gatehouse\t%s\n", orUnknown(info.Main.Version))
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	if commit := settings["vcs.revision"]; commit != "" {
		if settings["vcs.modified"] == "true" {
			commit += " (modified)"
		}
		fmt.Fprintf(w, "commit\t%s\n", commit)
	}
	for _, module := range info.Deps {
		if module.Path == kubernetesModule {
			fmt.Fprintf(w, "kubernetes libraries\t%s\n", module.Version)
		}
	}
	fmt.Fprintf(w, "go\t%s %s/%s\n", orUnknown(info.GoVersion), runtime.GOOS, runtime.GOARCH)
	return w.Flush()
}

func orUnknown(s string) string {
	if s == "" {
		return "unknown"
	}
	return s
}
