package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/kubeapiserver"
	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

// assetsFlags are the flags of gatehouse assets.
type assetsFlags struct {
	kubernetesVersion string
	env               bool
}

func assetsCommand() *cobra.Command {
	var flags assetsFlags
	command := &cobra.Command{
		Use:   "assets [DIR]",
		Short: "Let test suites that use envtest run on the fake API server",
		Long: `Creates a directory with the programs that envtest starts, and prints its path. kube-apiserver and etcd are
links to gatehouse, which behaves as they do if it is called by their name. kubectl is a link to the one in PATH,
if there is one.

The directory is in DIR, by default in your cache directory. DIR has the same layout as the --bin-dir of
setup-envtest.`,
		Example: `  eval "$(gatehouse assets --env)" && go test ./...
  gatehouse assets --kubernetes-version 1.35.0`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return writeAssets(strings.Join(args, ""), flags, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	set := command.Flags()
	set.StringVar(&flags.kubernetesVersion, "kubernetes-version", strings.TrimPrefix(assets.Version, "v"),
		"the `VERSION` of Kubernetes that the API server acts as")
	set.BoolVar(&flags.env, "env", false, "print the environment variables for envtest, as input of the shell's eval")
	command.ValidArgsFunction = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
	return command
}

// writeAssets creates a directory below dir with links to the programs that envtest starts, and
// prints its path or, with --env, the environment variables for envtest.
func writeAssets(dir string, flags assetsFlags, stdout, stderr io.Writer) error {
	if runtime.GOOS == "windows" { // where links need a privilege, and envtest looks for other names
		return usageError("gatehouse assets is not supported on Windows: run the tests in WSL, " +
			"or start the server with the Go package fakeapi")
	}
	release, err := kubeapiserver.ParseRelease(flags.kubernetesVersion)
	if err != nil {
		return usageError("--kubernetes-version: %w", err)
	}
	isForSetupEnvtest := dir != "" && !flags.env
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return fmt.Errorf("find your cache directory: %w", err)
		}
		dir = filepath.Join(cache, "gatehouse", "assets")
	}
	programs, err := findPrograms()
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	dir = filepath.Join(dir, "k8s", release.String()+platform)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, program := range programs {
		if err := link(program.path, filepath.Join(dir, program.name)); err != nil {
			return err
		}
	}
	if isForSetupEnvtest {
		for _, later := range laterPatchReleases(filepath.Dir(dir), release) {
			fmt.Fprintf(stderr, "gatehouse: warning: setup-envtest prefers %s, which is a later release: "+
				"remove it to test on the fake API server\n", later)
		}
	}
	if flags.env {
		return printEnvironment(dir, programs, stdout)
	}
	_, err = fmt.Fprintln(stdout, dir)
	return err
}

// platform ends the name of each directory of setup-envtest for this machine.
const platform = "-" + runtime.GOOS + "-" + runtime.GOARCH

// laterPatchReleases returns the directories in dir that have a later release of the same minor version.
func laterPatchReleases(dir string, release *version.Version) (later []string) {
	entries, _ := os.ReadDir(dir) // the links were just written there
	for _, entry := range entries {
		name, isForPlatform := strings.CutSuffix(entry.Name(), platform)
		other, err := version.ParseSemantic(name)
		if isForPlatform && err == nil && other.Minor() == release.Minor() && other.GreaterThan(release) {
			later = append(later, filepath.Join(dir, entry.Name()))
		}
	}
	return later
}

// program is a program that envtest starts.
type program struct {
	name string
	path string // of the executable file
}

func findPrograms() ([]program, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	programs := []program{{"kube-apiserver", self}, {"etcd", self}}
	if kubectl, err := exec.LookPath("kubectl"); err == nil {
		if kubectl, err = filepath.EvalSymlinks(kubectl); err != nil {
			return nil, err
		}
		programs = append(programs, program{"kubectl", kubectl})
	}
	return programs, nil
}

// link creates or replaces a symbolic link at path. It returns an error if path is a file that is
// not a link, such as a real kube-apiserver.
func link(target, path string) error {
	switch info, err := os.Lstat(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSymlink:
		return fmt.Errorf("%s exists and is not a link: remove it or choose another directory", path)
	}
	// Other processes may use the link now, so replace it in one step.
	next := fmt.Sprintf("%s.%d", path, os.Getpid())
	if err := os.Symlink(target, next); err != nil {
		return err
	}
	return os.Rename(next, path)
}

// printEnvironment prints the variables that make envtest use the programs in dir:
//   - KUBEBUILDER_ASSETS is the directory of all programs.
//   - ENVTEST_USE_ENV makes setup-envtest return KUBEBUILDER_ASSETS instead of downloading programs.
//   - TEST_ASSET_... are the paths of single programs. They have priority over KUBEBUILDER_ASSETS,
//     which some Makefiles set.
func printEnvironment(dir string, programs []program, stdout io.Writer) error {
	variables := [][2]string{{"KUBEBUILDER_ASSETS", dir}, {"ENVTEST_USE_ENV", "true"}}
	for _, program := range programs {
		name := "TEST_ASSET_" + strings.ToUpper(strings.ReplaceAll(program.name, "-", "_"))
		variables = append(variables, [2]string{name, filepath.Join(dir, program.name)})
	}
	for _, variable := range variables {
		if _, err := fmt.Fprintf(stdout, "export %s=%s\n", variable[0], shellescape.Quote(variable[1])); err != nil {
			return err
		}
	}
	return nil
}
