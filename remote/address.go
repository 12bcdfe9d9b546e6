package remote

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// loopback is the host to listen at if Config.Listen has none.
const loopback = "127.0.0.1"

// isExposed reports whether other machines can reach a bound address.
func isExposed(bound string) bool {
	host, _, err := net.SplitHostPort(bound)
	ip := net.ParseIP(host)
	return err == nil && ip != nil && !ip.IsLoopback()
}

func splitAddress(addr string) (host, port string, err error) {
	if host, port, err = net.SplitHostPort(addr); err != nil {
		return "", "", fmt.Errorf("address %.100q: %w; write host:port", addr, err)
	}
	if !proto.IsPlain(addr, proto.AddrMax) {
		return "", "", fmt.Errorf("address %.100q: at most %d visible ASCII characters; write other host names in their ASCII form", addr, proto.AddrMax)
	}
	return host, port, nil
}

// checkDialable returns an error unless other nodes can dial an address.
func checkDialable(addr string) error {
	host, port, err := splitAddress(addr)
	if err != nil {
		return err
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || port[0] == '0' || port[0] == '+' {
		return fmt.Errorf("address %q: nobody can dial port %q; write a number from 1 to 65535", addr, port)
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return checkHostName(addr, host)
	}
	why := ""
	switch {
	case ip.Unmap().IsUnspecified():
		why = "stands for all interfaces of the machine that dials it"
	case ip.IsMulticast(), ip.Unmap() == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		why = "belongs to many machines"
	case ip.Zone() != "":
		why = "has a zone, which has a meaning on this machine only"
	}
	if why != "" {
		return fmt.Errorf("address %q: %s %s; write the address by which the other nodes reach this one", addr, host, why)
	}
	return nil
}

// maxLabel is the maximum length in bytes of one dot-separated label of a host name.
const maxLabel = 63

// checkHostName returns an error if host, the host part of addr, isn't a syntactically valid host
// name.
func checkHostName(addr, host string) error {
	bad := func(why string) error {
		return fmt.Errorf("address %q: the host %q %s; write the one by which the other nodes reach this one", addr, host, why)
	}
	if host == "" {
		return bad("is empty")
	}
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	for _, label := range labels {
		if label == "" || len(label) > maxLabel || strings.ContainsFunc(label, func(r rune) bool { return !isHostRune(r) }) {
			return bad("is no host name")
		}
	}
	if !strings.ContainsFunc(labels[len(labels)-1], func(r rune) bool { return r < '0' || r > '9' }) {
		return bad("looks like an IP address but isn't one")
	}
	return nil
}

func isHostRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_'
}
