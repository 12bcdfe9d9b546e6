package receptionist

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/wire"
)

// A pubsub.Stream must know when all other nodes have begun to send it their publications. The
// distributed data can't show that, because a node that lists the subscription may still receive an
// earlier removal of it. So the subscribing node asks each member to pin the subscription: to
// honour it regardless of the distributed data. A pin expires after pinLasts, which gives the data
// time to converge, or ends when the topic's last local stream has ended.
const (
	pinLasts = 30 * time.Second
	// pinRetry is the delay before a member that hasn't confirmed a stream's subscription is asked
	// again.
	pinRetry = 50 * time.Millisecond
	// unpinnedGrace is how long a stream waits for a member that can't decode a pin, because it
	// hasn't started the receptionist. A probe finds such a member too, but in another zone only
	// after otherZoneProbeDelay.
	unpinnedGrace = 250 * time.Millisecond
)

// announcement tracks which members have confirmed this node's subscription to a topic, for the
// streams that wait for it.
type announcement struct {
	key          directory.Key
	subscription uint64 // number of the topic's streams; see directory.Change
	waiters      []*actor.Latch
	// confirmed has an entry, by UID, for each member that was asked to confirm the subscription.
	// The value is true once it has done so.
	confirmed map[uint64]bool
}

// Messages to the replicator from its own node.
type (
	announce struct {
		key          directory.Key
		subscription uint64
		done         *actor.Latch
	}
	// pinResult reports whether a member has confirmed a subscription. If it hasn't, it must be
	// asked again.
	pinResult struct {
		of        *announcement
		uid       uint64
		confirmed bool
	}
)

// announce opens m.done once all reachable members have confirmed this node's subscription to the
// topic m.key.
func (r *replicator) announce(ctx *actor.Context, m announce) {
	r.sync(ctx)
	element := streamsElement(m.key, m.subscription)
	if r.own.places[element] == nil { // the stream has ended, or its topic isn't replicated
		m.done.Open()
		return
	}
	a := r.announced[element]
	if a == nil {
		a = &announcement{key: m.key, subscription: m.subscription, confirmed: map[uint64]bool{}}
		r.announced[element] = a
	}
	a.waiters = append(a.waiters, m.done)
	r.advance(ctx, a)
}

// advanceAll rechecks all subscriptions that await confirmation from other members. It is called
// when the membership changes or the cluster's data has arrived.
func (r *replicator) advanceAll(ctx *actor.Context) {
	for _, element := range slices.Sorted(maps.Keys(r.announced)) {
		r.advance(ctx, r.announced[element])
	}
}

// advance asks the members that haven't been asked yet to confirm the subscription a. Once all
// reachable members have confirmed it, it wakes the waiting streams.
func (r *replicator) advance(ctx *actor.Context, a *announcement) {
	maps.DeleteFunc(a.confirmed, func(uid uint64, _ bool) bool { return !r.mayPublish(uid) })
	a.waiters = slices.DeleteFunc(a.waiters, (*actor.Latch).IsOpen)
	if len(a.waiters) == 0 || !r.synchronized {
		return
	}
	complete := true
	for _, uid := range slices.Sorted(maps.Keys(r.members.all)) {
		member := r.members.all[uid]
		if uid == r.self.UID || !r.mayPublish(uid) || member.NoReceptionist || r.isJoining(member.Node) {
			continue
		}
		confirmed, asked := a.confirmed[uid]
		complete = complete && confirmed
		if !asked {
			a.confirmed[uid] = false
			r.askToPin(ctx, a, member.Node)
		}
	}
	if complete {
		for _, w := range a.waiters {
			w.Open()
		}
		a.waiters = nil
	}
}

// mayPublish reports whether the member uid can be reached, and its actors are still running.
func (r *replicator) mayPublish(uid uint64) bool {
	return r.members.all[uid].Reachable || r.members.exiting[uid]
}

// isJoining reports whether node is a member of this zone with the status Joining. Such a member
// receives no distributed data, possibly for a long time, so streams don't wait for it.
func (r *replicator) isJoining(node directory.Node) bool {
	m, ok := r.members.view.Member(membership.Node{Addr: node.Addr, UID: node.UID})
	return ok && m.Status == membership.Joining
}

func (r *replicator) askToPin(ctx *actor.Context, a *announcement, node directory.Node) {
	actor.AskAsThen(ctx, r.replicatorAt(node), pin{r.self.UID, a.key.Encode(), true, a.subscription}, func(answer any, err error) {
		_, checked := answer.(talliesChecked)
		letter, dropped := errors.AsType[*actor.DeadLetterError](err)
		switch {
		case checked:
			r.pinned(ctx, pinResult{a, node.UID, true})
		case dropped && letter.Reason == actor.DropDecode:
			ctx.After(unpinnedGrace, pinResult{a, node.UID, true})
		default:
			ctx.After(pinRetry, pinResult{a, node.UID, false})
		}
	})
}

func (r *replicator) replicatorAt(node directory.Node) actor.PID {
	return r.actorAt(node, replicatorPath)
}

func (r *replicator) actorAt(node directory.Node, path string) actor.PID {
	return r.sys.RefOf(actor.Location{System: r.sys.Name(), Addr: node.Addr, UID: node.UID, Path: path})
}

func (r *replicator) pinned(ctx *actor.Context, m pinResult) {
	m.of.confirmed[m.uid] = true
	if !m.confirmed {
		delete(m.of.confirmed, m.uid)
	}
	r.advance(ctx, m.of)
}

// withdraw is called after this node has removed the topic subscription that element encodes. Some
// members may have been asked to treat this node as a subscriber regardless of the replicated data
// (see [pin]); withdraw cancels those requests.
func (r *replicator) withdraw(ctx *actor.Context, element string) {
	a := r.announced[element]
	if a == nil || r.own.places[element] != nil {
		return
	}
	delete(r.announced, element)
	a.waiters = nil // their streams have ended
	for _, uid := range slices.Sorted(maps.Keys(a.confirmed)) {
		if member := r.members.all[uid]; member.Reachable && r.peers[uid] != nil && !r.sys.Stopping() {
			ctx.Tell(r.replicatorAt(member.Node), pin{r.self.UID, a.key.Encode(), false, a.subscription})
		}
	}
}

// pin handles another node's request to receive a topic's publications for a while, even if the
// replicated registrations don't list that node as a subscriber. If m.Hold is false, it cancels an
// earlier request instead.
//
// pin refuses the request if the requesting node is unreachable, or if none of its replicated data
// has arrived, because publications aren't sent to such a node.
func (r *replicator) pin(ctx *actor.Context, m pin) {
	key, valid := directory.Decode(m.Key)
	p, element := r.peers[m.UID], streamsElement(key, m.Subscription)
	if !m.Hold {
		if p != nil {
			r.unpin(p, element)
		}
		return
	}
	if !valid || p == nil || !r.members.all[m.UID].Reachable {
		ctx.Reply(false)
		return
	}
	if _, again := p.pins[element]; !again {
		r.count(p, element, +1)
	}
	p.pins[element] = ctx.Now().Add(pinLasts)
	// Let the other node's relay answer. It has then learned of the publications that this node never
	// sent, which the opening stream ignores, so the stream begins without a gap. The report takes
	// the route of the replicator's messages, because the relay's may be full of large publications.
	tally, ok := r.dir.UnsentTally(key, p.node)
	report := wire.Behind{Msg: tallies{Publisher: r.self.UID, Tallies: []directory.Tally{tally}}, Path: replicatorPath}
	if !ok || !sendUnlessFull(r.actorAt(p.node, relayPath), report, ctx.Sender()) {
		ctx.Reply(false)
	}
}

func (r *replicator) unpin(p *peer, element string) {
	if _, ok := p.pins[element]; ok {
		delete(p.pins, element)
		r.count(p, element, -1)
	}
}

// maintainPins removes the expired pins. It renews those of unreachable members, because the
// distributed data that replaces them can't arrive.
func (r *replicator) maintainPins(now time.Time) {
	for _, uid := range slices.Sorted(maps.Keys(r.peers)) {
		p := r.peers[uid]
		if r.members.forDirectory.Doubted[uid] {
			for element := range p.pins { //det:ok each is changed alone
				p.pins[element] = now.Add(pinLasts)
			}
		}
		r.expirePins(p, now)
	}
}

// expirePins removes the pins of the node p that expire at or before the given time. A [pin] is a
// request to be treated as a topic's subscriber regardless of the replicated data.
func (r *replicator) expirePins(p *peer, by time.Time) {
	for _, element := range slices.Sorted(maps.Keys(p.pins)) {
		if !p.pins[element].After(by) {
			r.unpin(p, element)
		}
	}
}
