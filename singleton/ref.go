package singleton

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// front implements the ref that [Start] returns. It passes messages to the manager. While the
// proxy's buffer is full, it blocks Tell, and refuses TryTell and Offer. It is safe for concurrent
// use.
type front struct {
	*diagnosis
	name    string    // name of the singleton
	manager actor.PID // the singleton's local manager; set before the ref is used
	// limit is the number of messages, in the manager's mailbox and the proxy's buffer together, at
	// which senders block. If it is 0, senders never block.
	limit   int
	timeout forward.StallTimer
	// overflowTimeout limits how long a sender blocks while the singleton's host is suspected and
	// the buffer for its messages is full. In all other cases, the field front.timeout sets the
	// limit.
	overflowTimeout forward.StallTimer
	// moved is a progress counter: blocked senders don't time out while it keeps changing. It is
	// incremented when the buffer shrinks, and while the buffer waits for a hand-over or a full
	// connection, which have their own timeouts.
	moved atomic.Uint64
	// sent counts all messages that the ref has passed to the manager.
	sent atomic.Uint64

	mu sync.Mutex
	// taken counts those of the sent messages that have left the manager's mailbox.
	taken uint64
	// sentAtIdle is the value that sent had when a tick last found the manager's mailbox empty.
	sentAtIdle uint64
	free       int // how many more tells the proxy's buffer could accept, as last reported
	// accepted counts the messages in the manager's mailbox that came from senders that may block.
	accepted int
	buffered int // number of messages in the proxy's buffer
	// paced is set while the singleton's buffered messages wait because the connection to its host
	// has no free capacity.
	paced bool
	// overflows is set while the host is suspected and the capacity for holding back its messages
	// is used up.
	overflows bool
	instance  actor.PID // the instance if it runs on this node, otherwise zero
	senders   forward.Waiters
}

// Actor returns the manager, which represents the singleton when the ref is watched or sent to
// another node.
func (f *front) Actor() actor.PID { return f.manager }

// Traits declares that this node's manager actor stands in for the singleton, so that
// actor.System.Info and Pending describe the manager when they are given the singleton's ref.
func (f *front) Traits() ref.Traits { return ref.Traits{Front: f, StandsIn: true, Locator: f} }

// Send passes e to the manager. If the buffer is full and the sender may block, Send instead
// returns actor.ErrBackpressure and a latch that opens when the sender should retry.
//
// A full buffer drops its oldest message to accept a new one. If the sender sees the result, Send
// refuses its tell instead, because that sender can keep the message and slow down.
func (f *front) Send(e ref.Envelope) (retry *actor.Latch, err error) {
	if e.MayBlock {
		retry = f.reserve()
	}
	if retry != nil {
		return retry, actor.ErrBackpressure
	}
	switch {
	case e.Checked && f.countIfFits():
	case e.Checked && !ref.IsAsker(e.From):
		f.manager.System().Drop(f.manager, e.Msg, e.From, actor.DropBufferFull)
		return nil, fmt.Errorf("singleton %q: %w: too many messages wait on this node for the instance; send this one later, or raise BufferMax",
			f.name, actor.ErrMailboxFull)
	default:
		f.sent.Add(1)
	}
	return nil, f.manager.TellFrom(e.Msg, e.From)
}

// countIfFits counts a message as sent and returns true, unless the proxy's buffer would have to
// drop a message for it. The messages in the manager's mailbox reach the buffer first, so they use
// up its free capacity too.
func (f *front) countIfFits() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	fits := int(f.sent.Load()-f.taken) < f.free
	if fits {
		f.sent.Add(1)
	}
	return fits
}

// noteIdle resets the counts of the messages in the manager's mailbox, which a tick has found
// empty. The counts may include messages that weren't for the instance, which update never
// subtracts.
func (f *front) noteIdle() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.accepted = 0
	// A message that was counted just now may not have reached the mailbox yet. Forgetting it would
	// let one message too many into the buffer, so only those of an earlier tick are written off.
	f.taken, f.sentAtIdle = max(f.taken, f.sentAtIdle), f.sent.Load()
}

// noteDropped records that n buffered messages were dropped. Otherwise update would take the shorter
// buffer for progress, and expiring asks could keep a sender blocked for ever.
func (f *front) noteDropped(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.buffered = max(0, f.buffered-n)
}

// reserve is called for each message of a sender that may block. It returns nil if the message may be
// sent, or a latch on which the sender must wait. The buffer can't block senders itself, because
// messages reach it through the manager's mailbox.
func (f *front) reserve() *actor.Latch {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.accepted+f.buffered < f.limit && !f.paced:
		f.accepted++
	case f.limit > 0 && f.overflows:
		return f.senders.Wait(&f.mu, f.overflowTimeout)
	case f.limit > 0:
		return f.senders.Wait(&f.mu, f.timeout)
	}
	return nil
}

// LocalActor returns the instance if it runs on this node, or the zero PID. Package actor uses it
// to detect cycles of asks.
func (f *front) LocalActor(any) actor.PID {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.instance
}

// update copies the state of p's buffer after the manager has handled a message, and wakes blocked
// senders if there is enough free capacity. handled is the number to subtract from the counts of
// messages in the manager's mailbox; the counts don't drop below zero.
func (f *front) update(p *proxy, handled int) {
	var waiting *actor.Latch
	buffered, paced := 0, false
	if p.buffer.Len() > 0 {
		buffered, paced = p.buffer.OwnLen(), p.buffer.IsPaced()
	}
	overflows := p.bridge.full && p.peer().IsHeld()
	free := p.freeCapacity()
	f.mu.Lock()
	f.free, f.taken = free, min(f.taken+uint64(handled), f.sent.Load())
	timeoutChanges := overflows != f.overflows
	f.paced, f.overflows = paced, overflows
	if paced || buffered < f.buffered {
		f.moved.Add(1)
	}
	f.accepted, f.buffered, f.instance = max(0, f.accepted-handled), buffered, actor.PID{}
	if p.life != nil {
		f.instance = p.life.pid
	}
	// Wait until half of the capacity is free, so that senders aren't woken for every single
	// message.
	if timeoutChanges || f.accepted+f.buffered <= f.limit/2 && !f.paced {
		waiting = f.senders.Release()
	}
	f.mu.Unlock()
	forward.OpenLatches(waiting)
}

// close wakes all blocked senders, and disables blocking and refusing. It is called when the manager stops.
func (f *front) close() {
	f.mu.Lock()
	f.limit, f.free = 0, unlimited
	waiting := f.senders.Release()
	f.mu.Unlock()
	forward.OpenLatches(waiting)
}
