package remote

import (
	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// checkLarge returns an error if a message of size bytes can't be sent in parts, because it exceeds
// the limit for large messages or is a control message.
func (b *sendQueues) checkLarge(typ *codec.Type, to actor.Location, size int, known *incarnations) error {
	most := b.largeMaxOf(known)
	if size <= most && !typ.Control() {
		return nil
	}
	if typ.Control() || most == 0 {
		most = b.frameMaxOf(known)
	}
	b.node.warnOnce("size "+typ.Name(), func() {
		b.node.log().Warn().Stringer("to", to).Str("type", typ.Name()).Int("bytes", size).Int("max", most).Bool("control", typ.Control()).
			Msg("message is too large; send it in pieces, or raise LargeMax on both nodes")
	})
	return tooLarge{size: size, most: most, node: to.Addr, control: typ.Control()}
}

// largeForm returns the encoding options for large messages to the peer. Until the peer's features
// are known, the messages aren't compressed.
func (b *sendQueues) largeForm(known *incarnations) *proto.Form {
	if known.present.UID == 0 {
		return proto.BareForm
	}
	return b.formFor(known.present)
}

// formFor returns the initial encoding options for a connection to peer: no name table, and
// compression if both nodes support it.
func (b *sendQueues) formFor(peer proto.Identity) *proto.Form {
	f := &proto.Form{}
	if peer.Capabilities.Features&proto.FeatureS2 != 0 {
		f.S2 = b.node.cfg.CompressFrom
	}
	return f
}

// ordinaryLane chooses which of the ordinary connections carries the messages for the actor at
// path. The choice ignores the sender, because each ask is a new sender, but must not overtake
// earlier messages from the same goroutine. It also ignores the actor's incarnation, which only
// some refs include.
func (b *sendQueues) ordinaryLane(path string) proto.LaneID {
	n := uint64(b.node.limits.Lanes)
	if n == 1 {
		return proto.LaneOrdinary
	}
	return proto.OrdinaryLane(int((xxhash.Sum64String(path) >> 32) % n))
}

// frameMaxOf returns the size limit for frames to the peer: the smaller of the two nodes' limits,
// or this node's limit until the peer's is known.
func (b *sendQueues) frameMaxOf(known *incarnations) int {
	if n := known.present.FrameMax; n != 0 && n < b.node.self.FrameMax {
		return n
	}
	return b.node.self.FrameMax
}

// largeMaxOf returns the size limit for large messages to the peer. Until the first handshake, it
// returns this node's own limit.
func (b *sendQueues) largeMaxOf(known *incarnations) int {
	if known.present.UID == 0 {
		return b.node.self.Capabilities.LargeMax
	}
	return known.present.Capabilities.LargeMax
}
