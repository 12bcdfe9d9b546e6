package actor

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// Overflow specifies what happens when a message arrives at a full mailbox.
type Overflow uint8

// The overflow strategies.
const (
	// DropNewest refuses the message: it becomes a dead letter, and [Ref.TryTell] returns
	// an error.
	DropNewest Overflow = iota
	// DropOldest accepts the new message, and turns the oldest message of the lowest priority into
	// a dead letter.
	DropOldest
	// BlockSender makes a sender in this system wait for free capacity, for up to Mailbox.Wait.
	// After that, the message is refused as with DropNewest. Messages from other nodes are refused
	// at once. Two actors that send to each other's full mailboxes block each other until the wait
	// expires, so use BlockSender for the last actor of a pipeline.
	BlockSender
)

// Mailbox is the spawn option for a mailbox that isn't simply first in, first out. For a
// plain bound, [Bounded] is faster.
type Mailbox struct {
	// Max is the maximum number of waiting messages. Zero means no limit; a negative number is an
	// error.
	Max int
	// Overflow specifies what happens when a message arrives at a full mailbox.
	Overflow Overflow
	// Wait is the longest time that a sender waits for a full mailbox with BlockSender. Default
	// 1 s.
	Wait time.Duration
	// Priority orders the messages: lower values come first, equal ones in the order in
	// which they were sent. nil puts messages with a method ControlMessage() before all
	// others.
	//
	// The function must be pure, fast and safe for concurrent use. A message for which it
	// panics comes last. It runs on the sender's goroutine, which runtime.Goexit would end.
	// It is called for user messages only. The runtime's own messages
	// (a [PoisonPill], a [Kill], a [Terminated], timer ticks, a [ReceiveTimeout], an
	// [Identify]) are handled after everything that was in the mailbox before them, and
	// no message sent after a PoisonPill or a Kill overtakes it.
	Priority func(msg any) int
}

// ControlMessage is implemented by messages that go before others in a [Mailbox] without
// a Priority.
type ControlMessage interface{ ControlMessage() }

func (m Mailbox) applySpawn(o *options) { o.mailbox = &m }

// controlFirst is the default Priority.
func controlFirst(msg any) int {
	if _, control := msg.(ControlMessage); control {
		return 0
	}
	return 1
}

// priorityQueue is the queue behind a [Mailbox]: a heap that keeps the order of sending
// among equals, protected by a lock. The runtime's own messages are in a separate queue.
type priorityQueue struct {
	Mailbox
	evicted func(envelope) // called with a message that was evicted
	account *overload.Account
	queue   overload.Queue
	clock   Clock // source of arrival times; nil without Config.MessageAges
	mu      sync.Mutex
	ranked  rankedHeap
	sent    uint64
	// stopRequests counts the stop requests, such as PoisonPill, queued so far. Messages are
	// ordered by it before their priority, so that none overtakes a stop request.
	stopRequests uint64
	own          []unranked // the runtime's messages, oldest first
	late         int        // number of user messages queued after the newest runtime message
	front        []ranked   // unstashed messages, which come before all others; the last is next
	blocked      []*Latch   // latches of the blocked senders, oldest first
	// asking is set if a blocked sender may be sending an Identify. Runtime messages count against
	// the bound for Identify, so dequeuing one must wake a sender too.
	asking bool
	closed bool

	// boundSuspended is set while the mailbox may exceed its size limit, so that a proxy can
	// deliver messages that it has already accepted; see lifecycle.MailboxCapacity.Allow.
	boundSuspended bool
	// markerRank is the priority value of the least urgent message that was waiting when the actor
	// was last asked to move to another node.
	markerRank int
}

func newPriorityQueue(m Mailbox) *priorityQueue {
	if m.Priority == nil {
		m.Priority = controlFirst
	}
	m.Wait = cmp.Or(m.Wait, time.Second)
	return &priorityQueue{Mailbox: m}
}

// ranked is a user message in a priority mailbox. Messages are sorted by the number of stop
// requests that arrived before them, then by priority, then by order of arrival.
type ranked struct {
	envelope
	stopRequests uint64
	priority     int
	order        uint64
	size         int64
	since        time.Time
}

// unranked is a message of the runtime itself. It is handled after everything that
// arrived before it.
type unranked struct {
	envelope
	order uint64
	ahead int // number of user messages between the previous runtime message and this one
	since time.Time
}

// endsActor reports whether msg is a stop request: a PoisonPill, a Kill or a lifecycle.Drain.
func endsActor(msg any) bool {
	switch untraced(msg).(type) {
	case PoisonPill, Kill, lifecycle.Drain:
		return true
	}
	return false
}

// rankedHeap is a binary heap with the next message on top. It doesn't use
// container/heap, because boxing every message would cost more than all the rest.
type rankedHeap []ranked

func (h rankedHeap) less(i, j int) bool {
	if h[i].stopRequests != h[j].stopRequests {
		return h[i].stopRequests < h[j].stopRequests
	}
	if h[i].priority != h[j].priority {
		return h[i].priority < h[j].priority
	}
	return h[i].order < h[j].order
}

func (h *rankedHeap) push(r ranked) {
	*h = append(*h, r)
	h.up(len(*h) - 1)
}

func (h *rankedHeap) pop() ranked { return h.remove(0) }

func (h *rankedHeap) remove(i int) ranked {
	all, last := *h, len(*h)-1
	r := all[i]
	all[i], all[last] = all[last], ranked{}
	*h = all[:last]
	if i < last && !h.down(i) {
		h.up(i)
	}
	return r
}

func (h rankedHeap) up(i int) {
	for i > 0 {
		parent := (i - 1) / 2
		if !h.less(i, parent) {
			return
		}
		h[i], h[parent] = h[parent], h[i]
		i = parent
	}
}

// down moves the message at index i down to its place and reports whether it moved.
func (h rankedHeap) down(i int) bool {
	from := i
	for {
		child := 2*i + 1
		if child >= len(h) {
			break
		}
		if other := child + 1; other < len(h) && h.less(other, child) {
			child = other
		}
		if !h.less(child, i) {
			break
		}
		h[i], h[child] = h[child], h[i]
		i = child
	}
	return i > from
}

// rank returns the priority of msg, or the lowest priority if Mailbox.Priority panics. That
// function is user code, so the caller must not hold a lock.
func (d *priorityQueue) rank(msg any) (p int) {
	defer func() {
		if recover() != nil {
			p = math.MaxInt
		}
	}()
	_, msg = plain(PID{}, msg)
	return d.Priority(msg)
}

// push adds a user message. evicted is the message that [DropOldest] has removed in exchange, or
// nil.
func (d *priorityQueue) push(env envelope, priority int, l limits) (evicted *envelope, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, ErrStopped
	}
	size := l.size
	if l.force {
		d.account.Force(&d.queue, size)
	} else if size > 0 && !d.account.TakeFor(&d.queue, size, bare(env.msg), size) {
		return nil, errOverBudget
	}
	if d.Max > 0 && len(d.ranked)+len(d.front) >= d.Max && !d.boundSuspended {
		if d.Overflow == DropOldest {
			evicted = d.evict()
		}
		if evicted == nil {
			d.releaseBytes(size)
			return nil, ErrMailboxFull
		}
	}
	d.sent++
	d.late++
	d.ranked.push(d.stamped(ranked{envelope: env, stopRequests: d.stopRequests, priority: priority, order: d.sent, size: size}))
	return evicted, nil
}

// pushOwn adds a message of the runtime, which ignores priority and bound.
func (d *priorityQueue) pushOwn(env envelope) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return ErrStopped
	}
	d.sent++
	u := unranked{envelope: env, order: d.sent, ahead: d.late}
	if d.clock != nil {
		u.since = d.clock.Now()
	}
	d.own, d.late = append(d.own, u), 0
	switch {
	case isMarker(env.msg):
		d.markerRank = math.MinInt
		for _, r := range d.ranked {
			d.markerRank = max(d.markerRank, r.priority)
		}
	case endsActor(env.msg):
		d.stopRequests++
	}
	return nil
}

// outranksMarker reports whether msg has a higher priority than at least one message that was in
// the mailbox when the actor was last asked to move to another node. That request is a
// lifecycle.Drain with Marker set.
func (d *priorityQueue) outranksMarker(msg any) bool {
	priority := d.rank(msg)
	d.mu.Lock()
	defer d.mu.Unlock()
	return priority < d.markerRank
}

// snapshot returns the waiting messages in the order of their arrival, after the unstashed messages.
func (d *priorityQueue) snapshot() []envelope {
	d.mu.Lock()
	waiting := slices.Concat(d.front, d.ranked)
	slices.Reverse(waiting[:len(d.front)])
	for _, u := range d.own {
		waiting = append(waiting, ranked{envelope: u.envelope, order: u.order})
	}
	d.mu.Unlock()
	slices.SortStableFunc(waiting, func(a, b ranked) int { return cmp.Compare(a.order, b.order) })
	all := make([]envelope, len(waiting))
	for i, r := range waiting {
		all[i] = r.envelope
	}
	return all
}

// full reports whether the mailbox is bounded and has reached its bound, counting
// messages of all kinds.
func (d *priorityQueue) full() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.Max > 0 && len(d.ranked)+len(d.front)+len(d.own) >= d.Max
}

// left is called when the user message r has been removed from the heap. It releases r's bytes, and
// decrements the number of messages that the next runtime message must wait for. The caller must
// hold d.mu.
func (d *priorityQueue) left(r ranked) {
	d.releaseBytes(r.size)
	i, _ := slices.BinarySearchFunc(d.own, r.order, func(u unranked, order uint64) int { return cmp.Compare(u.order, order) })
	if i < len(d.own) {
		d.own[i].ahead--
	} else {
		d.late--
	}
}

// releaseBytes credits the system's account of waiting messages with size bytes.
func (d *priorityQueue) releaseBytes(size int64) { d.account.Release(&d.queue, size) }

func (d *priorityQueue) stamped(r ranked) ranked {
	if d.clock != nil {
		r.since = d.clock.Now()
	}
	return r
}

// oldest returns when the oldest waiting message arrived, or the zero time if there is
// none.
func (d *priorityQueue) oldest() (since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, waiting := range [][]ranked{d.front, d.ranked} {
		for _, r := range waiting {
			if since.IsZero() || r.since.Before(since) {
				since = r.since
			}
		}
	}
	if len(d.own) > 0 && (since.IsZero() || d.own[0].since.Before(since)) {
		since = d.own[0].since
	}
	return since
}

// evict removes the oldest message of the lowest priority. It returns nil if there are
// only unstashed messages, which are never evicted.
func (d *priorityQueue) evict() *envelope {
	worst := -1
	for i, r := range d.ranked {
		if worst < 0 || r.priority > d.ranked[worst].priority ||
			r.priority == d.ranked[worst].priority && r.order < d.ranked[worst].order {
			worst = i
		}
	}
	if worst < 0 {
		return nil
	}
	r := d.ranked.remove(worst)
	d.left(r)
	return &r.envelope
}

func (d *priorityQueue) pop() (envelope, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var next envelope
	switch {
	case len(d.front) > 0:
		last := len(d.front) - 1
		next = d.front[last].envelope
		d.releaseBytes(d.front[last].size)
		d.front[last], d.front = ranked{}, d.front[:last]
		if last == 0 {
			d.front = nil // it may have held a large stash
		}
	case len(d.own) > 0 && d.own[0].ahead == 0:
		next = d.own[0].envelope
		d.own[0], d.own = unranked{}, d.own[1:]
		if !d.asking { // a runtime message frees no capacity for user messages
			return next, true
		}
	case len(d.ranked) > 0:
		r := d.ranked.pop()
		d.left(r)
		next = r.envelope
	default:
		return envelope{}, false
	}
	if len(d.blocked) > 0 {
		d.blocked[0].Open()
		d.blocked = d.blocked[1:]
	}
	d.asking = d.asking && len(d.blocked) > 0
	return next, true
}

// measured converts the unstashed messages envs to queue entries that include their estimated
// sizes, so that prepend can put them back into the mailbox.
func (d *priorityQueue) measured(envs []envelope, sys *System) []ranked {
	all := make([]ranked, len(envs))
	for i, env := range envs {
		all[i] = d.stamped(ranked{envelope: env, size: sys.sizeOf(env.msg)})
	}
	return all
}

// prepend puts unstashed messages back in front. They count against the bound but are
// never refused.
func (d *priorityQueue) prepend(front []ranked) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range front {
		d.account.Force(&d.queue, r.size)
	}
	slices.Reverse(front)
	d.front = append(d.front, front...)
}

func (d *priorityQueue) close() []envelope {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	var rest []envelope
	for _, r := range slices.Backward(d.front) {
		d.releaseBytes(r.size)
		rest = append(rest, r.envelope)
	}
	for _, u := range d.own {
		rest = append(rest, u.envelope)
	}
	for len(d.ranked) > 0 {
		r := d.ranked.pop()
		d.releaseBytes(r.size)
		rest = append(rest, r.envelope)
	}
	for _, g := range d.blocked {
		g.Open()
	}
	d.front, d.own, d.blocked = nil, nil, nil
	return rest
}

// await returns a latch for a blocked sender, which opens when a message has left the mailbox. The
// latch is already open if the mailbox is closed or has free capacity.
//
// Normally only user messages count against the capacity. If ask is true, which means that the
// sender wants to add an [Identify], the runtime's own queued messages count too.
func (d *priorityQueue) await(ask bool) *Latch {
	d.mu.Lock()
	defer d.mu.Unlock()
	waiting := len(d.ranked) + len(d.front)
	if ask {
		waiting += len(d.own)
	}
	g := &Latch{}
	if d.closed || waiting < d.Max {
		g.Open()
	} else {
		d.blocked, d.asking = append(d.blocked, g), d.asking || ask
	}
	return g
}

// leave removes g, the latch of a sender that has stopped waiting for free capacity.
func (d *priorityQueue) leave(g *Latch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.Index(d.blocked, g); i >= 0 {
		d.blocked = slices.Delete(d.blocked, i, i+1)
	}
}

// deliverWaiting delivers env to a full mailbox with [BlockSender]. It waits up to Mailbox.Wait for
// free capacity, and then returns [ErrMailboxFull].
func (c *cell) deliverWaiting(env envelope, size int64, w *worker) error {
	deadline := c.sys.clock.Now().Add(c.mailbox.special.Wait)
	_, ask := untraced(env.msg).(Identify)
	for c.awaitCapacity(deadline, ask, w) {
		if err := c.push(env, size); err != ErrMailboxFull {
			return err
		}
	}
	return ErrMailboxFull
}

// awaitCapacity waits until a message has left the mailbox, or until the deadline. It returns false if
// the deadline had passed already.
func (c *cell) awaitCapacity(deadline time.Time, ask bool, w *worker) bool {
	wait := deadline.Sub(c.sys.clock.Now())
	if wait <= 0 {
		return false
	}
	freed := c.mailbox.special.await(ask)
	limit := c.sys.clock.AfterFunc(wait, func() { freed.Open() })
	if w != nil {
		w.blocking()
	}
	c.sys.exec.Wait(freed)
	limit.Stop()
	c.mailbox.special.leave(freed)
	return true
}

// visit calls fn for the users' messages until fn returns false. The order is that of the heap, and
// so only approximate.
func (q *priorityQueue) visit(fn func(envelope) bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, part := range [][]ranked{q.front, q.ranked} {
		for _, r := range part {
			if !fn(r.envelope) {
				return
			}
		}
	}
}
