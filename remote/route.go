package remote

import (
	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// checkLarge returns an error if a message of that size can't travel in parts.
func (b *outbox) checkLarge(typ *codec.Type, to actor.Location, size int, known *incarnations) error {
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

// largeForm returns how messages in parts are encoded for a peer.
func (b *outbox) largeForm(known *incarnations) *proto.Form {
	if known.present.UID == 0 {
		return proto.BareForm
	}
	return b.formFor(known.present)
}

// formFor returns how messages are encoded on a new stream to a peer.
func (b *outbox) formFor(peer proto.Identity) *proto.Form {
	f := &proto.Form{}
	if peer.Can.Features&proto.FeatureS2 != 0 {
		f.S2 = b.node.cfg.CompressFrom
	}
	return f
}

// ordinaryLane returns the lane of the receiver at a path. The sender doesn't count, because every ask has a sender
// of its own, and must still follow the earlier messages of its goroutine. Nor do incarnations count: a ref may or may
// not name the actor's incarnation.
func (b *outbox) ordinaryLane(path string) proto.LaneID {
	n := uint64(b.node.limits.Lanes)
	if n == 1 {
		return proto.LaneOrdinary
	}
	return proto.OrdinaryLane(int((xxhash.Sum64String(path) >> 32) % n))
}

// frameMaxOf returns the size of the largest frame that a peer takes.
func (b *outbox) frameMaxOf(known *incarnations) int {
	if n := known.present.FrameMax; n != 0 && n < b.node.self.FrameMax {
		return n
	}
	return b.node.self.FrameMax
}

// largeMaxOf returns the size of the largest message in parts that a peer takes. Until
// that is known, it is the limit of this node.
func (b *outbox) largeMaxOf(known *incarnations) int {
	if known.present.UID == 0 {
		return b.node.self.Can.LargeMax
	}
	return known.present.Can.LargeMax
}
