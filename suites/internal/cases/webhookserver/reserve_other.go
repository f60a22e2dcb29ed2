//go:build !linux

package webhookserver

import "net"

// reserve finds a free TCP port. Other processes can still take the port. It cannot stay bound as
// on Linux: macOS drops connections to a bound port that does not listen, so they would time out.
func reserve(hostPort string) (*listener, error) {
	l, err := net.Listen("tcp", hostPort)
	if err != nil {
		return nil, err
	}
	port := l.Addr().(*net.TCPAddr).Port
	return &listener{port: port, close: func() error { return nil }}, l.Close()
}
