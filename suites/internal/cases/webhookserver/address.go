package webhookserver

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// address says where API servers reach the webhook servers, and where those listen.
type address struct {
	host        string // the name or IP address that API servers use
	listen      string // the host to listen on
	first, last int    // ports; 0 means any free port
}

// parseAddress parses HOST, HOST:PORT or HOST:FIRST-LAST. An IPv6 address before a port must be in
// brackets.
func parseAddress(text string) (address, error) {
	invalid := func(reason string) (address, error) {
		return address{}, fmt.Errorf("address of webhook servers %q: %s: use HOST, HOST:PORT or HOST:FIRST-LAST",
			text, reason)
	}
	a := address{host: strings.Trim(text, "[]")}
	if _, err := netip.ParseAddr(a.host); err != nil && strings.Contains(text, ":") {
		var ports string
		if a.host, ports, err = net.SplitHostPort(text); err != nil {
			return invalid(err.Error())
		}
		first, last, isRange := strings.Cut(ports, "-")
		if !isRange {
			last = first
		}
		if a.first, err = strconv.Atoi(first); err != nil || a.first < 1 || a.first > 65535 {
			return invalid(fmt.Sprintf("%q is not a port number from 1 to 65535", first))
		}
		if a.last, err = strconv.Atoi(last); err != nil || a.last < a.first || a.last > 65535 {
			return invalid(fmt.Sprintf("%q is not a port number from %d to 65535", last, a.first))
		}
	}
	if a.host == "" {
		return invalid("the host is missing")
	}
	a.listen = "" // every interface: we do not know which one API servers use
	if ip, err := netip.ParseAddr(a.host); err == nil && ip.IsLoopback() {
		a.listen = a.host
	} else if a.host == "localhost" {
		a.listen = "127.0.0.1"
	}
	return a, nil
}

// open calls listen for each port of the address until one call succeeds.
func (a address) open(listen func(hostPort string) error) error {
	var errs []error
	for port := a.first; port <= a.last; port++ {
		err := listen(net.JoinHostPort(a.listen, strconv.Itoa(port)))
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("no free port for a webhook server: %w", errors.Join(errs...))
}

// Ports returns the number of ports in an address. It is 0 if any free port will do, or if the address is invalid.
func Ports(text string) int {
	if a, err := parseAddress(text); err == nil && a.hasPorts() {
		return a.last - a.first + 1
	}
	return 0
}

// WithPort narrows an address HOST:FIRST-LAST to the single port FIRST+index, so that each parallel
// process gets its own port. It returns an address without ports unchanged.
func WithPort(text string, index int) (string, error) {
	a, err := parseAddress(text)
	if text == "" || (err == nil && !a.hasPorts()) {
		return text, nil
	}
	if err == nil && a.first+index > a.last {
		err = fmt.Errorf("address of webhook servers %q: want a port for each process, as HOST:FIRST-LAST", text)
	}
	return net.JoinHostPort(a.host, strconv.Itoa(a.first+index)), err
}

func (a address) hasPorts() bool { return a.first != 0 }
