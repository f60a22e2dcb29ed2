package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// This file makes the home directory of a local program. The user's own has credentials, so the program
// gets one with only .kube/config, which some programs read instead of KUBECONFIG. Variables lead language
// tools to their usual directories.

func (h *localHost) homeDir() string { return filepath.Join(h.group.Dir, "home") }

// javaHomeDir returns Java's user.home. It also has a link to .m2, because no variable gives Maven both its
// settings and its repository.
func (h *localHost) javaHomeDir() string { return filepath.Join(h.group.Dir, "java-home") }

// configDir returns XDG_CONFIG_HOME. It has links only to the settings of language tools.
func (h *localHost) configDir() string { return filepath.Join(h.group.Dir, "config") }

// writeHomes writes the home directories. If run.env sets HOME, they also get links to all that this
// directory has, except for .kube.
func (h *localHost) writeHomes() error {
	h.userDir, _ = os.UserHomeDir() // "" for a user without a home directory
	var passed []string
	if dir := config.Expand(h.command.Run.Env["HOME"], h.values); dir != "" {
		if !filepath.IsAbs(dir) {
			dir = filepath.Join(h.workDir, dir)
		}
		h.userDir = dir
		entries, _ := os.ReadDir(dir) // the program could not read it either
		for _, entry := range entries {
			passed = append(passed, filepath.Join(dir, entry.Name()))
		}
	}
	var settings []string
	userConfig := cmp.Or(os.Getenv("XDG_CONFIG_HOME"), filepath.Join(h.userDir, ".config"))
	for _, tool := range []string{"mise", "pip", "pnpm", "pypoetry", "uv"} {
		settings = append(settings, filepath.Join(userConfig, tool))
	}
	err := errors.Join(h.writeHome(h.homeDir(), passed), h.writeHome(h.javaHomeDir(), append(passed, h.mavenDir())),
		writeLinks(h.configDir(), settings))
	if err != nil {
		return fmt.Errorf("create a home directory for the program: %w", err)
	}
	return nil
}

// mavenDir returns the user's .m2, or "". Java takes the home directory from the system's list of users,
// and in a container that often differs from HOME.
func (h *localHost) mavenDir() string {
	account, err := user.Current()
	if err != nil {
		return ""
	}
	dir := filepath.Join(account.HomeDir, ".m2")
	if strings.HasPrefix(filepath.Base(h.command.Run.Command[0]), "mvn") {
		_ = os.Mkdir(dir, 0o755) // so that the downloads last; it may exist, or its parent may be read-only
	}
	return dir
}

// writeHome creates a home directory with the kubeconfig, and with links to some paths.
func (h *localHost) writeHome(dir string, linked []string) error {
	kube := filepath.Join(dir, clientcmd.RecommendedHomeDir)
	if err := os.MkdirAll(kube, 0o700); err != nil { // first, so that no link gets its name
		return err
	}
	kubeconfig := filepath.Join(kube, clientcmd.RecommendedFileName)
	return errors.Join(os.WriteFile(kubeconfig, h.command.Kubeconfig, 0o600), writeLinks(dir, linked))
}

// writeLinks creates a directory with a link to each path that exists, unless its name is taken.
func writeLinks(dir string, paths []string) error {
	errs := []error{os.MkdirAll(dir, 0o700)}
	for _, path := range paths {
		if _, missing := os.Stat(path); missing != nil {
			continue
		}
		err := os.Symlink(path, filepath.Join(dir, filepath.Base(path)))
		if !errors.Is(err, os.ErrExist) && runtime.GOOS != "windows" { // where links need a privilege
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// homeVariables returns the variables that name a home directory.
func homeVariables(dir string) []string {
	if runtime.GOOS != "windows" {
		return []string{"HOME=" + dir}
	}
	drive := filepath.VolumeName(dir)
	return []string{
		"HOME=" + dir, "USERPROFILE=" + dir, "APPDATA=" + dir, "HOMEDRIVE=" + drive, "HOMEPATH=" + dir[len(drive):],
	}
}

// toolVariables returns the variables that lead language tools to their caches and settings in the user's
// home directory, except those that the user has set.
func toolVariables(userDir string) (variables []string) {
	if userDir == "" {
		return nil
	}
	paths := map[string]string{
		"GOPATH": "go", "CARGO_HOME": ".cargo", "RUSTUP_HOME": ".rustup", "GRADLE_USER_HOME": ".gradle",
		"MAVEN_USER_HOME": ".m2", "NPM_CONFIG_USERCONFIG": ".npmrc", "NPM_CONFIG_CACHE": ".npm", "PYENV_ROOT": ".pyenv",
		"PYTHONUSERBASE": ".local", "RBENV_ROOT": ".rbenv", "ASDF_DATA_DIR": ".asdf", "DOTNET_CLI_HOME": ".",
	}
	if runtime.GOOS == "linux" { // other systems have other defaults
		paths["XDG_CACHE_HOME"], paths["XDG_DATA_HOME"], paths["XDG_STATE_HOME"] = ".cache", ".local/share", ".local/state"
	}
	for name, path := range paths {
		paths[name] = filepath.Join(userDir, path)
	}
	if dir, err := os.UserCacheDir(); err == nil && runtime.GOOS != "linux" {
		paths["GOCACHE"] = filepath.Join(dir, "go-build")
	}
	if dir, err := os.UserConfigDir(); err == nil {
		paths["GOENV"] = filepath.Join(dir, "go", "env")
	}
	// A variable would override what go env -w has stored. Most users have no such file.
	stored, _ := os.ReadFile(cmp.Or(os.Getenv("GOENV"), paths["GOENV"]))
	for _, setting := range slices.Concat(os.Environ(), strings.Split(string(stored), "\n")) {
		if name, value, _ := strings.Cut(setting, "="); value != "" {
			delete(paths, strings.ToUpper(name)) // npm also reads lowercase names
		}
	}
	for name, path := range paths {
		variables = append(variables, name+"="+path)
	}
	return variables
}
