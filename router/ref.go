package router

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/local/workpool"
	"github.com/troupe-go/troupe/internal/wire"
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
	runtime    *access.SystemHandle
	routers    *routers
	sys        *actor.System
	self       actor.PID // the ref that users hold
	actor      actor.PID
	random     *rand.Rand
	queue      *queue                        // of a pool whose routees share a queue
	reporter   *reporter                     // of a pool of troupe.Workers
	hosts      *hosts                        // of a group of those pools
	dispatcher *dispatcher                   // of such a group, with the default logic
	source     Source                        // of a group
	poolSource bool                          // the source implements poolSource
	check      func(msg any, from actor.PID) // nil outside tests

	table          atomic.Pointer[table]
	removed        atomic.Pointer[removal] // nil: there was none
	received       atomic.Uint64           // only counted for a pool with a Resizer
	resizing       atomic.Bool             // the router actor has been told to check the size
	congested      atomic.Bool             // no routee had room for the latest message
	sessions       atomic.Int64
	unanswered     atomic.Int64 // sessions whose askers still wait
	drainRequested atomic.Bool
	stopped        atomic.Bool
	dropsLogged    atomic.Bool // see logStopDrops
	routeFailed    atomic.Bool // the current failure of the router actor concerns one message only
	starter        byRouter

	// The state of the router actor that survives its restarts.
	respawn    respawnBackoff
	drainWaits bool // a PoisonPill waits until the ref is open
	draining   bool

	mu        sync.Mutex // guards the fields below, and the order of messages to the router actor
	buffering bool
	buffered  *forward.Queue[ref.Envelope]
}

// refuse drops a message for which a queue has no room.
func (r *routingRef) refuse(e ref.Envelope, reason actor.DropReason) error {
	r.sys.Drop(r.self, withoutKey(e.Plain()), e.From, reason)
	if reason == actor.DropOverBudget {
		return fmt.Errorf("%w: %w", actor.ErrMailboxFull, actor.ErrOverloaded)
	}
	return actor.ErrMailboxFull
}

// table is the data for routing. It is immutable.
type table struct {
	routees    []actor.PID
	members    []routee    // set only in a pool of troupe.Workers
	candidates []actor.PID // the ones to pick from
	picker     Picker      // nil without routees, and for logics that pick none
	dispatch   dispatch
	toAll      BroadcastIf       // nil: none
	nested     bool              // the routees are routers
	spillTo    []actor.PID       // the candidates that may get a message for which the picked routee has no room
	inOrder    bool              // keys and broadcasts go through the shared queue
	failure    *workpool.Failure // nil unless the routees are pools in which no worker can start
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

// Traits implements ref.Ref.
func (r *routingRef) Traits() ref.Traits { return ref.Traits{Front: r, Picker: r} }

// Explain implements ref.Ref.
func (r *routingRef) Explain(any) ref.Explanation {
	return ref.Explanation{Cause: r.delayCause(), Hops: r.possibleHops()}
}

// delayCause returns why messages wait for the routees, or nil.
func (r *routingRef) delayCause() error {
	t := r.table.Load()
	if t != nil && t.failure != nil {
		return t.failureCause()
	}
	if t != nil || r.drainRequested.Load() {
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

// possibleHops returns the routees, so that the error of an ask can name one that is in trouble. An
// unreachable routee is often removed before the ask ends, so those that were removed lately come first.
func (r *routingRef) possibleHops() []actor.PID {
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

// Send routes one message. Messages for the router itself go to the router actor.
func (r *routingRef) Send(e ref.Envelope) (retry *actor.Latch, err error) {
	msg := e.Plain()
	switch msg.(type) {
	case GetRoutees, AddRoutee, RemoveRoutee, AdjustPoolSize, actor.Kill, actor.Identify:
		return nil, r.actor.TellFrom(e.Msg, e.From)
	case actor.PoisonPill:
		return nil, r.requestDrain(e.From)
	}
	if r.check != nil {
		r.check(msg, e.From)
	}
	if t := r.table.Load(); t != nil {
		return r.route(t, e, bySender{})
	}
	return r.buffer(e)
}

// Pick returns the routee to which Send would pass the message first, and false if Send
// would do anything else.
func (r *routingRef) Pick(msg any) (to actor.PID, what any, ok bool) {
	t := r.table.Load()
	if t == nil || t.dispatch != toOne || t.picker == nil || t.failure != nil || r.check != nil {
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

// route sends a message to the routees that the table selects. Its results are those of Send.
func (r *routingRef) route(t *table, e ref.Envelope, c courier) (retry *actor.Latch, err error) {
	msg, carried := wire.Split(e.Msg)
	if t.resizeEvery != 0 {
		r.count(t)
	}
	if t.failure != nil {
		if err := r.refuseHopeless(t, e); err != nil {
			return nil, err
		}
	}
	if t.dispatch == pulled {
		return r.dispatcher.put(e, c)
	}
	if what, ok := t.broadcast(msg); ok {
		if t.inOrder {
			return r.queue.put(item{sent: e, msg: carried.On(what), to: t.routees})
		}
		e.Msg = carried.On(what)
		return nil, r.toAll(t, e, c)
	}
	switch t.dispatch {
	case asking:
		return nil, r.actor.TellFrom(e.Msg, e.From)
	case queued:
		it := item{sent: e, msg: carried.On(withoutKey(msg))}
		if t.inOrder && hasKey(msg) {
			i := t.picker.Pick(msg)
			it.to = t.candidates[i : i+1]
		}
		return r.queue.put(it)
	}
	if t.picker == nil {
		return nil, r.noRoutee(t, msg, e.From)
	}
	i := t.picker.Pick(msg)
	if uint(i) >= uint(len(t.candidates)) {
		return nil, r.noRoutee(t, msg, e.From)
	}
	if _, keyed := msg.(Keyed); keyed && !t.nested {
		e.Msg = carried.On(withoutKey(msg))
	}
	return r.toOne(t, t.candidates[i], e, c)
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

// toAll sends a message to every routee. A broadcast can't be repeated for some of the routees, so a patient sender
// waits here, unless it must not block.
func (r *routingRef) toAll(t *table, e ref.Envelope, c courier) error {
	_, last := e.Plain().(actor.PoisonPill)
	if last && r.poolSource { // other nodes may refuse the pill, and the source would replace the routees
		return r.requestDrain(e.From)
	}
	if len(t.routees) == 0 {
		return r.noRoutee(t, e.Plain(), e.From)
	}
	if last && r.queue != nil {
		r.queue.poison()
		return nil
	}
	e.MayBlock = e.MayBlock && !e.AtOnce
	var first error
	for _, to := range t.routees {
		retry, err := c.pass(to, e)
		if retry != nil {
			err = c.insist(to, e)
		}
		first = cmp.Or(first, err)
	}
	return first
}

// noRoutee drops a message that no routee can take.
func (r *routingRef) noRoutee(t *table, msg any, from actor.PID) error {
	if len(t.routees) == 0 {
		r.logStopDrops("no node with workers is left")
	}
	if cause := r.vacancy(); cause != nil && len(t.routees) == 0 {
		asker.Refuse(r.sys, r.self, withoutKey(msg), from, actor.DropNoRoutee, &actor.DeadLetterError{Reason: actor.DropNoRoutee, Cause: cause})
		return ErrNoRoutee // callers of TryTell may compare it with ==
	}
	r.sys.Drop(r.self, withoutKey(msg), from, actor.DropNoRoutee)
	if _, byKey := t.picker.(*hashed); byKey {
		return ErrNoKey
	}
	return ErrNoRoutee
}

// withRoles returns the phrase that names the roles of a cluster router's nodes, or "" if there are no roles.
func (r *routingRef) withRoles() string {
	s, ok := r.source.(interface{ Roles() []string })
	switch {
	case !ok || len(s.Roles()) == 0:
		return ""
	case len(s.Roles()) == 1:
		return fmt.Sprintf(" with the role %q", s.Roles()[0])
	}
	return fmt.Sprintf(" with the roles %q", s.Roles())
}

// vacancy returns the cause for a router without routees, or nil if the router requires no role.
func (r *routingRef) vacancy() error {
	roles := r.withRoles()
	if roles == "" {
		return nil
	}
	return fmt.Errorf("no member%s is available; start such a node, or correct the role", roles)
}

// emptyError returns [ErrNoRoutee] for a router without routees, with the cause if that is known.
func (r *routingRef) emptyError() error {
	if cause := r.vacancy(); cause != nil {
		return fmt.Errorf("%w: %w", ErrNoRoutee, cause)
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
