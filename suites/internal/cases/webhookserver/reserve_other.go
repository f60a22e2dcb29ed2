//go:build !unix

package webhookserver

import "net"

// reserve finds a free TCP port. Other processes can still take the port.
func reserve(hostPort string) (*listener, error) {
	l, err := net.Listen("tcp", hostPort)
	if err != nil {
		return nil, err
	}
	port := l.Addr().(*net.TCPAddr).Port
	return &listener{port: port, close: func() error { return nil }}, l.Close()
}
