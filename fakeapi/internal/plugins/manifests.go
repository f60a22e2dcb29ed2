package plugins

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	policyconfig "k8s.io/apiserver/pkg/admission/plugin/policy/config"
	webhookconfig "k8s.io/apiserver/pkg/admission/plugin/webhook/config"
	"k8s.io/apiserver/pkg/util/filesystem"
	webhookutil "k8s.io/apiserver/pkg/util/webhook"
	"k8s.io/client-go/rest"
	policyloader "k8s.io/kubernetes/pkg/admission/plugin/policy/manifest/loader"
	webhookloader "k8s.io/kubernetes/pkg/admission/plugin/webhook/manifest/loader"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/policy"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/webhook"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// reloadInterval is the longest time until a change of a file has an effect. Usually the file system
// reports the change at once.
const reloadInterval = time.Minute

// Configurations adds the webhook configurations and policies in files to the stored ones. The files
// are in the directories that the configurations of the plugins name in staticManifestsDir. Those in
// files come first.
type Configurations struct {
	lookup.Configurations // the stored ones

	mutatingWebhooks   directory[webhookloader.MutatingLoadResult]
	validatingWebhooks directory[webhookloader.ValidatingLoadResult]
	mutatingPolicies   directory[policyloader.LoadedMutatingPolicyManifests]
	validatingPolicies directory[policyloader.LoadedValidatingPolicyManifests]
}

// configure reads the configuration of a plugin for webhooks or policies, and the files in its
// directory. It returns the credentials for the servers of webhooks, or nil.
func (c *Configurations) configure(
	plugin string, config io.Reader, counts *metrics.Metrics,
) (webhook.Credentials, error) {
	at := func(path string) source { return source{plugin: plugin, path: path, metrics: counts} }
	switch plugin {
	case webhook.MutatingPlugin, webhook.ValidatingPlugin:
		read, err := webhookconfig.LoadConfig(config)
		if err != nil {
			return nil, err
		}
		if plugin == webhook.MutatingPlugin {
			err = c.mutatingWebhooks.open(at(read.StaticManifestsDir), webhookloader.LoadMutatingManifests,
				func(files *webhookloader.MutatingLoadResult) string { return files.Hash })
		} else {
			err = c.validatingWebhooks.open(at(read.StaticManifestsDir), webhookloader.LoadValidatingManifests,
				func(files *webhookloader.ValidatingLoadResult) string { return files.Hash })
		}
		if err != nil || read.KubeConfigFile == "" {
			return nil, err
		}
		resolver, err := webhookutil.NewDefaultAuthenticationInfoResolver(read.KubeConfigFile)
		if err != nil {
			return nil, fmt.Errorf("kubeConfigFile: %w", err)
		}
		return func(address string) (*rest.Config, error) { return resolver.ClientConfigFor(address) }, nil
	case policy.MutatingPlugin:
		read, err := policyconfig.LoadMutatingConfig(config)
		if err != nil {
			return nil, err
		}
		return nil, c.mutatingPolicies.open(at(read.StaticManifestsDir),
			policyloader.LoadMutatingManifestsFromDirectory,
			func(files *policyloader.LoadedMutatingPolicyManifests) string { return files.Hash })
	case policy.ValidatingPlugin:
		read, err := policyconfig.LoadValidatingConfig(config)
		if err != nil {
			return nil, err
		}
		return nil, c.validatingPolicies.open(at(read.StaticManifestsDir),
			policyloader.LoadValidatingManifestsFromDirectory,
			func(files *policyloader.LoadedValidatingPolicyManifests) string { return files.Hash })
	default:
		return nil, fmt.Errorf("the plugin %s has no configuration", plugin)
	}
}

// Run reads the files again when they change. It returns when ctx is done.
func (c *Configurations) Run(ctx context.Context, logger logr.Logger) {
	var running sync.WaitGroup
	for _, watch := range []func(context.Context, logr.Logger){
		c.mutatingWebhooks.watch, c.validatingWebhooks.watch, c.mutatingPolicies.watch, c.validatingPolicies.watch,
	} {
		running.Go(func() {
			defer utilruntime.HandleCrash()
			watch(ctx, logger)
		})
	}
	running.Wait()
}

// MutatingWebhooks implements lookup.Configurations.
func (c *Configurations) MutatingWebhooks() []*admissionregistrationv1.MutatingWebhookConfiguration {
	return join(c.mutatingWebhooks.content().Configurations, c.Configurations.MutatingWebhooks())
}

// ValidatingWebhooks implements lookup.Configurations.
func (c *Configurations) ValidatingWebhooks() []*admissionregistrationv1.ValidatingWebhookConfiguration {
	return join(c.validatingWebhooks.content().Configurations, c.Configurations.ValidatingWebhooks())
}

// MutatingPolicies implements lookup.Policies.
func (c *Configurations) MutatingPolicies() []*admissionregistrationv1.MutatingAdmissionPolicy {
	return join(c.mutatingPolicies.content().Policies, c.Configurations.MutatingPolicies())
}

// MutatingPolicyBindings implements lookup.Policies.
func (c *Configurations) MutatingPolicyBindings() []*admissionregistrationv1.MutatingAdmissionPolicyBinding {
	return join(c.mutatingPolicies.content().Bindings, c.Configurations.MutatingPolicyBindings())
}

// ValidatingPolicies implements lookup.Policies.
func (c *Configurations) ValidatingPolicies() []*admissionregistrationv1.ValidatingAdmissionPolicy {
	return join(c.validatingPolicies.content().Policies, c.Configurations.ValidatingPolicies())
}

// ValidatingPolicyBindings implements lookup.Policies.
func (c *Configurations) ValidatingPolicyBindings() []*admissionregistrationv1.ValidatingAdmissionPolicyBinding {
	return join(c.validatingPolicies.content().Bindings, c.Configurations.ValidatingPolicyBindings())
}

// join is like slices.Concat, but does not copy the stored objects if there are none in files.
func join[T any](fromFiles, stored []T) []T {
	if len(fromFiles) == 0 {
		return stored
	}
	return slices.Concat(fromFiles, stored)
}

// source is the staticManifestsDir of a plugin.
type source struct {
	plugin, path string
	metrics      *metrics.Metrics
}

// directory holds the manifests that were loaded from a staticManifestsDir. The zero value holds no
// manifests.
type directory[T any] struct {
	source
	load    func(path string) (*T, error)
	hash    func(*T) string
	current atomic.Pointer[T]
}

// open reads the directory. It does nothing if the path is empty.
func (d *directory[T]) open(from source, load func(string) (*T, error), hash func(*T) string) error {
	if from.path == "" {
		return nil
	}
	d.source, d.load, d.hash = from, load, hash
	if err := d.read(); err != nil {
		return fmt.Errorf("staticManifestsDir: %w", err)
	}
	return nil
}

// read replaces the content if the files have changed and are valid.
func (d *directory[T]) read() error {
	content, err := d.load(d.path)
	if err != nil {
		d.metrics.ManifestsRejected(d.plugin)
		return err
	}
	if current := d.current.Load(); current == nil || d.hash(current) != d.hash(content) {
		d.current.Store(content)
		d.metrics.ManifestsLoaded(d.plugin, d.hash(content))
	}
	return nil
}

// content returns the manifests from the last successful load. It never returns nil.
func (d *directory[T]) content() *T {
	if content := d.current.Load(); content != nil {
		return content
	}
	return new(T)
}

// watch reads the directory again after each change, until ctx is done.
func (d *directory[T]) watch(ctx context.Context, logger logr.Logger) {
	if d.path == "" {
		return
	}
	failed := func(err error) {
		logger.Error(err, "Keeping the earlier admission configurations", "directory", d.path)
	}
	filesystem.WatchUntil(ctx, reloadInterval, d.path, func() {
		if err := d.read(); err != nil {
			failed(err)
		}
	}, failed)
}
