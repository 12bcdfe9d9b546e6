package directory

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/await"
)

// Bounds for what waits until the entries of other nodes have arrived.
const (
	startupWait = 10 * time.Second
	heldMax     = 10_000
)

// startup is the state of a replicated directory that doesn't know the entries of other nodes yet.
type startup struct {
	active    bool
	ended     error // why the entries will never arrive
	held      []heldMessage
	releasing *actor.Latch      // not nil: held messages are being sent, and later ones wait for that
	removals  set[durableEntry] // of entries that may still arrive
	unlisted  set[*entry]       // whose listeners wait for their first listing
	waiters   set[*actor.Latch]
}

// heldMessage waits for the entries of other nodes.
type heldMessage struct {
	delivery
	charge *overload.Charge
}

// releaseDue tells the receptionist to send the held messages.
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

// Synchronized says that the entries that other nodes had when this node joined have arrived.
func (d *Directory) Synchronized() { d.receptionist.Load().Tell(releaseDue{synchronized: true}) }

// Ended says that the node has ended. Calls that wait for other nodes return the cause.
func (d *Directory) Ended(cause error) {
	d.mu.Lock()
	d.startup.ended = cause
	waiters := d.startup.waiters.all()
	d.mu.Unlock()
	for _, w := range waiters {
		w.Open()
	}
	d.endStreams(cause)
}

// mustHold reports whether a message has to wait for the entries of other nodes: if none is known
// for its key, or if it would overtake a message that waits.
func (d *Directory) mustHold(key Key) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if releasing := d.startup.releasing; releasing != nil {
		d.mu.Unlock()
		_ = d.sys.Wait(context.Background(), releasing) // it can't fail
		d.mu.Lock()
	}
	if !d.startup.active || d.startup.ended != nil {
		return false
	}
	if len(d.startup.held) > 0 {
		return true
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
			if d.replication.members.Nodes[r.node.UID].Reachable {
				return true
			}
		}
	}
	return false
}

// hold keeps a message that the local actors have got for the other recipients.
func (d *Directory) hold(m delivery) {
	account, _ := actor.Extension(d.sys, overload.Unlimited)
	charge, fits := account.Charge(d.lastCharge(), m.msg, false) // without the lock, because it may call the message's methods
	d.mu.Lock()
	s := &d.startup
	active, releasing, waiting := s.active, s.releasing, len(s.held)
	if active && fits && waiting < heldMax {
		s.held = append(s.held, heldMessage{m, charge})
	} else {
		charge.Release()
	}
	d.mu.Unlock()
	switch {
	case !active:
		if releasing != nil {
			_ = d.sys.Wait(context.Background(), releasing) // it can't fail
		}
		m.run(reach{others: true})
		m.finish(actor.DropNoRecipient)
	case !fits:
		m.finish(actor.DropOverBudget)
	case waiting == 0:
		d.sys.Clock().AfterFunc(startupWait, d.releaseIfHeld)
	case waiting >= heldMax:
		m.finish(actor.DropBufferFull)
	}
}

// lastCharge returns the charge of the last held message, or nil.
func (d *Directory) lastCharge() *overload.Charge {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := len(d.startup.held); n > 0 {
		return d.startup.held[n-1].charge
	}
	return nil
}

func (d *Directory) releaseIfHeld() {
	d.mu.Lock()
	held := len(d.startup.held) > 0
	d.mu.Unlock()
	if held {
		d.receptionist.Load().Tell(releaseDue{})
	}
}

// release sends the held messages to the recipients that are known by now.
func (d *Directory) release(synchronized bool) {
	var released actor.Latch
	d.mu.Lock()
	s := &d.startup
	held, waiters := s.held, []*actor.Latch(nil)
	if s.held = nil; len(held) > 0 {
		s.releasing = &released
	}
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
	reason := actor.DropNoRecipient
	if s.active {
		reason = actor.DropUnreachable
	}
	d.unlock()
	for _, w := range waiters {
		w.Open()
	}
	if len(held) == 0 {
		return
	}
	// The timer ends the wait of a handler that publishes while it gets one of these messages.
	timer := d.sys.Clock().AfterFunc(startupWait, func() { released.Open() })
	defer func() {
		timer.Stop()
		d.mu.Lock()
		s.releasing = nil
		d.mu.Unlock()
		released.Open()
	}()
	for _, m := range held {
		m.charge.Release()
		m.run(reach{others: true})
		m.finish(reason)
	}
}

// awaitSynchronized waits for the entries of other nodes, until the deadline of ctx, or for
// startupWait without one.
func (d *Directory) awaitSynchronized(ctx context.Context) error {
	var woken actor.Latch
	s := &d.startup
	d.mu.Lock()
	if s.waiters.add(&woken); !s.active || s.ended != nil {
		woken.Open()
	}
	d.mu.Unlock()
	limit := startupWait
	if deadline, ok := ctx.Deadline(); ok {
		limit = deadline.Sub(d.sys.Clock().Now())
	}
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

// WhyStarting returns why the entries of other nodes are still unknown, or nil if nothing waits for them.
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
