package target

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apiserver/pkg/util/compatibility"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// AddFlags defines --target, which accepts the given names, and the flags that locate these
// targets, such as --kubeconfig. If names lacks Kubeconfig, advice is appended to the error for
// --target kubeconfig.
func (o *Options) AddFlags(set *pflag.FlagSet, advice string, names ...string) {
	set.Var(nameFlag{&o.Name, names, advice}, "target", "the API server to use: "+reports.JoinOr(names))
	if slices.Contains(names, Envtest) {
		set.StringVar(&o.Assets, "assets", "",
			"the `DIR` with kube-apiserver and etcd for envtest; default: $KUBEBUILDER_ASSETS")
	}
	if slices.Contains(names, Kubeconfig) {
		set.StringVar(&o.Kubeconfig, "kubeconfig", "",
			"the kubeconfig `FILE` of the cluster; default: that of kubectl, or the service account of a Pod")
		set.StringVar(&o.Context, "context", "", "the context `NAME` in the kubeconfig; default: the current one")
	}
}

// nameFlag is the value of --target.
type nameFlag struct {
	name   *string
	names  []string
	advice string
}

func (f nameFlag) String() string { return *f.name }
func (f nameFlag) Type() string   { return "NAME" }

func (f nameFlag) Set(name string) error {
	if slices.Contains(f.names, name) {
		*f.name = name
		return nil
	}
	if err := (Options{Name: name}).CheckPrivate(); err != nil {
		return fmt.Errorf("%w%s", err, f.advice)
	}
	return fmt.Errorf("want %s%s", reports.JoinOr(f.names), tree.DidYouMean(name, f.names))
}

// AddEmulationFlags defines the flags of a kube-apiserver that select a Kubernetes version and features.
// Call [Options.Emulate] when they are parsed.
func AddEmulationFlags(set *pflag.FlagSet) {
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	compatibility.DefaultComponentGlobalsRegistry.AddFlags(all)
	for name, usage := range map[string]string{ // the original texts list hundreds of features
		"emulated-version": "serve the API versions and features of this Kubernetes `VERSION`, such as 1.35",
		"feature-gates":    "turn features of Kubernetes on or off, as `NAME=true|false,...`",
	} {
		flag := all.Lookup(name)
		flag.Usage = usage
		set.AddFlag(flag)
	}
}

// Emulate applies the flags of AddEmulationFlags to the target. For FakeAPI, they apply to all API servers
// of this process. An error means that a flag is invalid.
func (o *Options) Emulate(set *pflag.FlagSet) error {
	switch {
	case o.Name == FakeAPI:
		kubernetes := compatibility.DefaultComponentGlobalsRegistry
		if err := kubernetes.Set(); err != nil {
			return err
		}
		return cmp.Or(kubernetes.Validate()...) // the other errors follow from the first one
	case set.Changed("feature-gates"):
		return fmt.Errorf("--feature-gates works only with --target %s, not with %s", FakeAPI, o.Name)
	case !set.Changed("emulated-version"): // the value is global, so another flag set may have set it
		return nil
	case o.Name == Kubeconfig:
		return fmt.Errorf("--emulated-version does not work with --target %s: the cluster reports which version "+
			"it emulates", o.Name)
	}
	values, err := set.GetStringSlice("emulated-version")
	if err != nil || len(values) == 0 {
		return err
	}
	text := strings.Join(values, ",")
	if o.EmulatedVersion, err = version.ParseMajorMinor(text); err != nil {
		return fmt.Errorf("--emulated-version is %q: want a minor version, such as 1.35", text)
	}
	return nil
}
