package directory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
)

// reach selects the recipients for one pass of a delivery: local actors, all others, or both. A
// node that has just started delivers to its local actors at once, and to the others when their
// registrations have arrived.
type reach struct{ local, others bool }

type target struct {
	ref      actor.PID
	relayKey string  // topic key, set if ref relays to another node's subscribers
	durable  Durable // entity or singleton to send to; used if ref is zero
	outlet   *outlet // set if the relay's node has streams of the topic
	doubted  bool    // the node is reported as unreachable, so the sender doesn't wait for it
	sealed   bool    // this node no longer sends to other nodes; see [Directory.Seal]
}

// delivery tracks one message while it is sent to the recipients under a key.
type delivery struct {
	d      *Directory
	key    Key
	msg    any
	sender actor.PID
	// encoded is the encoding of a publication for other nodes, or nil.
	encoded []byte
	// unchecked is set for a publication until it is known to be fit for all its recipients.
	unchecked bool
	toOne     bool
	// served holds the topic's subscriber groups in which a local actor has already been sent the
	// message. Each group must receive it only once.
	served    set[Address]
	delivered bool
	// mayBlock specifies whether the sender waits for a full connection. dropped is set once the
	// message has been reported as a dead letter for some recipient.
	mayBlock, dropped bool
	// missed is the error for the publisher if streams on other nodes can't be told of a loss.
	missed error
}

// Parts implements forward.Message.
func (m delivery) Parts() (any, actor.PID) { return m.msg, m.sender }

// Broadcast sends msg to all actors under key and, for a topic, to one member of each subscriber
// group. Only group members see sender as the sender. If there is no recipient, msg becomes a dead
// letter, or is counted by [Directory.Unheard].
func (d *Directory) Broadcast(key Key, msg any, sender actor.PID) {
	_ = d.dispatch(context.Background(), delivery{d: d, key: key, msg: msg, sender: sender, mayBlock: true}) // only Publish fails
}

// Send sends msg to one actor under key, preferring this node and then this zone. A suspected node
// is the last choice. If there is no actor at all, msg becomes a dead letter.
func (d *Directory) Send(key Key, msg any, sender actor.PID) {
	_ = d.dispatch(context.Background(), delivery{d: d, key: key, msg: msg, sender: sender, toOne: true, mayBlock: true}) // only Publish fails
}

func (d *Directory) dispatch(ctx context.Context, m delivery) error {
	d.reportUnreplicated(m.key)
	if d.check != nil {
		d.checkSendable(m)
	}
	held := d.mustHold(m.key)
	if held && m.unchecked {
		if err := m.check(ctx, true); err != nil {
			return err
		}
		held = d.mustHold(m.key) // check may have waited for the end of the start-up
	}
	if !held {
		if err := m.run(reach{local: true, others: true}); err != nil {
			return err
		}
		m.finish(actor.DropNoRecipient)
		return m.missed
	}
	_ = m.run(reach{local: true}) // a held message has been checked
	if !m.toOne || !m.delivered {
		d.hold(m)
	}
	return nil
}

// finish reports the message as a dead letter if no recipient has received it.
func (m *delivery) finish(reason actor.DropReason) {
	if !m.delivered && !m.dropped && (reason != actor.DropNoRecipient || !m.d.noteUnheard(m.key, m.msg, m.sender)) {
		m.d.sys.Drop(*m.d.receptionist.Load(), m.msg, m.sender, reason)
	}
}

// run sends the message to the recipients that r selects. It fails, without sending anything, only
// if the message is an unchecked publication that can't be encoded.
func (m *delivery) run(r reach) error {
	if m.toOne {
		m.sendToOne(m.key, r)
		return nil
	}
	d := m.d
	var localBuffer [2][]actor.PID
	var targetBuffer [4]target
	local, targets := localBuffer[:0], targetBuffer[:0]
	var groups []Key
	external, noted := false, false
	d.mu.Lock()
	for e := range d.matching(m.key) {
		external = external || len(e.external) > 0
		if r.local && e.local.size > 0 {
			local = append(local, e.local.all())
		}
		if r.others {
			targets = d.appendRemote(targets, e)
			noted, e.published = noted || e.published, true
		}
	}
	if r.others && !noted && m.key.Kind == Topic && d.replication.replicator != nil {
		d.outlets.published.add(m.key.Name)
	}
	if d.outlets.leaving && r.others && m.key.Kind == Topic {
		d.outlets.late.add(m.key.Name)
	}
	external = external || len(targets) > 0
	if r.others {
		for _, durable := range d.durablesOf(m.key) {
			targets = append(targets, target{durable: durable})
		}
	}
	if m.key.Kind == Topic && d.groups[m.key.Name] != nil {
		groups = slices.Collect(d.groupsOf(m.key))
	}
	d.mu.Unlock()

	// Only groups, entities and singletons need another look-up to tell whether the message leaves.
	if m.unchecked && (external || len(targets)+len(groups) > 0 && d.mayLeave(m.key)) {
		if err := m.encode(); err != nil {
			return err
		}
	}
	m.delivered = m.delivered || len(local)+len(targets) > 0
	d.deliverLocally(local, m.msg)
	for _, t := range targets {
		m.deliver(t)
	}
	for _, group := range groups {
		if !m.served.has(group.Address) {
			m.sendToGroup(group, r)
		}
	}
	return nil
}

// sendToGroup sends the publication to one member of a subscriber group.
func (m *delivery) sendToGroup(group Key, r reach) {
	switch sent := m.sendToOne(group, r); {
	case sent && !r.others:
		m.served.add(group.Address)
	case !sent && r.others && m.d.isSealedFrom(group):
		m.dropped = true
		m.d.sys.Drop(*m.d.receptionist.Load(), m.msg, m.sender, actor.DropUnreachable)
	}
}

// isSealedFrom reports whether key has recipients on other nodes, to which this node no longer sends.
func (d *Directory) isSealedFrom(key Key) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.outlets.sealed && d.knownElsewhere(key)
}

// appendRemote appends the actors of an entry on other nodes that may be reached. For the streams
// on the remaining nodes, it counts the publication as lost.
func (d *Directory) appendRemote(targets []target, e *entry) []target {
	for _, r := range e.remote {
		sent, doubted := d.replication.reaches(r)
		if !sent {
			d.outlets.skip(r.outlet)
			continue
		}
		d.outlets.sentLate = d.startup.ended != nil
		for _, ref := range r.refs.all() {
			targets = append(targets, target{ref: ref, relayKey: r.relayKey, outlet: r.outlet, doubted: doubted, sealed: d.outlets.sealed})
		}
	}
	return targets
}

func (d *Directory) deliverLocally(local [][]actor.PID, msg any) {
	for _, refs := range local {
		for len(refs) > 0 {
			refs = refs[d.deliverLocal(refs, msg):]
		}
	}
}

// deliverLocal sends msg to refs, which are registered on this node, under a single deferred
// recover. It returns how many refs it has processed: all of them, or those up to and including one
// that panicked.
func (d *Directory) deliverLocal(refs []actor.PID, msg any) (served int) {
	defer contain.Panic(func(p *actor.PanicError) { d.panicked(refs[served-1], msg, p.Value) })
	for _, to := range refs {
		served++
		// A failed send is counted as a dead letter.
		switch {
		case !to.IsLocal():
			to.Tell(msg)
		case access.Direct.HandlerOf(to) == nil:
			_ = to.Offer(msg, nil)
		default: // after Offer, a singleton's ref would expect the publisher to keep a refused message
			_ = d.offer(to, msg, actor.PID{}, false)
		}
	}
	return served
}

// deliver sends a message to one of several recipients. Like Tell, it waits for a full connection as
// long as the other node accepts messages.
func (m *delivery) deliver(t target) {
	d := m.d
	defer d.contain(t.ref, m.msg)
	if m.dropIfCrowded(t) {
		return
	}
	if t.outlet != nil {
		m.sendCounted(t)
		return
	}
	if t.sealed {
		d.sys.Drop(t.ref, m.msg, actor.PID{}, actor.DropUnreachable)
		return
	}
	switch ref, msg, ok := m.route(t); {
	case !ok:
		d.sys.Drop(ref, msg, actor.PID{}, actor.DropUnreachable)
	case ref.IsLocal() || t.doubted:
		_ = d.offer(ref, msg, actor.PID{}, m.mayBlock && !t.doubted) // a failed send is counted as a dead letter
	default:
		ref.Tell(msg)
	}
}

// offer sends msg without waiting for a full mailbox. If mayBlock is set, it does wait for a full
// connection, including one on the route to an entity or a singleton.
func (d *Directory) offer(to actor.PID, msg any, sender actor.PID, mayBlock bool) error {
	e := ref.Envelope{Msg: msg, From: sender, AtOnce: true}
	if mayBlock {
		return ref.Tell(to, e)
	}
	_, err := ref.Pass(to, e)
	return err
}

// errNotSent means that a recipient couldn't be resolved, or that sending to it has panicked.
var errNotSent = errors.New("the recipient didn't get the message")

// try sends the message to t. Like ref.Pass, it returns a retry latch under backpressure.
func (m *delivery) try(t target) (retry *actor.Latch, err error) {
	d, sender := m.d, m.sender
	err = errNotSent
	defer d.contain(t.ref, m.msg)
	if m.dropIfCrowded(t) {
		return nil, actor.ErrBackpressure
	}
	if t.relayKey != "" {
		sender = actor.PID{}
	}
	to, msg, ok := m.route(t)
	if !ok {
		return nil, err
	}
	retry, err = ref.Pass(to, ref.Envelope{Msg: msg, From: sender, MayBlock: m.mayBlock && !t.doubted, AtOnce: true})
	m.dropped = m.dropped || retry == nil && errors.Is(err, actor.ErrBackpressure)
	return retry, err
}

// offer sends the message to t, and reports whether t has accepted it. It is for deliveries that
// must not block.
func (m *delivery) offer(t target) (taken bool) {
	_, err := m.try(t)
	return err == nil
}

// route returns the ref to which the message must be sent in order to reach t, and the message to send,
// which is wrapped if another node relays it. It returns false if t is an entity or singleton that
// can't be reached.
func (m *delivery) route(t target) (actor.PID, any, bool) {
	d, msg := m.d, m.msg
	switch {
	case t.relayKey != "":
		plain, carried := wire.Split(msg)
		// No lock needed: replicator is set before any relay is known.
		return t.ref, carried.On(d.replication.replicator.Relay(t.relayKey, plain, m.encoded)), true
	case t.ref.IsZero():
		ref, ok := d.resolve(t.durable)
		return ref, msg, ok
	}
	return t.ref, msg, true
}

// panicLogEvery limits the log lines about panics, which can follow every publication.
const panicLogEvery = 10 * time.Second

// contain recovers from a panic while msg is sent to recipient, so that the other recipients still
// receive msg. It must be deferred.
func (d *Directory) contain(recipient actor.PID, msg any) {
	if r := recover(); r != nil {
		d.panicked(recipient, msg, r)
	}
}

// panicked reports the panic r of a recipient, and drops its message.
func (d *Directory) panicked(recipient actor.PID, msg, r any) {
	now := d.sys.Clock().Now()
	d.mu.Lock()
	log := now.Sub(d.panicLogged) >= panicLogEvery
	if log {
		d.panicLogged = now
	}
	d.mu.Unlock()
	if log {
		d.sys.Log().Error().Stringer("recipient", recipient).Str("panic", fmt.Sprint(r)).Msg("a recipient of a topic or a service panicked")
	}
	d.sys.Drop(recipient, msg, actor.PID{}, actor.DropRefused)
}
