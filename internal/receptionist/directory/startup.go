package directory

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/messaging/forward"
)

// Limits that apply while a new node waits for the registrations of other nodes: how long calls and
// messages wait, and how many messages are held back.
const (
	startupWait = 10 * time.Second
	maxHeld     = 10_000
)

// startup is the state of a replicated directory that doesn't know the entries of other nodes yet.
type startup struct {
	active bool
	began  time.Time
	ended  error                    // reason why this node's membership has ended, or nil
	held   *forward.Queue[delivery] // messages that wait for the registrations of other nodes
	// timed is set while a timer limits how long messages wait for the registrations of other
	// nodes.
	timed bool
	// removals holds deregistrations of entities and singletons. They are repeated once the
	// registrations of other nodes have arrived.
	removals set[durableEntry]
	// unlisted holds the keys whose listeners haven't been sent their first list of actors, because
	// this starting node doesn't know any actors for those keys yet.
	unlisted set[*entry]
	waiters  set[*actor.Latch]
}

// newHeld returns the queue of the messages that wait for the entries of other nodes.
func (d *Directory) newHeld() *forward.Queue[delivery] {
	return forward.New(forward.Config[delivery]{
		System: d.sys, Max: maxHeld,
		Drop: func(m delivery, reason actor.DropReason) error {
			d.skipRemote(m.key)
			m.delivered = m.delivered && !d.mayMissRecipients()
			m.finish(reason)
			return &actor.DeadLetterError{Reason: reason}
		},
		// Resume in the receptionist's turn, because sending the messages may block, which a timer
		// callback must not do.
		Resume: func() { d.receptionist.Load().Tell(releaseDue{}) },
	})
}

// releaseDue tells the receptionist to send the messages that were waiting for the registrations of
// other nodes. synchronized is set if those registrations have arrived.
type releaseDue struct{ synchronized bool }

func (s *startup) deferRemoval(key Key, r Durable, remove bool) {
	if s.active && remove {
		s.removals.add(durableEntry{key, r})
	} else {
		s.removals.remove(durableEntry{key, r})
	}
}

func (d *Directory) starting() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.startup.active
}

// Synchronized notifies the directory that it has received all registrations that other nodes had
// when this node joined.
func (d *Directory) Synchronized() { d.receptionist.Load().Tell(releaseDue{synchronized: true}) }

// Ended notifies the directory that this node's membership has ended. Streams are closed, and calls
// that are waiting for other nodes return cause. Messages are still sent to the last known members,
// until [Directory.Seal].
func (d *Directory) Ended(cause error) {
	d.mu.Lock()
	d.startup.ended, d.outlets.leaving = cause, true
	waiters := d.startup.waiters.all()
	d.mu.Unlock()
	for _, w := range waiters {
		w.Open()
	}
	d.endStreams(cause)
	if d.startup.held.Len() > 0 { // no more registrations will arrive
		d.receptionist.Load().Tell(releaseDue{})
	}
}

// mustHold reports whether a message for key must be held back until the registrations of other
// nodes have arrived. That is so during start-up if no remote recipient is known for key, and
// whenever the message would overtake one that is held.
func (d *Directory) mustHold(key Key) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.startup.held.Len() > 0 {
		return true
	}
	if !d.startup.active || d.startup.ended != nil {
		return false
	}
	known := d.knownElsewhere(key)
	if key.Kind == Topic {
		for group := range d.groupsOf(key) {
			known = known || d.knownElsewhere(group)
		}
	}
	return !known
}

func (d *Directory) knownElsewhere(key Key) bool {
	for e := range d.matching(key) {
		for _, r := range e.remote {
			if sent, _ := d.replication.reaches(r); sent {
				return true
			}
		}
	}
	return false
}

// hold queues m, which has already been offered to the local actors, until the recipients on other
// nodes are known.
func (d *Directory) hold(m delivery) {
	for {
		retry, _ := d.startup.held.Send(m, m.mayBlock) // a failed send is counted as a dead letter
		if retry == nil {
			break
		}
		_ = d.sys.Wait(context.Background(), retry) // can't fail: the context is never cancelled
	}
	d.limitHolding()
}

// limitHolding starts a timer, unless one is running, that limits how long this starting node holds
// back messages while it waits for the registrations of other nodes. After startupWait, the
// messages are sent to the recipients that are known by then.
func (d *Directory) limitHolding() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := &d.startup; s.active && !s.timed && s.held.Len() > 0 {
		s.timed = true
		d.sys.Clock().AfterFunc(startupWait, d.releaseIfHeld)
	}
}

func (d *Directory) releaseIfHeld() {
	d.mu.Lock()
	d.startup.timed = false
	d.mu.Unlock()
	if d.startup.held.Len() > 0 {
		d.receptionist.Load().Tell(releaseDue{})
	}
}

// release sends the messages that were held back during start-up to the recipients that are known
// by now. If synchronized is set, the registrations of other nodes have arrived, and the start-up
// phase ends.
func (d *Directory) release(synchronized bool) {
	var waiters []*actor.Latch
	d.mu.Lock()
	s := &d.startup
	if synchronized && s.active {
		s.active, waiters = false, s.waiters.all()
		for _, r := range s.removals.all() {
			d.removeMatchingDurable(r.key, r.ref)
		}
		for _, e := range s.unlisted.all() {
			d.announce(e)
		}
		s.removals, s.unlisted = set[durableEntry]{}, set[*entry]{}
	}
	stillStarting, reason := s.active, actor.DropNoRecipient
	if stillStarting {
		reason = actor.DropUnreachable
	}
	d.unlock()
	forward.OpenLatches(waiters...)
	if stillStarting {
		defer d.limitHolding()
		defer s.held.Hold()
	}
	mayMiss := d.mayMissRecipients()
	s.held.Open(func(m delivery, _ bool) (*actor.Latch, error) {
		m.delivered = m.delivered && !mayMiss
		_ = m.run(reach{others: true}) // a held message has been checked
		m.finish(reason)
		return nil, nil
	})
}

// mayMissRecipients reports whether other nodes may have recipients that this node doesn't know. A
// held message that reaches no other node is then a dead letter, even if local actors have got it.
func (d *Directory) mayMissRecipients() bool {
	return d.starting() && !d.replication.replicator.IsAlone()
}

// awaitSynchronized waits for the entries of other nodes, until the deadline of ctx, or for
// startupWait without one.
func (d *Directory) awaitSynchronized(ctx context.Context) error {
	limit := startupWait
	if deadline, ok := ctx.Deadline(); ok {
		limit = deadline.Sub(d.sys.Clock().Now())
	}
	return d.awaitSynchronizedFor(ctx, limit)
}

// awaitSynchronizedFor waits for the entries of other nodes, for at most limit or until ctx is done.
func (d *Directory) awaitSynchronizedFor(ctx context.Context, limit time.Duration) error {
	var woken actor.Latch
	s := &d.startup
	d.mu.Lock()
	s.waiters.add(&woken)
	if !s.active || s.ended != nil {
		woken.Open()
	}
	d.mu.Unlock()
	err := await.Wake(ctx, d.sys, &woken, limit)
	d.mu.Lock()
	s.waiters.remove(&woken)
	ended := s.ended != nil
	d.mu.Unlock()
	why := d.WhyStarting()
	if why == nil || ended {
		return why
	}
	return fmt.Errorf("%w: %w", cmp.Or(err, actor.ErrTimeout), why)
}

// WhyStarting returns the reason why the registrations of other nodes haven't arrived yet. It
// returns nil if they have, or if the directory isn't replicated.
func (d *Directory) WhyStarting() error {
	d.mu.Lock()
	active, ended, replicator := d.startup.active, d.startup.ended, d.replication.replicator
	d.mu.Unlock()
	switch {
	case !active:
		return nil
	case ended != nil:
		return ended
	}
	return fmt.Errorf("the registrations of other nodes haven't arrived yet: %w", replicator.Waiting())
}
