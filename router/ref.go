package router

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
)

// routingRef is the senders' side of a router. It routes on their goroutines, using a table that
// the router actor publishes. A message takes one of three paths:
//
//	closed      there is no table: the router actor routes the message from its mailbox
//	buffering   the router actor is still working through its mailbox: the message waits here
//	open        the message is routed by the table
//
// This keeps the order of messages from one sender to one routee when routing begins. If
// the router stops, the messages in its mailbox become dead letters like those of any actor.
// Buffering ends when the router actor opens the ref, or ends.
type routingRef struct {
	account    *overload.Account
	sys        *actor.System
	self       actor.PID // the ref that users hold
	actor      actor.PID
	random     *rand.Rand
	queue      *queue                        // of a balancing pool
	source     Source                        // of a group
	poolSource bool                          // the source implements poolSource
	check      func(msg any, from actor.PID) // nil outside tests

	table          atomic.Pointer[table]
	removed        atomic.Pointer[removal] // nil: there was none
	received       atomic.Uint64           // only counted for a pool with a Resizer
	resizing       atomic.Bool             // the router actor has been told to check the size
	sessions       atomic.Int64
	unanswered     atomic.Int64 // sessions whose askers still wait
	drainRequested atomic.Bool
	stopped        atomic.Bool
	routeFailed    atomic.Bool // the current failure of the router actor concerns one message only

	// The state of the router actor that survives its restarts.
	respawn    respawnBackoff
	drainWaits bool // a PoisonPill waits until the ref is open
	draining   bool

	mu        sync.Mutex // guards the fields below, and the order of messages to the router actor
	buffering bool
	buffered  []buffered
}

type envelope struct {
	msg   any
	from  actor.PID
	trace actor.Trace
}

type buffered struct {
	envelope
	charge *overload.Charge
}

// enqueue appends a message to a queue, if the system has room for its bytes.
func (r *routingRef) enqueue(queue *[]buffered, e envelope) (fits bool) {
	b := buffered{envelope: e}
	if n := len(*queue); n > 0 {
		b.charge = (*queue)[n-1].charge
	}
	if b.charge, fits = r.account.Charge(b.charge, e.msg, false); fits {
		*queue = append(*queue, b)
	}
	return fits
}

// refuse drops a message for which a queue has no room.
func (r *routingRef) refuse(e envelope, reason actor.DropReason) error {
	r.sys.Drop(r.self, withoutKey(e.msg), e.from, reason)
	if reason == actor.DropOverBudget {
		return fmt.Errorf("%w: %w", actor.ErrMailboxFull, actor.ErrOverloaded)
	}
	return actor.ErrMailboxFull
}

func (e envelope) send(to actor.PID) error { return send(to, e.msg, e.from, e.trace) }

func send(to actor.PID, msg any, from actor.PID, trace actor.Trace) error {
	if trace != "" {
		msg = actor.WithTrace(msg, trace)
	}
	return to.TellFrom(msg, from)
}

// bufferMax limits how many messages are buffered while a router starts to route.
const bufferMax = 10_000

// table is the data for routing. It is immutable.
type table struct {
	routees    []actor.PID
	candidates []actor.PID // the ones to pick from
	picker     Picker      // nil without routees, and for logics that pick none
	dispatch   dispatch
	toAll      BroadcastIf // nil: none
	nested     bool        // the routees are routers
	// resizeEvery is the number of messages after which the router actor checks the size. 0 means
	// never; a negative value means never, but messages are counted.
	resizeEvery int
}

// awaitSpawn waits until spawn has set the refs, because the router actor may run before spawn returns.
func (r *routingRef) awaitSpawn() {
	r.mu.Lock()
	defer r.mu.Unlock()
}

// Actor returns the router actor. It receives watches and stops of the router, and messages from
// other nodes.
func (r *routingRef) Actor() actor.PID { return r.actor }

// DelayCause returns why messages wait for the routees, for the error of an ask that times out.
func (r *routingRef) DelayCause() error {
	if r.table.Load() != nil || r.drainRequested.Load() {
		return nil
	}
	if s, ok := r.source.(interface{ DelayCause() error }); ok {
		return s.DelayCause()
	}
	if s, ok := r.source.(interface{ delayCause() error }); ok {
		if cause := s.delayCause(); cause != nil {
			return cause
		}
	}
	if r.source != nil {
		return errors.New("the router's source hasn't published routees yet")
	}
	return errors.New("the router is restarting")
}

// PossibleHops returns the routees, so that the error of an ask can name one that is in trouble. An
// unreachable routee is often removed before the ask ends, so those that were removed lately come first.
func (r *routingRef) PossibleHops(any) []actor.PID {
	var routees []actor.PID
	if t := r.table.Load(); t != nil {
		routees = t.routees
	}
	if gone := r.removed.Load(); gone != nil && r.sys.Clock().Now().Sub(gone.at) < removedMatterFor {
		return slices.Concat(gone.routees, routees)
	}
	return routees
}

// removal is the latest change that took routees on other nodes out of a router.
type removal struct {
	routees []actor.PID
	at      time.Time
}

// removedMatterFor is how long an ask that times out may have gone to a routee that was removed.
const removedMatterFor = 30 * time.Second

// DeliverAtOnce is DeliverTraced that waits for no routee. A message for one routee has been picked before.
func (r *routingRef) DeliverAtOnce(msg any, from actor.PID, trace actor.Trace) error {
	if t := r.table.Load(); t != nil && !isForRouter(msg) {
		if what, ok := t.broadcast(msg); ok {
			if r.check != nil {
				r.check(what, from)
			}
			if t.resizeEvery != 0 {
				r.count(t)
			}
			return r.toAll(t, envelope{what, from, trace}, offer)
		}
	}
	return r.DeliverTraced(msg, from, trace)
}

func isForRouter(msg any) bool {
	switch msg.(type) {
	case GetRoutees, AddRoutee, RemoveRoutee, AdjustPoolSize, actor.PoisonPill, actor.Kill, actor.Identify:
		return true
	}
	return false
}

// broadcast returns what every routee gets for msg; false if msg isn't for all of them.
func (t *table) broadcast(msg any) (what any, ok bool) {
	if m, ok := msg.(Broadcast); ok && t.nested {
		return msg, true
	} else if ok {
		return m.Message, true
	}
	if t.dispatch == toAll || t.toAll != nil && t.toAll.matches(withoutKey(msg)) {
		return t.forRoutee(msg), true
	}
	return nil, false
}

// Deliver routes one message. Messages for the router itself go to the router actor.
func (r *routingRef) Deliver(msg any, from actor.PID) error { return r.DeliverTraced(msg, from, "") }

func (r *routingRef) DeliverTraced(msg any, from actor.PID, trace actor.Trace) error {
	switch msg.(type) {
	case GetRoutees, AddRoutee, RemoveRoutee, AdjustPoolSize, actor.Kill, actor.Identify:
		return send(r.actor, msg, from, trace)
	case actor.PoisonPill:
		return r.requestDrain(from)
	}
	if r.check != nil {
		r.check(msg, from)
	}
	if t := r.table.Load(); t != nil {
		return r.route(t, envelope{msg, from, trace}, tellFrom)
	}
	return r.buffer(envelope{msg, from, trace}, tellFrom)
}

// Pick returns the routee to which Deliver would send the message, and false if Deliver
// would do anything else.
func (r *routingRef) Pick(msg any) (to actor.PID, what any, ok bool) {
	t := r.table.Load()
	if t == nil || t.dispatch != toOne || t.picker == nil || r.check != nil {
		return to, nil, false
	}
	switch msg.(type) {
	case GetRoutees, AddRoutee, RemoveRoutee, AdjustPoolSize, actor.PoisonPill, actor.Kill, actor.Identify, Broadcast:
		return to, nil, false
	}
	if t.toAll != nil && t.toAll.matches(withoutKey(msg)) {
		return to, nil, false
	}
	i := t.picker.Pick(msg)
	if uint(i) >= uint(len(t.candidates)) {
		return to, nil, false
	}
	if t.resizeEvery != 0 {
		r.count(t)
	}
	return t.candidates[i], t.forRoutee(msg), true
}

// route sends a message to the routees that the table selects, by way of tell.
func (r *routingRef) route(t *table, e envelope, tell teller) error {
	msg, from, trace := e.msg, e.from, e.trace
	if t.resizeEvery != 0 {
		r.count(t)
	}
	if what, ok := t.broadcast(msg); ok {
		return r.toAll(t, envelope{what, from, trace}, tell)
	}
	switch t.dispatch {
	case asking:
		return send(r.actor, msg, from, trace)
	case queued:
		return r.queue.put(envelope{withoutKey(msg), from, trace}, r)
	}
	if t.picker != nil {
		if i := t.picker.Pick(msg); uint(i) < uint(len(t.candidates)) {
			return tell(t.candidates[i], actor.WithTrace(t.forRoutee(msg), trace), from)
		}
	}
	return r.noRoutee(t, msg, from)
}

// forRoutee returns what a routee gets for a message.
func (t *table) forRoutee(msg any) any {
	if t.nested {
		return msg
	}
	return withoutKey(msg)
}

// withoutKey returns the message inside a Keyed, and other messages unchanged.
func withoutKey(msg any) any {
	if k, ok := msg.(Keyed); ok {
		return k.Message
	}
	return msg
}

// toAll sends a message to every routee by way of tell.
func (r *routingRef) toAll(t *table, e envelope, tell teller) error {
	msg, from, trace := e.msg, e.from, e.trace
	_, last := msg.(actor.PoisonPill)
	if last && r.poolSource { // other nodes may refuse the pill, and the source would replace the routees
		return r.requestDrain(from)
	}
	if len(t.routees) == 0 {
		return r.noRoutee(t, msg, from)
	}
	if last && r.queue != nil {
		r.queue.poison()
		return nil
	}
	if trace != "" {
		msg = actor.WithTrace(msg, trace) // only once for all routees
	}
	var first error
	for _, to := range t.routees {
		if err := tell(to, msg, from); err != nil && first == nil {
			first = err
		}
	}
	return first
}

// noRoutee drops a message that no routee can take.
func (r *routingRef) noRoutee(t *table, msg any, from actor.PID) error {
	r.sys.Drop(r.self, withoutKey(msg), from, actor.DropNoRoutee)
	if _, byKey := t.picker.(*hashed); byKey {
		return ErrNoKey
	}
	return ErrNoRoutee
}

// count counts a message. Every resizeEvery messages it makes the router actor check the size of
// the pool, unless a check is already due.
func (r *routingRef) count(t *table) {
	n := r.received.Add(1)
	if t.resizeEvery > 0 && n%uint64(t.resizeEvery) == 0 && r.resizing.CompareAndSwap(false, true) {
		r.actor.Tell(resizeDue{})
	}
}

// buffer handles a message while there is no table.
func (r *routingRef) buffer(e envelope, tell teller) error {
	if _, event := e.msg.(actor.DeadLetter); event {
		// Dropping a message below publishes a DeadLetter event. If this router subscribes
		// to them, the event arrives here again and must not need the lock.
		return e.send(r.actor)
	}
	r.mu.Lock()
	if t := r.table.Load(); t != nil {
		r.mu.Unlock()
		return r.route(t, e, tell)
	}
	defer r.mu.Unlock()
	switch {
	case !r.buffering:
		return e.send(r.actor)
	case len(r.buffered) >= bufferMax:
		return r.refuse(e, actor.DropBufferFull)
	case !r.enqueue(&r.buffered, e):
		return r.refuse(e, actor.DropOverBudget)
	}
	return nil
}

// startBuffering makes messages wait in the routing ref instead of the router actor's mailbox.
func (r *routingRef) startBuffering() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.buffering = true
}

// open routes the buffered messages by t, and publishes t for all later ones. If it doesn't return,
// the remaining messages stay buffered.
func (r *routingRef) open(t *table) {
	const passes = 8 // after that, senders must wait for the rest
	for range passes {
		if !r.routeBuffered(t) {
			break
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.routeEach(t, &r.buffered)
	r.buffered, r.buffering = nil, false
	r.table.Store(t)
}

// routeBuffered routes the messages that are buffered now, and reports whether there were any.
func (r *routingRef) routeBuffered(t *table) bool {
	r.mu.Lock()
	rest := r.buffered
	r.buffered = nil
	r.mu.Unlock()
	if len(rest) == 0 {
		return false
	}
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.buffered = append(rest, r.buffered...)
	}()
	r.routeEach(t, &rest)
	return true
}

// routeEach removes each message from the list before it routes the message.
func (r *routingRef) routeEach(t *table, list *[]buffered) {
	for len(*list) > 0 {
		e := (*list)[0]
		*list = (*list)[1:]
		e.charge.Release()
		r.routeOnTurn(t, e.envelope, tellWaiting)
	}
}

// close sends all messages through the router actor again, beginning with the buffered ones.
func (r *routingRef) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.Store(nil)
	waiting := r.buffered
	r.buffered, r.buffering = nil, false
	if r.queue != nil {
		waiting = append(r.queue.stop(), waiting...)
	}
	for _, e := range waiting {
		e.charge.Release()
		_ = e.send(r.actor) // if this fails, the message becomes a dead letter
	}
}
