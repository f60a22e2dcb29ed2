package fakeapi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// load creates the objects of the options through the API. If the server rejects an object, the
// error contains its position.
func (s *Server) load(ctx context.Context) error {
	if len(s.options.Objects)+len(s.options.Load)+len(s.options.Manifests) == 0 {
		return nil
	}
	objects, err := convertObjects(s.options.Objects, s.options.Scheme)
	if err != nil {
		return err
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
	l := &loading{loader: loader, files: map[manifest.ID]string{}}

	before, after := splitManifests(manifests, objects)
	err = l.loadManifests(ctx, before)
	for i, o := range objects {
		if rejection := l.load(ctx, o.Object, o.status); rejection != nil {
			return errors.Join(err, fmt.Errorf("options: Objects[%d]: %w", i, rejection))
		}
	}
	err = errors.Join(err, l.loadManifests(ctx, after))
	s.notLoaded, s.loadWarnings = l.notLoaded, l.warnings
	return err
}

// splitManifests sorts the manifests and adds their missing namespaces. before has the namespaces
// and CRDs that the objects can use, and after has the rest. A manifest for one of the objects is
// in after, so that it patches the object.
func splitManifests(manifests []manifest.Object, objects []initialObject) (before, after []manifest.Object) {
	inObjects := sets.New[manifest.ID]()
	for _, o := range objects {
		inObjects.Insert(o.ID())
	}
	isInObjects := func(o manifest.Object) bool { return inObjects.Has(o.ID()) }
	manifests = append(manifests, slices.DeleteFunc(manifest.MissingNamespaces(manifests), isInObjects)...)
	manifest.Sort(manifests)
	for _, o := range manifests {
		if o.HoldsObjects() && !isInObjects(o) {
			before = append(before, o)
		} else {
			after = append(after, o)
		}
	}
	return before, after
}

// loading is the state of Server.load.
type loading struct {
	loader *manifest.Loader
	// files has the file from which each object was last loaded.
	files               map[manifest.ID]string
	notLoaded, warnings []string
}

// loadManifests loads each of the manifests, even after an error. It clears the slice.
func (l *loading) loadManifests(ctx context.Context, manifests []manifest.Object) error {
	var problems []error
	for i, o := range manifests {
		manifests[i] = manifest.Object{} // free the memory of many large objects early
		switch err := l.load(ctx, o, nil); {
		case errors.Is(err, manifest.ErrNoCRD):
			l.notLoaded = append(l.notLoaded, fmt.Sprintf("%s %s (%s:%d)", o.GetKind(), o.GetName(), o.File, o.Line))
		case err != nil:
			problems = append(problems, fmt.Errorf("%s: %w", o.Where(), err))
		}
	}
	return errors.Join(problems...)
}

// load loads an object with a status, which may be empty.
func (l *loading) load(ctx context.Context, o manifest.Object, status map[string]any) error {
	result, err := l.loader.LoadWithStatus(ctx, o, status)
	for _, warning := range result.Warnings {
		l.warnings = append(l.warnings, fmt.Sprintf("%s:%d: %s: %s", o.File, o.Line, o.ID(), warning))
	}
	if err == nil && l.files[o.ID()] == o.File && o.GetName() != "" && !o.IsReplaced {
		err = errors.New("an earlier object in this file has the same name")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", o.ID(), err)
	}
	if !o.IsReplaced {
		l.files[o.ID()] = o.File
	}
	return nil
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
