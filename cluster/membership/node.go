package membership

import (
	"cmp"
	"strconv"

	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/wire"
)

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
	if c := memberdata.CompareAddr(n.Addr, o.Addr); c != 0 {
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
	n.Addr, n.UID = memberdata.ReadNode(r)
	return n, r.Rest(), r.Err()
}
