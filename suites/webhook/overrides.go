package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file merges the options with gatehouse.yaml.

// readConfig reads ConfigFile, and overrides its settings with the other options. It also returns
// the Sandbox through which the manifests, samples and tables must be read.
func (o Options) readConfig() (file *config.File, files *source.Sandbox, err error) {
	confined := o.Sandbox
	if confined == nil {
		if confined, err = source.NewSandbox(context.Background(), nil, o.Paths()...); err != nil {
			return nil, nil, err
		}
	}
	files, confined = o.Sandbox.Unconfined(), confined.ForImage()
	if o.Image {
		files = confined
	}
	file = &config.File{Dir: "."}
	if o.ConfigFile != "" {
		if file, err = config.Load(files, o.ConfigFile, o.overridden()...); err != nil {
			return nil, nil, err
		}
	}
	o.setPaths(file)
	if err := o.setServer(file); err != nil {
		return nil, nil, err
	}
	switch {
	case o.Handler != nil || file.IsLocal():
		return file, files, nil
	case file.Path != "":
		err = confined.Check(file.Path) // the image receives the environment variables in this file
	}
	return file, confined, err
}

// overridden returns the fields of a gatehouse.yaml that the options replace.
func (o Options) overridden() (fields []string) {
	for field, isSet := range map[string]bool{
		"manifests": o.Manifests != nil, "tests": o.Tests != nil, "samples": o.Samples != nil, "ca": o.CA != "",
		"command": o.Image || len(o.Program) > 0 || o.URL != "" || o.Handler != nil,
	} {
		if isSet {
			fields = append(fields, field)
		}
	}
	return fields
}

// setPaths overrides the paths in a gatehouse.yaml with the options that are set.
func (o Options) setPaths(file *config.File) {
	file.CA = cmp.Or(o.CA, file.CA)
	if o.Manifests != nil {
		file.Manifests, file.ManifestsFrom = o.Manifests, ""
	}
	if o.Tests != nil {
		file.Replaced = append(file.Replaced, outside(o.Tests, file.Tests)...)
		file.Tests = o.Tests
	}
	if o.Samples != nil {
		file.Replaced = append(file.Replaced, outside(o.Samples, file.Samples)...)
		file.Samples = o.Samples
	}
}

// outside returns the paths that are not at or below one of the roots.
func outside(roots, paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		return slices.ContainsFunc(roots, func(root string) bool { return project.IsInside(root, path) })
	})
}

// setServer applies the options that say how the webhook runs (Image, Program, Handler and so on)
// to a gatehouse.yaml. It returns an error if they conflict, or if nothing says how to run it.
func (o Options) setServer(file *config.File) error {
	if o.Image && (len(o.Program) > 0 || o.Handler != nil) {
		return errors.New("--image runs the program of the image: remove the local program, and use run.args in " +
			"gatehouse.yaml for other arguments")
	}
	if o.Handler != nil && len(o.Program) > 0 {
		return errors.New("a Handler runs in this process: remove it, or Program")
	}
	if o.URL != "" {
		return o.setURL(file)
	}
	if o.Image || len(o.Program) > 0 {
		file.Run, file.URL = cmp.Or(file.Run, &config.Run{}), ""
		o.setProgram(file.Run, file.Dir)
	}
	switch {
	case o.Handler != nil:
		file.Run, file.URL = nil, ""
	case file.Run != nil:
		file.Run.ContainerPaths = file.Run.ContainerPaths || o.ContainerPaths
		file.Run.Workload = cmp.Or(o.Workload, file.Run.Workload)
	case o.ConfigFile == "":
		return errors.New("the program is missing: name it after --, or add --image or --url; in Go, set Program, " +
			"Image, URL or Handler")
	case file.URL == "":
		return fmt.Errorf(`%s: "url" or "run" is missing: set url if the webhook's server is already running, `+
			"or run to start it, or add --image", file.Path)
	}
	switch run := file.Run; {
	case run == nil && o.Workload != "":
		return errors.New(workloadNeedsStart)
	case o.ContainerPaths && run == nil:
		return errors.New("--container-paths is only for a local program: name one, or remove the flag")
	case run != nil && run.Image && (run.Uses("kubeconfig") || run.Uses("configDir")):
		return fmt.Errorf("%s: run: an image cannot read the files of this machine: remove "+
			"${kubeconfig} and ${configDir}",
			file.Path)
	}
	return nil
}

// setProgram puts Image or Program into the run section of the gatehouse.yaml in dir.
func (o Options) setProgram(run *config.Run, dir string) {
	if run.Command != nil && run.Dir != "" { // it is the directory for the file's own command
		run.Dir, _ = os.Getwd() // after an error, the default applies
	}
	run.Image, run.Command = o.Image, slices.Clone(o.Program)
	if o.Image {
		return
	}
	if run.Args != nil { // without the flags that Program has too
		run.Args = (&pod.Container{Args: run.Args}).CommandLine(o.Program)[len(o.Program):]
	}
	if strings.Contains(o.Program[0], "/") && dir != "." {
		run.Command[0], _ = filepath.Abs(o.Program[0]) // an empty path is an error later
	}
}

const workloadNeedsStart = "--workload is only for a server that Gatehouse starts: add --image, or name a program"

// setURL is the part of setServer for a webhook that is already running.
func (o Options) setURL(file *config.File) error {
	switch {
	case o.Image || len(o.Program) > 0 || o.Handler != nil || o.ContainerPaths:
		return errors.New("--url is for a webhook that is already running: remove it, or the options that start one")
	case o.Workload != "":
		return errors.New(workloadNeedsStart)
	case len(file.Manifests) == 0:
		return errors.New("--url needs --manifests: name a file with the ValidatingWebhookConfiguration or the " +
			"MutatingWebhookConfiguration, which says which requests the webhook gets")
	}
	file.Run, file.URL = nil, o.URL
	return config.CheckURL(o.URL)
}
