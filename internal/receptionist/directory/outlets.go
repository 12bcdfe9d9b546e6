package directory

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
)

// outlet counts this node's publications for the streams of one topic on one other node; see
// tally.go. Directory.mu guards it.
type outlet struct {
	node  Node
	count sendCount
	// vacated opens when a slot becomes free. It is nil unless a publisher waits for one.
	vacated *actor.Latch
	// unconfirmed is set while the outlet is in outlets.unconfirmed, which saves a look-up there.
	unconfirmed bool
}

// outlets is the state with which this node lets the streams on other nodes detect losses.
type outlets struct {
	bySeries   map[uint64]*outlet
	lastSeries uint64
	// unconfirmed holds the outlets whose current tally the other node hasn't confirmed.
	unconfirmed set[*outlet]
	// published holds the topics to which this node has published. If it learns of a stream of such
	// a topic, that stream may already have missed something.
	published NameFilter
	// leaving is set once other nodes may open streams without telling this node, because they no
	// longer count it as a member. late holds the topics to which it has published since then.
	leaving bool
	late    NameFilter
	// sealed is set once this stopping node sends nothing more to the actors on other nodes.
	sealed bool
	// sentLate is set if this node has sent to another node after its membership had ended.
	sentLate bool
}

// errSealed is the result of a publication that streams on other nodes will miss without noticing,
// because they have been told that this node has finished.
var errSealed = fmt.Errorf("%w: this node has left its cluster, so the streams on other nodes don't receive the message; publish before the phase %s",
	actor.ErrStopped, actor.PhaseClusterExitingDone)

func (o *outlets) changed(out *outlet) {
	if !out.unconfirmed && o.bySeries[out.count.tally.Series] == out {
		out.unconfirmed = true
		o.unconfirmed.add(out)
	}
}

func (o *outlets) unlist(out *outlet) {
	out.unconfirmed = false
	o.unconfirmed.remove(out)
}

// skip counts a publication that isn't sent through out, which may be nil.
func (o *outlets) skip(out *outlet) {
	if out != nil {
		out.count.tally.Counts[unsent]++
		o.changed(out)
	}
}

// remove forgets the outlet of r, if it has one.
func (o *outlets) remove(r *remoteRefs) {
	if r.outlet != nil {
		delete(o.bySeries, r.outlet.count.tally.Series)
		o.unlist(r.outlet)
		r.outlet = nil
	}
}

// SetRemoteStreams records that node has streams of topic, under the number subscription, or has
// them no more if present is false. The node must be known as a subscriber from
// [Directory.SetRemote]. A higher number replaces a lower one.
func (d *Directory) SetRemoteStreams(topic Key, node Node, subscription uint64, present bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, o := d.findRemote(topic, node), &d.outlets
	if r == nil {
		return
	}
	var current uint64
	if r.outlet != nil {
		current = r.outlet.count.tally.Subscription
	}
	switch {
	case !present && subscription == current:
		o.remove(r)
	case present && subscription > current:
		o.remove(r)
		o.lastSeries++
		r.outlet = &outlet{node: node, count: sendCount{tally: Tally{Subscription: subscription, Series: o.lastSeries}}}
		o.bySeries[o.lastSeries] = r.outlet
		o.changed(r.outlet) // the first report makes the streams expect a final one
		// This node can't tell whether its earlier publications came before the streams had opened,
		// so it reports a loss. A stream that is still opening ignores that.
		if o.published.mayContain(topic.Name) {
			o.skip(r.outlet)
		}
	}
}

func (d *Directory) findRemote(key Key, node Node) *remoteRefs {
	if e := d.find(key); e != nil {
		if at, known := e.remoteOn(node); known {
			return e.remote[at]
		}
	}
	return nil
}

// skipRemote counts a publication to topic that is sent to no other node.
func (d *Directory) skipRemote(topic Key) {
	if topic.Kind != Topic {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.outlets.published.add(topic.Name)
	for e := range d.matching(topic) {
		for _, r := range e.remote {
			d.outlets.skip(r.outlet)
		}
	}
}

// dropIfCrowded drops the publication for t, and returns true, if t's node is reported as
// unreachable and the buffer for it is half full. Publishers don't wait for such a node, so they
// would otherwise leave no room for the messages that are sent to its actors directly.
func (m *delivery) dropIfCrowded(t target) bool {
	d := m.d
	if !t.doubted || t.sealed || !access.System(d.sys).Refs.IsHalfFull(t.ref) {
		return false
	}
	d.mu.Lock()
	d.outlets.skip(t.outlet)
	d.mu.Unlock()
	m.dropped = true
	d.sys.Drop(t.ref, m.msg, actor.PID{}, actor.DropBackpressure)
	return true
}

// sendCounted sends the publication to the relay t, whose node has streams of the topic.
func (m *delivery) sendCounted(t target) {
	for {
		wait := m.trySendCounted(t)
		if wait == nil {
			return
		}
		m.d.sys.Executor().Wait(wait)
	}
}

// trySendCounted returns nil if the publication was sent or dropped, and otherwise a latch that
// opens when the caller should try again. It occupies no slot while the caller waits, so that any
// number of publishers can wait for a full connection.
func (m *delivery) trySendCounted(t target) (wait *actor.Latch) {
	d := m.d
	stamp := Stamp{Publisher: d.sys.UID()}
	wait, err := d.occupy(t.outlet, &stamp)
	if err != nil {
		m.missed = err
		d.sys.Drop(t.ref, m.msg, actor.PID{}, actor.DropUnreachable)
	}
	if wait != nil || err != nil {
		return wait
	}
	defer func() { d.vacate(t.outlet, stamp.Slot, wait == nil) }() // a panic counts as a loss
	plain, carried := wire.Split(m.msg)
	msg := carried.On(d.replication.replicator.CountedRelay(t.relayKey, plain, m.encoded, stamp))
	wait, _ = ref.Pass(t.ref, ref.Envelope{Msg: msg, MayBlock: !t.doubted, AtOnce: true}) // a failed send is counted as a dead letter
	return wait
}

// occupy reserves a slot of out, and completes stamp. If no slot is free, it returns a latch to
// wait for.
func (d *Directory) occupy(out *outlet, stamp *Stamp) (wait *actor.Latch, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.outlets.sealed {
		d.outlets.skip(out) // this still ends the streams if the node gets to send another report
		return nil, errSealed
	}
	slot, ok := out.count.occupy()
	if ok {
		stamp.Tally, stamp.Slot = out.count.tally, slot
		return nil, nil
	}
	if out.vacated == nil {
		out.vacated = &actor.Latch{}
	}
	return out.vacated, nil
}

func (d *Directory) vacate(out *outlet, slot uint8, finished bool) {
	d.mu.Lock()
	out.count.vacate(slot, finished)
	d.outlets.changed(out)
	vacated := out.vacated
	out.vacated = nil
	d.mu.Unlock()
	if vacated != nil {
		vacated.Open()
	}
}

// UnsentTally returns a tally for the streams of topic on node that counts only the publications
// which were never sent, and so may overtake the others. ok is false if this node knows of no such
// streams.
func (d *Directory) UnsentTally(topic Key, node Node) (t Tally, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.findRemote(topic, node)
	if r == nil || r.outlet == nil {
		return t, false
	}
	all := &r.outlet.count.tally
	return Tally{Subscription: all.Subscription, Series: all.Series, Counts: [Slots]uint64{unsent: all.Counts[unsent]}}, true
}

// UnconfirmedTallies returns the tallies that other nodes have yet to confirm, by their UIDs.
func (d *Directory) UnconfirmedTallies() map[uint64][]Tally {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.outlets.unconfirmed.size == 0 {
		return nil
	}
	byNode := map[uint64][]Tally{}
	for _, out := range d.outlets.unconfirmed.all() {
		byNode[out.node.UID] = append(byNode[out.node.UID], out.count.report(d.outlets.sealed))
	}
	return byNode
}

// ConfirmTallies records that other nodes have compared the given tallies with their arrivals.
func (d *Directory) ConfirmTallies(tallies []Tally) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range tallies {
		if out := d.outlets.bySeries[t.Series]; out != nil && out.count.report(d.outlets.sealed) == t {
			d.outlets.unlist(out)
		}
	}
}

// TakeLateTopics returns the topics to which this node has published while it was leaving, since the
// last call; see [Directory.CheckLateTopics].
func (d *Directory) TakeLateTopics() (topics NameFilter) {
	d.mu.Lock()
	defer d.mu.Unlock()
	topics, d.outlets.late = d.outlets.late, nil
	return topics
}

// Seal stops all sending to the actors that other nodes have registered, because those nodes no
// longer accept this node's messages, or soon won't. Further messages for them become dead letters,
// and the tallies become final. sentLate reports whether any were sent since [Directory.Ended].
func (d *Directory) Seal() (sentLate bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	o := &d.outlets
	if !o.sealed {
		o.sealed = true
		for _, series := range slices.Sorted(maps.Keys(o.bySeries)) {
			o.changed(o.bySeries[series])
		}
	}
	return o.sentLate
}
