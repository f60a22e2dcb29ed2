package fakeapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/datafile"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// ErrDataDir means that Start cannot open or write the file in Options.Storage.Dir, for example because
// another process uses it or the disk is full.
var ErrDataDir = datafile.ErrUnavailable

// ServeData gives servers in other processes access to a data directory until ctx is done. These
// servers set Options.Storage.URL to the address of the listener. ServeData takes the place of etcd
// for programs that start an etcd and a kube-apiserver, such as envtest.
func ServeData(ctx context.Context, listener net.Listener, directory string) error {
	file, err := datafile.OpenTemporary(directory)
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	return errors.Join(datafile.Serve(ctx, listener, file), file.Close())
}

// data is the persistent storage of a server, from which a later server can load the objects and
// the credentials. Both backends are nil unless Options.Storage.Dir or Options.Storage.URL is set.
type data struct {
	objects     store.Backend
	credentials store.Backend
	io.Closer
}

// registrySection is the section of a data file that holds the API objects. It is named after the
// default key prefix of a kube-apiserver in etcd.
const registrySection = "/registry"

func openData(options Options) (data, error) {
	switch {
	case options.Storage.Dir != "":
		file, err := datafile.Open(options.Storage.Dir)
		if err != nil {
			return data{}, fmt.Errorf("options: Storage.Dir: %w", err)
		}
		return data{file.Section(registrySection), file.Section("credentials"), file}, nil
	case options.Storage.URL != "":
		address, err := url.Parse(options.Storage.URL)
		if err != nil || address.Scheme != "http" || address.Port() == "" {
			return data{}, fmt.Errorf("options: Storage.URL is %q: want http://HOST:PORT/PREFIX", options.Storage.URL)
		}
		client := datafile.NewClient(address.Host, cmp.Or(address.Path, registrySection))
		return data{objects: client, Closer: client}, nil
	}
	return data{Closer: io.NopCloser(nil)}, nil
}
