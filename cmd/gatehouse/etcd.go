package main

import (
	"net"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// These flags of etcd have no effect here.
var (
	ignoredEtcdFlags = []string{"advertise-client-urls", "auto-compaction-mode", "auto-compaction-retention",
		"election-timeout", "heartbeat-interval", "initial-advertise-peer-urls", "initial-cluster",
		"initial-cluster-state", "initial-cluster-token", "listen-metrics-urls", "listen-peer-urls", "log-format",
		"log-level", "log-outputs", "logger", "max-request-bytes", "max-snapshots", "max-txn-ops", "max-wals",
		"metrics",
		"name", "quota-backend-bytes", "snapshot-count", "wal-dir"}
	ignoredEtcdSwitches = []string{"enable-pprof", "force-new-cluster", "pre-vote", "strict-reconfig-check"}
)

// etcdCommand returns the command that runs when this program is started through a link named etcd.
// See assetsCommand.
func etcdCommand() *cobra.Command {
	var directory, address string
	command := &cobra.Command{
		Use:   "etcd",
		Short: "Act as etcd for the fake API server, and keep its objects in a file",
		Long: `Keeps the objects of kube-apiserver in a file, until the process that started it ends.

This is gatehouse, which acts as etcd for test environments that start an etcd and a kube-apiserver. It works only
with the kube-apiserver of gatehouse: it does not serve the API of etcd. Several servers can use it at the same time,
with different values of --etcd-prefix. Other common flags of etcd are accepted without effect.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := url.Parse(address)
			if err != nil || client.Scheme != "http" || client.Port() == "" {
				return usageError("--listen-client-urls is %q: want http://HOST:PORT", address)
			}
			listener, err := (&net.ListenConfig{}).Listen(cmd.Context(), "tcp", client.Host)
			if err != nil {
				return err
			}
			setGrace(cmd.Context(), graceWhileRunning)
			return fakeapi.ServeData(cmd.Context(), listener, directory)
		},
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	command.SetFlagErrorFunc(flagError)
	set := command.Flags()
	set.StringVar(&directory, "data-dir", "default.etcd", "keep the file in this `DIR`")
	set.StringVar(&address, "listen-client-urls", "http://localhost:2379", "listen for kube-apiserver at this `URL`")
	set.Bool("unsafe-no-fsync", false, // envtest looks for this flag in the help text
		"has no effect: writes survive the end of the process, but never wait for the disk")
	for _, name := range ignoredEtcdFlags {
		set.String(name, "", "")
		_ = set.MarkHidden(name) // the flag exists
	}
	for _, name := range ignoredEtcdSwitches {
		set.Bool(name, false, "")
		_ = set.MarkHidden(name)
	}
	return command
}
