package deploy

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"k8s.io/client-go/tools/clientcmd"
)

// home is the home directory of a local program. Some programs ignore KUBECONFIG and read
// ~/.kube/config, so it has its own .kube. All its other entries are links into the user's home
// directory, where build tools have their files.
type home struct {
	dir     string
	userDir string // "" if the user has no home directory
}

// accountHomeDir returns the home directory in the system's list of users, or "". Java uses it
// instead of HOME, and in a container the two often differ.
func accountHomeDir() string {
	account, err := user.Current()
	if err != nil {
		return ""
	}
	return account.HomeDir
}

// write creates the directory.
func (h home) write(kubeconfig []byte) error {
	kube := filepath.Join(h.dir, clientcmd.RecommendedHomeDir)
	if err := os.MkdirAll(kube, 0o700); err != nil {
		return err
	}
	entries, _ := os.ReadDir(h.userDir) // the program could not read it either
	var errs []error
	for _, entry := range entries {
		if !strings.EqualFold(entry.Name(), clientcmd.RecommendedHomeDir) {
			errs = append(errs, os.Symlink(filepath.Join(h.userDir, entry.Name()), filepath.Join(h.dir, entry.Name())))
		}
	}
	if err := errors.Join(errs...); err != nil && runtime.GOOS != "windows" { // where links need a privilege
		return err
	}
	return os.WriteFile(filepath.Join(kube, clientcmd.RecommendedFileName), kubeconfig, 0o600)
}

// createCache creates a directory in the user's home directory, as a build tool would. Call it before
// write, which can link only what exists. It is for tools that cannot be in toolVariables, because a
// variable would override their settings files.
func (h home) createCache(name string) {
	if h.userDir != "" {
		_ = os.Mkdir(filepath.Join(h.userDir, name), 0o755) // it may exist, or userDir may be read-only
	}
}

// variables returns the variables that name the home directory.
func (h home) variables() []string {
	if runtime.GOOS != "windows" {
		return []string{"HOME=" + h.dir}
	}
	drive := filepath.VolumeName(h.dir)
	return []string{"HOME=" + h.dir, "USERPROFILE=" + h.dir, "HOMEDRIVE=" + drive, "HOMEPATH=" + h.dir[len(drive):]}
}

// toolVariables returns the variables that lead build tools to their usual directories, except those
// that the user has set. Links are not enough: Go and Cargo compile all dependencies again if their
// path changes, and a directory that a tool creates in h.dir is lost after the run.
func (h home) toolVariables() (variables []string) {
	if h.userDir == "" {
		return nil
	}
	add := func(name, dir string) {
		if os.Getenv(name) == "" {
			variables = append(variables, name+"="+filepath.Join(h.userDir, dir))
		}
	}
	if !hasStoredGOPATH() {
		add("GOPATH", "go")
	}
	add("CARGO_HOME", ".cargo")
	add("RUSTUP_HOME", ".rustup")
	add("GRADLE_USER_HOME", ".gradle")
	add("PYENV_ROOT", ".pyenv")
	add("DOTNET_CLI_HOME", ".")
	if runtime.GOOS == "linux" { // other systems have other defaults
		add("XDG_CACHE_HOME", ".cache")
		add("XDG_CONFIG_HOME", ".config")
		add("XDG_DATA_HOME", ".local/share")
		add("XDG_STATE_HOME", ".local/state")
	}
	return variables
}

// hasStoredGOPATH reports whether the user has set GOPATH with go env -w. A variable would override it.
func hasStoredGOPATH() bool {
	file := os.Getenv("GOENV")
	if dir, err := os.UserConfigDir(); file == "" && err == nil {
		file = filepath.Join(dir, "go", "env")
	}
	settings, _ := os.ReadFile(file) // most users have no such file
	isGOPATH := func(line string) bool { return strings.HasPrefix(line, "GOPATH=") }
	return slices.ContainsFunc(strings.Split(string(settings), "\n"), isGOPATH)
}
