package fakeapi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// load creates the objects of the options through the API. If the server rejects an object, the
// error contains its position.
func (s *Server) load(ctx context.Context) error {
	if len(s.options.Objects)+len(s.options.Load)+len(s.options.Manifests) == 0 {
		return nil
	}
	manifests, err := readFiles(s.options.Load)
	if err != nil {
		return fmt.Errorf("load objects: %w", err)
	}
	manifests = append(manifests, s.options.Manifests...)
	s.options.Manifests = nil // so that their memory is freed
	client, err := rest.HTTPClientFor(s.RESTConfig())
	if err != nil {
		return fmt.Errorf("create a client: %w", err)
	}
	defer utilnet.CloseIdleConnectionsFor(client.Transport)
	loader, err := manifest.NewLoader(s.RESTConfig(), client)
	if err != nil {
		return err
	}
	loader.KeepExisting = s.continued
	files := map[manifest.ID]string{}
	load := func(o manifest.Object) error {
		result, err := loader.Load(ctx, o)
		for _, warning := range result.Warnings {
			s.loadWarnings = append(s.loadWarnings, fmt.Sprintf("%s:%d: %s: %s", o.File, o.Line, o.ID(), warning))
		}
		if err == nil && files[o.ID()] == o.File && o.GetName() != "" && !o.IsReplaced {
			err = errors.New("an earlier object in this file has the same name")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", o.ID(), err)
		}
		if !o.IsReplaced {
			files[o.ID()] = o.File
		}
		return nil
	}
	for i, object := range s.options.Objects {
		content, err := toUnstructured(object)
		if err == nil {
			err = load(manifest.Object{Unstructured: content, Position: manifest.Position{File: "Objects", Line: i}})
		}
		if err != nil {
			return fmt.Errorf("options: Objects[%d]: %w", i, err)
		}
	}
	for _, namespace := range manifest.MissingNamespaces(manifests) {
		if _, exists := files[namespace.ID()]; !exists {
			manifests = append(manifests, namespace)
		}
	}
	manifest.Sort(manifests)
	var problems []error
	for i, o := range manifests {
		manifests[i] = manifest.Object{} // free the memory of many large objects early
		switch err := load(o); {
		case errors.Is(err, manifest.ErrNoCRD):
			s.notLoaded = append(s.notLoaded, fmt.Sprintf("%s %s (%s:%d)", o.GetKind(), o.GetName(), o.File, o.Line))
		case err != nil:
			problems = append(problems, fmt.Errorf("%s: %w", o.Where(), err))
		}
	}
	return errors.Join(problems...)
}

// readFiles returns the objects of Options.Load.
func readFiles(paths []string) (objects []manifest.Object, _ error) {
	for _, path := range paths {
		found, err := readPath(path)
		if err != nil {
			return nil, err
		}
		objects = append(objects, found...)
	}
	return objects, nil
}

// readPath reads a file or a directory, as kubectl apply -R -f does.
func readPath(path string) ([]manifest.Object, error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		data, err := manifest.ReadFile(path)
		if err != nil {
			return nil, err
		}
		return manifest.Parse(path, data)
	}
	var inside []string
	for _, entry := range entries {
		if strings.HasPrefix(strings.ToLower(entry.Name()), "kustomization") {
			return nil, fmt.Errorf("%s has a kustomization: read it with source.Read, and set Options.Manifests", path)
		}
		if entry.IsDir() || manifest.HasExtension(entry.Name()) {
			inside = append(inside, filepath.Join(path, entry.Name()))
		}
	}
	return readFiles(inside)
}

// NotLoaded lists the objects of Options.Load that were skipped because their kind has no
// CustomResourceDefinition. An entry looks like "Certificate web (config.yaml:12)".
func (s *Server) NotLoaded() []string { return slices.Clone(s.notLoaded) }

// LoadWarnings returns the warnings of the server about the objects of Options.Objects and
// Options.Load, each with the position and the name of its object.
func (s *Server) LoadWarnings() []string { return slices.Clone(s.loadWarnings) }

func toUnstructured(object runtime.Object) (*unstructured.Unstructured, error) {
	if object == nil {
		return nil, errors.New("the object is nil")
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return nil, fmt.Errorf("encode a %T: %w", object, err)
	}
	converted := &unstructured.Unstructured{Object: content}
	if converted.GetKind() != "" && converted.GetAPIVersion() != "" {
		return converted, nil
	}
	if _, ok := object.(*apiextensionsv1.CustomResourceDefinition); ok { // it is not in the scheme of client-go
		converted.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))
		return converted, nil
	}
	kinds, _, err := scheme.Scheme.ObjectKinds(object)
	if err != nil {
		return nil, fmt.Errorf("find the kind of a %T: %w", object, err)
	}
	converted.SetGroupVersionKind(kinds[0])
	return converted, nil
}
