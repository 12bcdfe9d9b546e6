package memberdata

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// addrMax is the longest address in bytes: at most 253 for a DNS name and 6 for the colon
// and port.
const addrMax = 260

// CompareAddr orders addresses by host, then by port as a number: "a:9" comes before
// "a:10".
func CompareAddr(a, b string) int {
	if a == b {
		return 0
	}
	// Don't parse the ports: a large cluster compares nodes millions of times. Without
	// leading zeros, the longer number is the larger.
	hostA, portA := cutPort(a)
	hostB, portB := cutPort(b)
	if c := strings.Compare(hostA, hostB); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(len(portA), len(portB)), strings.Compare(a, b))
}

func cutPort(addr string) (host, port string) {
	if at := strings.LastIndexByte(addr, ':'); at >= 0 {
		return addr[:at], addr[at+1:]
	}
	return addr, ""
}

// ValidAddr returns an error if addr isn't a host and a port from 1 to 65535. It doesn't
// resolve the host.
func ValidAddr(addr string) error {
	if len(addr) > addrMax {
		return fmt.Errorf("address of %d bytes: at most %d are allowed", len(addr), addrMax)
	}
	host, port := cutPort(addr)
	_, err := strconv.ParseUint(port, 10, 16)
	if err != nil || port[0] == '0' || host == "" || strings.ContainsAny(host, " \t\r\n/#@") {
		return fmt.Errorf("address %q: want host:port with a port from 1 to 65535, such as 10.0.0.1:2551", addr)
	}
	return nil
}

// ReadNode decodes the fields of a membership.Node. If the address is invalid or the UID is zero, it
// records an error in r and returns zero values.
func ReadNode(r *wire.Reader) (addr string, uid uint64) {
	addr, uid = r.String(), r.Uint64()
	if r.Err() != nil {
		return "", 0
	}
	if err := ValidAddr(addr); err != nil {
		r.Fail("%v", err)
		return "", 0
	}
	if uid == 0 {
		r.Fail("node %s#0 without an incarnation", addr)
		return "", 0
	}
	return addr, uid
}
