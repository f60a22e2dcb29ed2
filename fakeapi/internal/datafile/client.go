package datafile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/rpc"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// timeout limits each call of a Client.
const timeout = 10 * time.Second

// Client is a store.Backend that uses a section of a file in another process. If it loses the
// connection, it connects again for the next write.
type Client struct {
	address, section string
	// revision is the highest revision that the other process has stored.
	revision   uint64
	connection net.Conn // nil if not connected
	calls      *rpc.Client
}

// NewClient returns a client for the file that Serve serves at a TCP address.
func NewClient(address, section string) *Client { return &Client{address: address, section: section} }

// Load implements store.Backend.
func (c *Client) Load() (store.Snapshot, error) {
	var snapshot store.Snapshot
	if err := c.connect(); err != nil {
		return snapshot, fmt.Errorf("connect to etcd at %s: %w", c.address, err)
	}
	if err := c.call("Data.Load", c.section, &snapshot); err != nil {
		return snapshot, errors.Join(err, c.Close())
	}
	c.revision = snapshot.Revision
	return snapshot, nil
}

// Write implements store.Backend.
func (c *Client) Write(record store.Record) error {
	if c.connection != nil {
		if err := c.write(record); err == nil || c.connection != nil {
			return err
		}
		// The connection was lost, perhaps because the other process restarted. Try again: writing
		// the same record twice is harmless.
	}
	if err := c.reconnect(); err != nil {
		return err
	}
	return c.write(record)
}

func (c *Client) write(record store.Record) error {
	if err := c.call("Data.Write", record, &struct{}{}); err != nil {
		return err
	}
	c.revision = max(c.revision, record.Revision)
	return nil
}

// reconnect connects again and checks that the section is as this client left it.
func (c *Client) reconnect() error {
	known := c.revision
	snapshot, err := c.Load()
	if err != nil {
		return err
	}
	// The last write may have been made although its response was lost.
	if snapshot.Revision != known && snapshot.Revision != known+1 {
		c.revision = known
		return errors.Join(c.Close(), fmt.Errorf("etcd at %s has data of revision %d: want %d; restart the API server",
			c.address, snapshot.Revision, known))
	}
	return nil
}

// Close closes the connection.
func (c *Client) Close() error {
	if c.connection == nil {
		return nil
	}
	err := c.calls.Close()
	c.connection, c.calls = nil, nil
	return err
}

func (c *Client) connect() error {
	connection, err := net.DialTimeout("tcp", c.address, timeout)
	if err != nil {
		return err
	}
	_ = connection.SetDeadline(time.Now().Add(timeout)) // fails only if the connection is closed
	_, err = fmt.Fprintf(connection, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n\r\n", path, c.address)
	if err == nil {
		err = readGreeting(connection)
	}
	if err != nil {
		return errors.Join(err, connection.Close())
	}
	c.connection, c.calls = connection, rpc.NewClient(connection)
	return nil
}

func readGreeting(connection io.Reader) error {
	response, err := http.ReadResponse(bufio.NewReader(connection), &http.Request{Method: http.MethodConnect})
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answers %s: want the etcd of gatehouse, which has the same version", response.Status)
	}
	return nil
}

// call makes a remote call to a method of session. After a network error, it closes the connection.
// An error that the method itself returns leaves the connection open.
func (c *Client) call(method string, arguments, reply any) error {
	_ = c.connection.SetDeadline(time.Now().Add(timeout)) // an error shows in the call
	err := c.calls.Call(method, arguments, reply)
	if _, answered := errors.AsType[rpc.ServerError](err); err != nil && !answered {
		_ = c.Close() // the error of the call says why
		return fmt.Errorf("etcd at %s: %w", c.address, err)
	}
	_ = c.connection.SetDeadline(time.Time{})
	return err
}
