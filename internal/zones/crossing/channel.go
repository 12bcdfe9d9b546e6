package crossing

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

const (
	// checkEvery is the polling interval of a channel that waits for a route, and of a leaving node
	// that waits for the last messages.
	checkEvery = 200 * time.Millisecond
	// retryAfter is how long a channel waits before it probes again, once all its routes have
	// failed.
	retryAfter = time.Second
	// maxGrace limits how long a channel waits for confirmation that the messages on an abandoned
	// route have arrived after all. It is long enough for one round of the heartbeats between
	// zones.
	maxGrace = 2 * time.Second
	// blockThreshold is the number of messages queued for a route at which senders that may block
	// start to wait. queueMax is the hard limit of the queue, for all senders.
	blockThreshold = 1000
	queueMax       = 100_000
	// windowMax is how many bytes a channel sends through a relay before it waits for their arrival
	// at the entrance.
	windowMax = 1 << 20
)

// origin holds the configuration and the counters that all of a node's channels to other zones
// share.
type origin struct {
	Config
	forward.Gauges                   // totals over all of this node's send and relay queues
	sizes          *overload.Account // measures message sizes, even without a memory limit
	epochs         atomic.Uint64
	closed         atomic.Bool
}

// progress returns a counter that keeps changing as long as the queued messages for other zones
// make progress. Callers use it to detect a stall.
func (o *origin) progress() uint64 {
	if o.Paced.Load() > 0 {
		return o.Moved.Load() + forward.DeparturesOf(o.System).Load()
	}
	return o.Moved.Load()
}

// channel sends messages to one actor in another zone, in order, and switches routes when links
// break. It holds no lock while it sends, because dropping a message may run the asker's code.
type channel struct {
	*origin
	target Target
	self   actor.PID
	direct actor.PID // plain ref to the target, without relay or epoch check
	// testedAt is the time by which any broken network links to the target's zone will have been
	// detected. Until then, the choice of a route allows for undetected ones.
	testedAt time.Time
	sending  atomic.Int64
	// window counts the bytes sent through a relaying node since the channel last checked that its
	// messages arrive. At windowMax, further messages wait for the next check.
	window atomic.Int64
	// holds is the number of previous entrances that must finish forwarding this node's earlier
	// messages before the channel may send; see [Follow].
	holds atomic.Int64
	queue *forward.Queue[waiting]

	mu   sync.Mutex
	open epochRoute // the route currently in use; zero if there is none
	// busy is set while [channel.advance], which finds a route and sends the queued messages, is
	// scheduled or running. New messages are then queued instead of being sent directly.
	busy bool

	// trial is the pending request that tests a route to the other zone, or confirms that earlier
	// messages have arrived. It is nil if there is none. Only the method [channel.advance] uses
	// this field and those below, so they need no lock.
	trial *trial
	// abandoned is a route that was dropped without confirmation that its last message arrived. It
	// is zero if there is none.
	abandoned epochRoute
	failures  int
	// flushing is set while the queue is being sent and may be waiting for capacity on the
	// connection. That wait has its own timeout, so it counts as progress.
	flushing bool
	// movedAt is when the channel's earlier messages last made progress towards the other zone.
	// Queued messages don't expire until DeliverBy after that time.
	movedAt time.Time

	heldProgress forward.Progress
}

// epochRoute is a route to another zone, together with the ref that sends along it. The ref's path
// includes the route epoch, a number that grows with each change of route, so that the entrance can
// reject late messages from earlier routes.
type epochRoute struct {
	route
	ref actor.PID
}

// waiting is a queued message that waits for a route to another zone.
type waiting struct {
	ref.Envelope
	since time.Time
}

// trial tracks one probe, a request that tests a new route or confirms that the messages on a used
// route have arrived.
type trial struct {
	epochRoute
	// closing is set if the probe confirms the arrival of earlier messages, rather than testing a
	// new route.
	closing bool
	// graceEnd is the time until which the channel waits for confirmation that its earlier messages
	// have arrived, even if their route appears broken.
	graceEnd time.Time
	result   atomic.Pointer[error]
	wake     atomic.Pointer[actor.Latch]

	began  time.Time
	answer actor.Promise
	// ahead opens when the messages sent before the probe have reached the route's first hop. It is
	// nil if the probe wasn't sent.
	ahead      *actor.Latch
	departures forward.Progress
}

func newChannel(o *origin, t Target, testedAt time.Time) *channel {
	c := &channel{origin: o, target: t, direct: refAt(o.System, t.Node, t.Path), testedAt: testedAt}
	c.self = ref.New(o.System, "/zone-channel/"+nodeText(t.Node)+t.Path, c)
	c.queue = forward.New(forward.Config[waiting]{
		System: o.System, Max: queueMax, BlockThreshold: blockThreshold, Gauges: &o.Gauges, Resume: c.advance,
		Stall: forward.NewStall(o.System.Clock(), forward.StallAfter, o.progress),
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
	// Count the send before unlocking, so that advance can't send a closing probe ahead of this
	// message.
	c.sending.Add(1)
	c.mu.Unlock()
	defer c.sending.Add(-1)
	return c.tell(open, e)
}

// tell sends e along the route w. If the route uses a relay, the message's size counts towards the
// flow-control window.
func (c *channel) tell(w epochRoute, e ref.Envelope) (retry *actor.Latch, err error) {
	var size int64
	if w.first != c.target.Node {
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

// routes appends the currently usable routes to the channel's target to routes, best first.
func (c *channel) routes(routes []route) []route {
	return routesTo(routes, c.target, zoneNamed(c.State(), c.target.Zone), c.System.Clock().Now().Before(c.testedAt))
}

// suits reports whether r is still one of the routes that the channel should use. The caller must
// hold c.mu.
func (c *channel) suits(r route) bool {
	var scratch [1]route
	return slices.Contains(c.routes(scratch[:0]), r)
}

// enqueue queues e until a route to the other zone is usable, and starts the background work that
// finds a route and sends the queue. After [Links.Close], it drops e instead.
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

// advance runs one step of the channel's state machine, which finds a usable route and then sends
// the queued messages. Each call either schedules exactly one further call or clears c.busy, so
// that only one sequence of calls exists at a time.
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
	case c.sending.Load() > 0: // the closing probe must not overtake sends that are in progress
		c.after(time.Millisecond)
	case open != epochRoute{}:
		if !suits {
			c.setOpen(epochRoute{})
		}
		c.window.Store(0)
		c.try(&trial{epochRoute: open, closing: true}, probe{})
	default:
		routes := c.routes(nil)
		c.try(&trial{epochRoute: c.newEpoch(routes[c.failures%len(routes)])}, c.probeFor(next.Plain()))
	}
}

// noteProgress postpones the timeouts of the queued messages and of the current probe while earlier
// messages are still crossing a slow link. It fails the probe after DeliverBy without progress.
func (c *channel) noteProgress() {
	now, t := c.System.Clock().Now(), c.trial
	if c.flushing {
		c.flushing, c.movedAt = false, now
		c.Moved.Add(1)
	}
	zone := zoneNamed(c.State(), c.target.Zone)
	if c.holds.Load() > 0 && !zone.Unreachable { // the wait that Follow imposes has its own time limit
		c.movedAt = now
		// Report no progress while a member of the zone is unreachable, so that blocked senders
		// don't have to wait until it is downed.
		if c.heldProgress.Changed(forward.DeparturesOf(c.System).Load()) && len(zone.View().Unreachable()) == 0 {
			c.Moved.Add(1)
		}
	}
	if t == nil || t.ahead == nil || t.result.Load() != nil {
		return
	}
	if t.departures.Changed(forward.DeparturesOf(c.System).Load()) && !t.ahead.IsOpen() && t.works(zone) && !zone.Unreachable {
		c.movedAt = now
		c.Moved.Add(1)
	}
	if now.Sub(t.began) >= c.DeliverBy && now.Sub(c.movedAt) >= c.DeliverBy {
		t.answer.Fail(actor.ErrTimeout)
	}
}

func (c *channel) setOpen(w epochRoute) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = w
}

// newEpoch returns the route r with a ref that sends along it. The ref's path contains a new,
// higher sequence number (the route epoch), by which the entrance can reject late messages from
// earlier routes.
func (c *channel) newEpoch(r route) epochRoute {
	isDirect := r.first == c.target.Node
	path := gateName{origin: c.Self, epoch: c.epochs.Add(1), retrace: r.retrace && isDirect, target: c.target.Path}.path()
	if !isDirect {
		path = relayPath(c.target.Node, path)
	}
	return epochRoute{r, refAt(c.System, r.first, path)}
}

func (c *channel) probeFor(msg any) probe {
	t, err := c.System.Registry().Of(msg)
	if err != nil {
		return probe{} // the message is dropped when it is sent
	}
	return probe{Type: t.Name()}
}

// try sends p, a request that checks whether messages arrive in the other zone, along the route of
// t. It doesn't block; a later call of [channel.advance] handles the answer.
func (c *channel) try(t *trial, p probe) {
	c.trial = t
	if !c.awaits(t) {
		c.after(0)
		return
	}
	answer := c.System.Promise(max(c.DeliverBy, transit.Max), func(_ any, err error) {
		t.result.Store(&err)
		forward.OpenLatches(t.wake.Load())
	})
	t.began, t.answer, t.ahead = c.System.Clock().Now(), answer, access.Direct.Receipt(t.ref)
	if retry, _ := access.Direct.TellOrRetry(t.ref, p, answer.PID(), true); retry != nil { // a drop fails the promise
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

// await schedules the next step of the channel's state machine ([channel.advance]) for when the
// probe t is answered, or after checkEvery at the latest. It doesn't block.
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

// conclude applies the outcome of the probe t, and opens t's route if the probe was a successful
// test. It reports whether every route has now been tried and has failed.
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
	if t.closing && result == nil && t.graceEnd.IsZero() && c.abandoned == (epochRoute{}) {
		c.abandoned = t.epochRoute
	}
	if t.closing || result == nil {
		return false
	}
	if *result != nil {
		c.failures++
		return c.failures%len(c.routes(nil)) == 0
	}
	c.setOpen(t.epochRoute)
	c.failures = 0
	return false
}

// closeAbandoned returns a last probe to send along c.abandoned, a route to another zone that the
// channel stopped using without knowing whether its last message arrived. It returns nil if there
// is no such route, or if the probe t hasn't just found a working route.
//
// The abandoned route may only have seemed broken because the entrance node was paused. When that
// node resumes, it still reads the messages on the route, so the channel should wait for them. The
// duration of t distinguishes the two cases:
//
//   - If t was slow, the entrance may have been paused. The last probe is given as long as t took,
//     up to maxGrace.
//   - If t was quick, the route is probably broken, and the channel doesn't wait.
func (c *channel) closeAbandoned(t *trial) *trial {
	result := t.result.Load()
	if t.closing || result == nil || *result != nil || c.abandoned == (epochRoute{}) {
		return nil
	}
	now := c.System.Clock().Now()
	closing := &trial{epochRoute: c.abandoned, closing: true, graceEnd: now}
	if took := now.Sub(t.began); took >= checkEvery {
		closing.graceEnd = now.Add(min(took, maxGrace))
	}
	c.abandoned = epochRoute{}
	return closing
}

// flush sends queued messages along the route open, until the queue is empty or the connection or
// the flow-control window is full.
func (c *channel) flush(open epochRoute) {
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

// expire drops the queued messages that have waited for DeliverBy without progress. After
// [Links.Close], it drops all queued messages.
func (c *channel) expire() {
	oldest := c.System.Clock().Now().Add(-c.DeliverBy)
	expired := func(w waiting) bool { return c.closed.Load() || !w.since.After(oldest) && !c.movedAt.After(oldest) }
	if first, waits := c.queue.First(); !waits || !expired(first) {
		return
	}
	for _, w := range c.queue.Remove(expired) {
		cause := fmt.Errorf("no route to %s in zone %q works", c.target.Node.Addr, c.target.Zone)
		letter := &actor.DeadLetterError{Reason: actor.DropUnreachable, Cause: cause}
		ref.Refuse(c.System, c.direct, w.Msg, w.From, letter.Reason, letter)
	}
}
