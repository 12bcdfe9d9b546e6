package membership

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

// Node identifies one incarnation of a node, by its address and the random UID that its actor
// system chose at startup. A process that restarts at the same address is a different Node. The
// zero Node means no node.
type Node struct {
	// Addr is the node's advertised address, in the form "host:port".
	Addr string
	// UID is the random, non-zero number that identifies the incarnation. A UID of zero matches any
	// incarnation at the address.
	UID uint64
}

// Compare orders nodes by host, then port as a number, then UID. This order picks the
// leader and breaks ties.
func (n Node) Compare(o Node) int {
	if c := CompareAddr(n.Addr, o.Addr); c != 0 {
		return c
	}
	return cmp.Compare(n.UID, o.UID)
}

// IsZero reports whether n is the zero Node.
func (n Node) IsZero() bool { return n == Node{} }

// String returns the address and the incarnation, as in "10.0.0.1:2551#a3f0".
func (n Node) String() string { return n.Addr + "#" + strconv.FormatUint(n.UID, 16) }

// Append appends the wire form of n to b.
func (n Node) Append(b []byte) []byte {
	return wire.AppendUint64(wire.AppendString(b, n.Addr), n.UID)
}

// DecodeNode reads a node that [Node.Append] wrote at the start of b, and returns the rest
// of b.
func DecodeNode(b []byte) (n Node, rest []byte, err error) {
	r := wire.NewReader(b)
	n = readNode(r)
	return n, r.Rest(), r.Err()
}

// readNode decodes a node that [Node.Append] wrote. If the address is invalid or the UID is zero,
// it records an error in r and returns the zero Node.
func readNode(r *wire.Reader) Node {
	n := Node{Addr: r.String(), UID: r.Uint64()}
	if r.Err() != nil {
		return Node{}
	}
	if err := ValidAddr(n.Addr); err != nil {
		r.Fail("%v", err)
		return Node{}
	}
	if n.UID == 0 {
		r.Fail("node %v without an incarnation", n)
		return Node{}
	}
	return n
}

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
