package plugins

import (
	"fmt"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/apis/apiserver"
	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	apiserverv1alpha1 "k8s.io/apiserver/pkg/apis/apiserver/v1alpha1"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// readConfiguration reads the configurations of plugins from an AdmissionConfiguration. Without a
// file, no plugin has one.
func readConfiguration(plugins []string, file string) (admission.ConfigProvider, error) {
	scheme := runtime.NewScheme()
	utilruntime.Must(apiserver.AddToScheme(scheme))
	utilruntime.Must(apiserverv1alpha1.AddToScheme(scheme))
	utilruntime.Must(apiserverv1.AddToScheme(scheme))
	if file != "" {
		if err := checkFiles(plugins, file); err != nil {
			return nil, err
		}
	}
	configuration, err := admission.ReadAdmissionConfiguration(plugins, file, scheme)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return configuration, nil
}

// checkFiles returns an error if the configuration or a file that it refers to cannot be read, or
// is too large. Kubernetes' own loader would terminate the process in these cases.
func checkFiles(plugins []string, file string) error {
	data, err := readYAML(file)
	if err != nil {
		return err
	}
	var content apiserverv1.AdmissionConfiguration // v1alpha1 has the same fields
	if err := yaml.Unmarshal(data, &content); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	for i, plugin := range content.Plugins {
		path := plugin.Path
		if path == "" || !slices.Contains(plugins, plugin.Name) {
			continue
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(file), path)
		}
		if _, err := readYAML(path); err != nil {
			return fmt.Errorf("%s: plugins[%d].path: %w", file, i, err)
		}
	}
	return nil
}

func readYAML(file string) ([]byte, error) {
	data, err := manifest.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return data, manifest.CheckYAML(file, data)
}
