package clustermetrics

import (
	"fmt"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// gossip is what a node tells another about loads.
type gossip struct{ Reports []report }

const (
	maxGossip = 128 << 10 // bytes; more than maxReports of the longest reports
	minReport = 31        // bytes
)

// Register registers the messages of this package. [Start] calls it. Call it before the
// node joins a cluster to avoid warnings about unknown messages. They travel on the control
// connection, so that a busy node can still say that it is busy.
func Register(reg *codec.Registry) error {
	if err := codec.Register[gossip](reg, "troupe.clustermetrics.Gossip.v1", codec.PermissionMember, codec.Control, codec.MaxSize(maxGossip)); err != nil {
		return fmt.Errorf("register the messages of cluster metrics: %w", err)
	}
	return nil
}

// AppendWire implements codec's encoding. The load has its length in front, so that a later
// version can add figures to it.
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
		one.Load = Load{CPU: load.Float64(), Memory: load.Float64(), Delay: load.Duration()}
		if load.Len() > 0 { // older versions don't send it
			one.Load.Queue = load.Float64()
		}
		if r.Err() == nil && (load.Err() != nil || one.Load != one.Load.within()) {
			r.Fail("the load of %v is out of range", one.Node)
		}
		if r.Err() != nil {
			return r.Err()
		}
		g.Reports = append(g.Reports, one)
	}
	return nil
}
