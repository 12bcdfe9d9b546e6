package clustermetrics

import (
	"fmt"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// gossip is the message in which a node sends its known load reports to a peer.
type gossip struct{ Reports []report }

const (
	maxGossip = 128 << 10 // size limit of a gossip message; fits any maxReports reports
	minReport = 31        // size of the shortest encoded report, in bytes
)

// Register registers the message types of this package. [Start] calls it too, but calling it before
// the node joins a cluster avoids warnings about unknown messages. The messages use the control
// connection, so that an overloaded node can still report its load.
func Register(reg *codec.Registry) error {
	if err := codec.Register[gossip](reg, "troupe.clustermetrics.Gossip.v1", codec.PermissionMember, codec.Control, codec.MaxSize(maxGossip)); err != nil {
		return fmt.Errorf("register the messages of cluster metrics: %w", err)
	}
	return nil
}

// AppendWire appends the wire encoding of g to b. Each load is prefixed with its length, so that a
// later release can add fields to it.
func (g gossip) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(b, uint64(len(g.Reports)))
	for _, r := range g.Reports {
		b = wire.AppendUvarint(r.Node.Append(b), r.Seq)
		load := wire.AppendFloat64(wire.AppendFloat64(nil, r.Load.CPU), r.Load.Memory)
		b = wire.AppendBytes(b, wire.AppendFloat64(wire.AppendDuration(load, r.Load.Delay), r.Load.Queue))
	}
	return b, nil
}

func (g *gossip) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	n := r.Count(minReport)
	if n > maxReports {
		r.Fail("%d reports, at most %d are allowed", n, maxReports)
	}
	if r.Err() != nil {
		return r.Err()
	}
	g.Reports = make([]report, 0, n)
	for range n {
		var one report
		r.Part(func(b []byte) (rest []byte, err error) {
			one.Node, rest, err = membership.DecodeNode(b)
			return rest, err
		})
		one.Seq = r.Uvarint()
		load := wire.NewReader(r.Bytes())
		one.Load = Load{CPU: load.Float64(), Memory: load.Float64(), Delay: load.Duration(), Queue: load.Float64()}
		if r.Err() == nil && (load.Err() != nil || one.Load != one.Load.clamped()) {
			r.Fail("the load of %v is out of range", one.Node)
		}
		if r.Err() != nil {
			return r.Err()
		}
		g.Reports = append(g.Reports, one)
	}
	return nil
}
