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
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/local/transit"
)

const (
	// checkEvery is how often a channel without a route, or a leaving node, checks what it waits for.
	checkEvery = 200 * time.Millisecond
	// retryAfter is the pause after all routes have failed.
	retryAfter = time.Second
	// maxGrace is how long an entrance that has been slow to answer may take to show that its former route works. It covers a round
	// of the heartbeats between zones.
	maxGrace = 2 * time.Second
	// blockThreshold is how many messages wait for a route before patient senders wait instead. queueMax is the limit for
	// all senders.
	blockThreshold = 1000
	queueMax       = 100_000
	// windowMax is how many bytes a channel sends through a relay before it waits for their arrival at the entrance.
	windowMax = 1 << 20
)

// origin is what the channels of a node share.
type origin struct {
	Config
	forward.Gauges                   // of all channels and backlogs
	sizes          *overload.Account // measures messages also on a node without a memory limit
	epochs         atomic.Uint64
	closed         atomic.Bool
}

// progress returns a number that changes while queued messages get closer to their departure.
func (o *origin) progress() uint64 {
	if o.Paced.Load() > 0 {
		return o.Moved.Load() + backpressure.DeparturesOf(o.System).Load()
	}
	return o.Moved.Load()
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
	queue    *forward.Queue[waiting]

	mu     sync.Mutex
	open   way // zero: there is none
	legacy bool
	busy   bool // messages go to the queue, and advance is scheduled or running

	// Only advance uses the following.
	trial     *trial
	abandoned way // given up before its last message was known to have arrived; zero: there is none
	failures  int
	flushing  bool      // the queue waits for room on a connection, which has a timeout of its own
	movedAt   time.Time // when the messages ahead of the queue last moved

	heldProgress backpressure.Progress
}

// way is a route in one epoch.
type way struct {
	route
	ref actor.PID
}

// waiting is a message that waits for a route.
type waiting struct {
	ref.Envelope
	since time.Time
}

// trial is a probe that was sent.
type trial struct {
	way
	closing  bool      // the probe follows the last message of its way or window
	graceEnd time.Time // until then, a closing probe is awaited even if its route counts as broken
	result   atomic.Pointer[error]
	wake     atomic.Pointer[actor.Latch]

	began      time.Time
	answer     actor.Promise
	ahead      *actor.Latch // opens when the earlier messages to the first node have arrived; nil: no probe was sent
	departures backpressure.Progress
}

func newChannel(o *origin, t Target, testedAt time.Time) *channel {
	c := &channel{origin: o, target: t, direct: refAt(o.System, t.Node, t.Path), testedAt: testedAt}
	c.self = ref.New(o.System, "/zone-channel/"+nodeText(t.Node)+t.Path, c)
	c.queue = forward.New(forward.Config[waiting]{
		System: o.System, Max: queueMax, BlockThreshold: blockThreshold, Gauges: &o.Gauges, Resume: c.advance,
		Stall: backpressure.NewStall(o.System.Clock(), forward.StallAfter, o.progress),
		Drop:  func(w waiting, reason actor.DropReason) error { return o.drop(c.direct, w.Envelope, reason) },
	})
	return c
}

func (o *origin) drop(to actor.PID, e ref.Envelope, reason actor.DropReason) error {
	o.System.Drop(to, e.Msg, e.From, reason)
	return &actor.DeadLetterError{Reason: reason}
}

func (*channel) Traits() ref.Traits { return ref.Traits{Isolated: true} }

func (c *channel) Explain(any) ref.Explanation { return ref.Explained(c.direct, nil) }

func (c *channel) Send(e ref.Envelope) (*actor.Latch, error) {
	c.mu.Lock()
	if c.busy || c.holds.Load() > 0 || c.window.Load() >= windowMax || !c.suits(c.open.route) {
		c.mu.Unlock()
		return c.enqueue(e)
	}
	open := c.open
	c.sending.Add(1)
	c.mu.Unlock()
	defer c.sending.Add(-1)
	return c.tell(open, e)
}

// tell sends a message along a way, and counts the message in the window if the way has a relay.
func (c *channel) tell(w way, e ref.Envelope) (retry *actor.Latch, err error) {
	var size int64
	if w.ref != c.direct && w.first != c.target.Node {
		size = c.sizes.SizeOfOwned(e.Plain())
	}
	retry, err = ref.Pass(w.ref, e)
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

// enqueue adds a message to the queue, and makes sure that advance runs.
func (c *channel) enqueue(e ref.Envelope) (retry *actor.Latch, err error) {
	if c.closed.Load() {
		return nil, c.drop(c.direct, e, actor.DropStopped)
	}
	mayBlock := e.MayBlock
	e.Origin, e.MayBlock = nil, true
	retry, err = c.queue.Push(waiting{e, c.System.Clock().Now()}, mayBlock)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && !c.busy {
		c.busy = true
		c.after(0)
	}
	return retry, err
}

func (c *channel) after(d time.Duration) { c.System.Clock().AfterFunc(d, c.advance) }

// advance takes the next step towards a suitable route and an empty queue. Each call arranges exactly one further
// call, or ends the busy state.
func (c *channel) advance() {
	c.queue.Hold()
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
		if closing := c.closeAbandoned(t); closing != nil {
			c.try(closing, probe{})
			return
		}
	}
	c.mu.Lock()
	open, suits := c.open, c.suits(c.open.route)
	next, waits := c.queue.First()
	if !waits {
		c.busy = false
		c.mu.Unlock()
		return
	}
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
		c.try(&trial{way: c.wayAlong(routes[c.failures%len(routes)])}, c.probeFor(next.Plain()))
	}
}

// noteProgress makes the queue and the probe wait longer while earlier messages still move over a slow link. It fails
// a probe when nothing has moved for DeliverBy.
func (c *channel) noteProgress() {
	now, t := c.System.Clock().Now(), c.trial
	if c.flushing {
		c.flushing, c.movedAt = false, now
		c.Moved.Add(1)
	}
	zone := zoneNamed(c.State(), c.target.Zone)
	if c.holds.Load() > 0 && !zone.Unreachable { // a hold has a time limit of its own
		c.movedAt = now
		// Senders don't wait for an unreachable entrance to be downed.
		if c.heldProgress.Changed(backpressure.DeparturesOf(c.System).Load()) && len(zone.View().Unreachable()) == 0 {
			c.Moved.Add(1)
		}
	}
	if t == nil || t.ahead == nil || t.result.Load() != nil {
		return
	}
	if t.departures.Changed(backpressure.DeparturesOf(c.System).Load()) && !t.ahead.IsOpen() && t.works(zone) && !zone.Unreachable {
		c.movedAt = now
		c.Moved.Add(1)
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
	answer := c.System.Promise(max(c.DeliverBy, transit.Max), func(_ any, err error) {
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
		return t.works(zoneNamed(c.State(), c.target.Zone)) || c.System.Clock().Now().Before(t.graceEnd)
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
	t.wake.Store(wake)
	if t.result.Load() != nil {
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
		c.Moved.Add(1)
	}
	if t.closing && result == nil && t.graceEnd.IsZero() && c.abandoned == (way{}) {
		c.abandoned = t.way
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

// closeAbandoned returns a last trial of the abandoned way, once the trial t has opened the next way; otherwise nil.
// A paused entrance looks like a broken link, but still reads the messages of the abandoned way when it resumes. Such an entrance
// was also slow to answer t, so the abandoned way gets as much time as t took. After a quick answer, a broken link delays nothing.
func (c *channel) closeAbandoned(t *trial) *trial {
	result := t.result.Load()
	if t.closing || result == nil || *result != nil || c.abandoned == (way{}) {
		return nil
	}
	now := c.System.Clock().Now()
	closing := &trial{way: c.abandoned, closing: true, graceEnd: now}
	if took := now.Sub(t.began); took >= checkEvery {
		closing.graceEnd = now.Add(min(took, maxGrace))
	}
	c.abandoned = way{}
	return closing
}

// flush sends the queued messages as far as the connection and the window take them.
func (c *channel) flush(open way) {
	c.flushing = true // from here on, the queue may call advance
	resumes := c.queue.Open(func(w waiting, _ bool) (*actor.Latch, error) {
		if c.window.Load() >= windowMax {
			return nil, forward.ErrHold
		}
		return c.tell(open, w.Envelope)
	})
	if !resumes {
		c.flushing = false
		c.after(0)
	}
}

// expire drops the messages that have waited too long, or all messages if the node has ended.
func (c *channel) expire() {
	oldest := c.System.Clock().Now().Add(-c.DeliverBy)
	expired := func(w waiting) bool { return c.closed.Load() || !w.since.After(oldest) && !c.movedAt.After(oldest) }
	if first, waits := c.queue.First(); !waits || !expired(first) {
		return
	}
	for _, w := range c.queue.Remove(expired) {
		cause := fmt.Errorf("no route to %s in zone %q works", c.target.Node.Addr, c.target.Zone)
		letter := &actor.DeadLetterError{Reason: actor.DropUnreachable, Cause: cause}
		asker.Refuse(c.System, c.direct, w.Msg, w.From, letter.Reason, letter)
	}
}
