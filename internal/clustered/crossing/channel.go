package crossing

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/wire"
)

const (
	// checkEvery is how often a channel without a route, or a leaving node, checks what it waits for.
	checkEvery = 200 * time.Millisecond
	// retryAfter is the pause after all routes have failed.
	retryAfter = time.Second
	// patientMax is how many messages wait for a route before patient senders wait instead, for at most
	// patientWaitMax. queueMax is the limit for all senders.
	patientMax     = 1000
	patientWaitMax = 3 * time.Second
	queueMax       = 100_000
	// windowMax is how many bytes a channel sends through a relay before it waits for their arrival at the entrance.
	windowMax = 1 << 20
)

// origin is what the channels of a node share.
type origin struct {
	Config
	account *overload.Account
	sizes   *overload.Account // measures messages also on a node without a memory limit
	epochs  atomic.Uint64
	queued  atomic.Int64 // messages in all channels and backlogs
	closed  atomic.Bool
	moves   atomic.Uint64 // signs that the messages ahead of a queue move
	pacing  atomic.Int64  // channels that wait for room on a connection
}

// progress returns a number that changes while queued messages get closer to their departure.
func (o *origin) progress() uint64 {
	if o.pacing.Load() > 0 {
		return o.moves.Load() + backpressure.DeparturesOf(o.System).Load()
	}
	return o.moves.Load()
}

// channel sends messages to one target. It holds no lock while it sends, because a drop may call the asker's code.
type channel struct {
	*origin
	target   Target
	self     actor.PID
	direct   actor.PID // the target without a gate
	testedAt time.Time // from then on, broken links to the zone are known
	sending  atomic.Int64
	window   atomic.Int64 // bytes sent through a relay since the last probe
	holds    atomic.Int64 // see Follow

	mu      sync.Mutex
	open    way // zero: there is none
	legacy  bool
	queue   []waiting
	senders backpressure.Waiters
	busy    bool // messages go to the queue, and advance is scheduled or running

	// Only advance uses the following.
	trial    *trial
	failures int
	flushing bool      // the queue waits for room on a connection, which has a timeout of its own
	movedAt  time.Time // when the messages ahead of the queue last moved

	heldProgress backpressure.Progress
}

// way is a route in one epoch.
type way struct {
	route
	ref actor.PID
}

// waiting is a message that waits for a route.
type waiting struct {
	msg    any
	from   actor.PID
	since  time.Time
	charge *overload.Charge
}

// trial is a probe that was sent.
type trial struct {
	way
	closing bool // the probe follows the last message of its way or window
	result  atomic.Pointer[error]
	wake    atomic.Pointer[actor.Latch]

	began      time.Time
	answer     actor.Promise
	ahead      *actor.Latch // opens when the earlier messages to the first node have arrived; nil: no probe was sent
	departures backpressure.Progress
}

func (c *channel) Deliver(msg any, from actor.PID) error {
	_, err := c.send(msg, from, false)
	return err
}

func (c *channel) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return c.Deliver(actor.WithTrace(msg, t), from)
}

// DeliverOrRetry is DeliverTraced for a sender that waits while the connection or the queue is full.
func (c *channel) DeliverOrRetry(msg any, from actor.PID, t actor.Trace, _ bool) (*actor.Latch, error) {
	return c.send(actor.WithTrace(msg, t), from, true)
}

func (c *channel) send(msg any, from actor.PID, patient bool) (*actor.Latch, error) {
	c.mu.Lock()
	if c.busy || c.holds.Load() > 0 || c.window.Load() >= windowMax || !c.suits(c.open.route) {
		c.mu.Unlock()
		return c.enqueue(msg, from, patient)
	}
	open := c.open
	c.sending.Add(1)
	c.mu.Unlock()
	defer c.sending.Add(-1)
	return c.tell(open, msg, from, patient)
}

// tell sends a message along a way, and counts the message in the window if the way has a relay.
func (c *channel) tell(w way, msg any, from actor.PID, patient bool) (retry *actor.Latch, err error) {
	var size int64
	if w.ref != c.direct && w.first != c.target.Node {
		plain, _ := wire.Untrace(msg)
		size = c.sizes.SizeOfOwned(plain)
	}
	if patient {
		retry, err = actor.TellOrRetry(w.ref, msg, from, true)
	} else {
		err = w.ref.TellFrom(msg, from)
	}
	if size > 0 && err == nil {
		c.window.Add(size)
	}
	return retry, err
}

func (c *channel) isBusy() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.busy
}

// routes appends the routes that suit the target now.
func (c *channel) routes(routes []route) []route {
	return routesTo(routes, c.target, zoneNamed(c.State(), c.target.Zone), c.System.Clock().Now().Before(c.testedAt))
}

// suits reports whether messages may take a route. The caller holds the lock.
func (c *channel) suits(r route) bool {
	var room [1]route
	return c.legacy || slices.Contains(c.routes(room[:0]), r)
}

func (c *channel) enqueue(msg any, from actor.PID, patient bool) (*actor.Latch, error) {
	retry, reason, fits := c.push(waiting{msg: msg, from: from, since: c.System.Clock().Now()}, patient)
	switch {
	case retry != nil:
		return retry, actor.ErrBackpressure
	case fits:
		return nil, nil
	}
	c.System.Drop(c.direct, msg, from, reason)
	return nil, &actor.DeadLetterError{Reason: reason}
}

// push adds a message to the queue, or returns when to try again, or why the message doesn't fit.
func (c *channel) push(w waiting, patient bool) (retry *actor.Latch, _ actor.DropReason, fits bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if patient && len(c.queue) >= patientMax {
		if retry := c.senders.Wait(&c.mu, backpressure.Idle(c.System.Clock(), patientWaitMax, c.progress)); retry != nil {
			return retry, 0, false
		}
	}
	var behind *overload.Charge
	switch n := len(c.queue); {
	case c.closed.Load():
		return nil, actor.DropStopped, false
	case n >= queueMax:
		return nil, actor.DropBufferFull, false
	case n > 0:
		behind = c.queue[n-1].charge
	}
	if w.charge, fits = c.account.Charge(behind, w.msg, false); !fits {
		return nil, actor.DropOverBudget, false
	}
	c.queue = append(c.queue, w)
	c.queued.Add(1)
	if !c.busy {
		c.busy = true
		c.after(0)
	}
	return nil, 0, true
}

func (c *channel) after(d time.Duration) { c.System.Clock().AfterFunc(d, c.advance) }

// advance takes the next step towards a suitable route and an empty queue. Each call arranges exactly one further
// call, or ends the busy state.
func (c *channel) advance() {
	c.noteProgress()
	c.expire()
	if t := c.trial; t != nil {
		if t.result.Load() == nil && c.awaits(t) {
			c.await(t)
			return
		}
		if exhausted := c.conclude(t); exhausted {
			c.after(retryAfter)
			return
		}
	}
	c.mu.Lock()
	open, suits := c.open, c.suits(c.open.route)
	if len(c.queue) == 0 {
		c.busy, c.queue = false, nil
		c.mu.Unlock()
		return
	}
	next := c.queue[0].msg
	c.mu.Unlock()
	switch {
	case suits && c.holds.Load() > 0: // a route is opened first, so that a leaving entrance waits for this node
		c.after(checkEvery)
	case suits && c.window.Load() < windowMax:
		c.flush(open)
	case c.sending.Load() > 0: // the closing probe must follow those messages
		c.after(time.Millisecond)
	case open != way{}:
		if !suits {
			c.setOpen(way{}, false)
		}
		c.window.Store(0)
		c.try(&trial{way: open, closing: true}, probe{})
	default:
		routes := c.routes(nil)
		c.try(&trial{way: c.wayAlong(routes[c.failures%len(routes)])}, c.probeFor(next))
	}
}

// noteProgress makes the queue and the probe wait longer while earlier messages still move over a slow link. It fails
// a probe when nothing has moved for DeliverBy.
func (c *channel) noteProgress() {
	now, t := c.System.Clock().Now(), c.trial
	if c.flushing {
		c.flushing, c.movedAt = false, now
		c.pacing.Add(-1)
		c.moves.Add(1)
	}
	if c.holds.Load() > 0 && !zoneNamed(c.State(), c.target.Zone).Unreachable { // a hold has a time limit of its own
		if c.movedAt = now; c.heldProgress.Changed(backpressure.DeparturesOf(c.System).Load()) {
			c.moves.Add(1)
		}
	}
	if t == nil || t.ahead == nil || t.result.Load() != nil {
		return
	}
	zone := zoneNamed(c.State(), c.target.Zone)
	if t.departures.Changed(backpressure.DeparturesOf(c.System).Load()) && !t.ahead.IsOpen() && t.works(zone) && !zone.Unreachable {
		c.movedAt = now
		c.moves.Add(1)
	}
	if now.Sub(t.began) >= c.DeliverBy && now.Sub(c.movedAt) >= c.DeliverBy {
		t.answer.Fail(actor.ErrTimeout)
	}
}

func (c *channel) setOpen(w way, legacy bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open, c.legacy = w, legacy
}

// wayAlong begins a new epoch.
func (c *channel) wayAlong(r route) way {
	isDirect := r.first == c.target.Node
	path := gateName{origin: c.Self, epoch: c.epochs.Add(1), retrace: r.retrace && isDirect, target: c.target.Path}.path()
	if !isDirect {
		path = relayPath(c.target.Node, path)
	}
	return way{r, refAt(c.System, r.first, path)}
}

func (c *channel) probeFor(msg any) probe {
	msg, _ = wire.Untrace(msg)
	t, err := c.System.Registry().Of(msg)
	if err != nil {
		return probe{} // the message is dropped when it is sent
	}
	return probe{Type: t.Name()}
}

func (c *channel) try(t *trial, p probe) {
	c.trial = t
	if !c.awaits(t) {
		c.after(0)
		return
	}
	answer := c.System.Promise(max(c.DeliverBy, backpressure.TransitMax), func(_ any, err error) {
		t.result.Store(&err)
		backpressure.Open(t.wake.Load())
	})
	t.began, t.answer, t.ahead = c.System.Clock().Now(), answer, actor.Receipt(t.ref)
	if retry, _ := actor.TellOrRetry(t.ref, p, answer.PID(), true); retry != nil { // a drop fails the promise
		retry.Notify(func() { c.System.Clock().AfterFunc(0, func() { _ = t.ref.TellFrom(p, answer.PID()) }) })
	}
	c.await(t)
}

// awaits reports whether the answer to a probe is still worth waiting for.
func (c *channel) awaits(t *trial) bool {
	if c.closed.Load() {
		return false
	}
	if t.closing {
		return t.works(zoneNamed(c.State(), c.target.Zone))
	}
	return slices.ContainsFunc(c.routes(nil), func(r route) bool { return r.first == t.first })
}

// await calls advance when a probe is answered, or after checkEvery.
func (c *channel) await(t *trial) {
	wake := &actor.Latch{}
	timer := c.System.Clock().AfterFunc(checkEvery, func() { wake.Open() })
	wake.Notify(func() {
		timer.Stop()
		c.after(0)
	})
	if t.wake.Store(wake); t.result.Load() != nil {
		wake.Open()
	}
}

// conclude ends a trial, and reports whether all routes have failed.
func (c *channel) conclude(t *trial) (exhausted bool) {
	c.trial = nil
	result := t.result.Load()
	if result == nil && t.ahead != nil {
		t.answer.Fail(actor.ErrStopped) // nobody waits for the answer any more
	}
	if t.closing && result != nil && *result == nil { // the messages ahead of the queue have arrived
		c.movedAt = c.System.Clock().Now()
		c.moves.Add(1)
	}
	if t.closing || result == nil {
		return false
	}
	switch letter, dropped := errors.AsType[*actor.DeadLetterError](*result); {
	case *result == nil:
		c.setOpen(t.way, false)
	case dropped && letter.Reason == actor.DropDecode && t.first == c.target.Node:
		c.setOpen(way{ref: c.direct}, true)
	default:
		c.failures++
		return c.failures%len(c.routes(nil)) == 0
	}
	c.failures = 0
	return false
}

// flush sends the queued messages as far as the connection and the window take them.
func (c *channel) flush(open way) {
	c.mu.Lock()
	queue := c.queue
	c.mu.Unlock()
	for i, w := range queue {
		if c.window.Load() >= windowMax {
			queue = queue[:i]
			break
		}
		if retry, _ := c.tell(open, w.msg, w.from, true); retry != nil { // a drop is counted
			c.remove(i)
			c.flushing = true
			c.pacing.Add(1)
			retry.Notify(func() { c.after(0) })
			return
		}
	}
	c.remove(len(queue))
	c.after(0)
}

// expire drops the messages that have waited too long, or all messages if the node has ended.
func (c *channel) expire() {
	oldest := c.System.Clock().Now().Add(-c.DeliverBy)
	c.mu.Lock()
	n := 0
	for n < len(c.queue) && (c.closed.Load() || !c.queue[n].since.After(oldest) && !c.movedAt.After(oldest)) {
		n++
	}
	c.mu.Unlock()
	for _, w := range c.remove(n) {
		cause := fmt.Errorf("no route to %s in zone %q works", c.target.Node.Addr, c.target.Zone)
		letter := &actor.DeadLetterError{Reason: actor.DropUnreachable, Cause: cause}
		asker.Refuse(c.System, c.direct, w.msg, w.from, letter.Reason, letter)
	}
}

// remove takes the first n messages from the queue.
func (c *channel) remove(n int) []waiting {
	if n == 0 {
		return nil
	}
	c.mu.Lock()
	removed := slices.Clone(c.queue[:n])
	clear(c.queue[:n])
	c.queue = c.queue[n:]
	room := c.senders.Release()
	c.mu.Unlock()
	for _, w := range removed {
		w.charge.Release()
	}
	c.queued.Add(-int64(n))
	backpressure.Open(room)
	return removed
}
