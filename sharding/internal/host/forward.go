package host

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
)

// Forward sends a message to the inbox of another node.
func (n *shared) Forward(inbox actor.PID, m Message) error { return n.forward(inbox, &m) }

func (n *shared) forward(inbox actor.PID, m *Message) error {
	if step := relay.StepOf(m.From); step != nil && step.IsFor(n.name, m.ID) {
		step.Fail(relay.ErrMoved) // only the feed can resend a record so that the new host deduplicates it
		return nil
	}
	if m.hops >= maxHops {
		return n.dropLooping(m)
	}
	msg, carried := wire.Split(m.Msg)
	envelope := carried.On(Envelope{ID: m.ID, Hops: cmp.Or(m.mark, m.hops+1), Sender: n.stoppingShards.senderOf(m), Msg: msg})
	if !m.MayBlock {
		return inbox.TellFrom(envelope, m.From)
	}
	return joinRetry(access.Direct.TellOrRetry(inbox, envelope, m.From, true))
}

// dropLooping drops a message that nodes keep forwarding to each other. Outdated routes don't cause
// such a loop, but nodes that assign the entity to different shards do.
func (n *shared) dropLooping(m *Message) error {
	err := fmt.Errorf("entity %s/%s: %w: nodes have forwarded the message %d times: give all nodes the same Config.ShardOf, or entities run twice", n.name, m.ID, actor.ErrStopped, m.hops)
	now := n.now().UnixNano()
	if last := n.loopLogged.Load(); (last == 0 || now-last >= int64(time.Minute)) && n.loopLogged.CompareAndSwap(last, now) {
		n.sys.Log().Error().Str("sharding", n.name).Err(err).Msg("nodes disagree about the shard of an entity")
	}
	ref.Refuse(n.sys, n.recipient(m.ID), m.Msg, m.From, actor.DropUnreachable, fmt.Errorf("%w: %v", &actor.DeadLetterError{Reason: actor.DropUnreachable}, err))
	return err
}

// towards returns a queue target that forwards buffered messages to the inbox of another node.
func (n *shared) towards(inbox actor.PID) forward.Target[Message] {
	return func(m Message, _ bool) (*actor.Latch, error) {
		m.MayBlock = true
		return Retry(n.Forward(inbox, m))
	}
}

// afterArrival calls f when the latch sent has opened, and all messages that were sent to inbox
// until then have arrived there.
func (n *shared) afterArrival(sent *actor.Latch, inbox actor.PID, f func()) {
	sent.Notify(func() { n.soon(func() { forward.AfterReceipt(n.sys, inbox, f) }) })
}

// nodeOf returns the node on which a remote actor runs.
func nodeOf(pid actor.PID) membership.Node {
	at := pid.Location()
	return membership.Node{Addr: at.Addr, UID: at.UID}
}
