package nodewire

import (
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/wire"
)

// SizeMin is a lower bound for the size of an encoded node, in bytes: the size of its UID.
const SizeMin = 8

// Append appends a node, prefixed with its length.
func Append(b []byte, n membership.Node) []byte { return wire.AppendBytes(b, n.Append(nil)) }

// Read decodes a node that [Append] has encoded. Errors are recorded in r.
func Read(r *wire.Reader) membership.Node {
	n, _, err := membership.DecodeNode(r.Bytes())
	if err != nil && r.Err() == nil {
		r.Fail("node: %v", err)
	}
	return n
}

// AppendList appends a count and the nodes.
func AppendList(b []byte, nodes []membership.Node) []byte {
	b = wire.AppendUvarint(b, uint64(len(nodes)))
	for _, n := range nodes {
		b = Append(b, n)
	}
	return b
}

// ReadList decodes a list of nodes that [AppendList] has encoded. Errors are recorded in r.
func ReadList(r *wire.Reader) (nodes []membership.Node) {
	for range r.Count(SizeMin) {
		nodes = append(nodes, Read(r))
	}
	return nodes
}
