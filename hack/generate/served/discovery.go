package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// aggregatedDiscovery is the media type of discovery with all resources in one document.
const aggregatedDiscovery = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

// discovery holds the recorded discovery documents, by URL path.
type discovery struct {
	// Plain contains /api, /apis, and the document of each group and group version.
	Plain map[string]json.RawMessage `json:"plain"`
	// Aggregated contains /api and /apis in the format of aggregated discovery.
	Aggregated map[string]json.RawMessage `json:"aggregated"`
	// Optional is like Plain for optionalVersions, which are disabled by default, and their groups.
	Optional map[string]json.RawMessage `json:"optional"`
}

func recordDiscovery(ctx context.Context) (_ []byte, err error) {
	o, err := startOracle(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, o.stop()) }()

	recorded := discovery{Plain: map[string]json.RawMessage{}, Aggregated: map[string]json.RawMessage{}}
	for _, path := range []string{"/api", "/apis"} {
		if recorded.Aggregated[path], err = o.get(ctx, path, aggregatedDiscovery); err != nil {
			return nil, err
		}
	}
	paths, err := o.groupVersionPaths(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := o.groups(ctx)
	if err != nil {
		return nil, err
	}
	for _, group := range groups {
		paths = append(paths, "/apis/"+group.Name)
	}
	for _, path := range append(paths, "/api", "/apis") {
		if recorded.Plain[path], err = o.get(ctx, path, "application/json"); err != nil {
			return nil, err
		}
	}
	if recorded.Optional, err = recordOptional(ctx); err != nil {
		return nil, err
	}
	data, err := json.MarshalIndent(recorded, "", " ")
	if err != nil {
		return nil, err
	}
	// The port is different each time.
	data = bytes.ReplaceAll(data, []byte(strings.TrimPrefix(o.url, "https://")), []byte("127.0.0.1:6443"))
	return compress(append(data, '\n'))
}

func recordOptional(ctx context.Context) (_ map[string]json.RawMessage, err error) {
	o, err := startOracle(ctx, optionalVersions...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, o.stop()) }()

	recorded := map[string]json.RawMessage{}
	for _, version := range optionalVersions {
		for _, path := range []string{"/apis/" + version, "/apis/" + version[:strings.LastIndex(version, "/")]} {
			if recorded[path], err = o.get(ctx, path, "application/json"); err != nil {
				return nil, err
			}
		}
	}
	return recorded, nil
}

// groups returns the served groups, without the core group.
func (o *oracle) groups(ctx context.Context) ([]metav1.APIGroup, error) {
	var list metav1.APIGroupList
	if err := o.decode(ctx, "/apis", &list); err != nil {
		return nil, err
	}
	return list.Groups, nil
}

// groupVersionPaths returns the paths of the served group versions, in the order of discovery.
func (o *oracle) groupVersionPaths(ctx context.Context) ([]string, error) {
	groups, err := o.groups(ctx)
	if err != nil {
		return nil, err
	}
	paths := []string{"/api/v1"}
	for _, group := range groups {
		for _, version := range group.Versions {
			paths = append(paths, "/apis/"+version.GroupVersion)
		}
	}
	return paths, nil
}

func (o *oracle) decode(ctx context.Context, path string, into any) error {
	data, err := o.get(ctx, path, "application/json")
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("decode the response to GET %s: %w", path, err)
	}
	return nil
}
