package relay

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

const (
	// timeSlice is how long a batch may run. After that, it ends as soon as the current record is
	// confirmed.
	timeSlice = 250 * time.Millisecond
	// forwardedFor is how long an actor of another node can answer a record that was forwarded to it.
	forwardedFor = time.Minute
	// stepsAtOnce is how many Step values are allocated together. Steps are never reused, because a
	// late reply would then confirm the wrong record.
	stepsAtOnce = 32
)

// Entity describes the entity to which an [Inlet] delivers records.
type Entity struct {
	Type, ID string
	// Runs reports whether an actor is an incarnation of the entity, or a descendant of an incarnation.
	Runs func(actor.PID) bool
	// Send sends a message to the entity. It must not block.
	Send func(msg any, from actor.PID) error
	// Blameless reports whether an error from the entity is unrelated to the record's content, as
	// an outage is. It is evaluated on the entity's node, because errors such as network errors
	// lose their types when they are sent to the feed.
	Blameless func(error) bool
}

// Positionless is implemented by persistent behaviours for which no feed positions may be stored,
// because their history must contain only their own events.
type Positionless interface{ StoresNoFeedPositions() }

// Inlet unpacks batches of feed records or durable messages, and passes the records to one entity,
// one at a time. It is safe for concurrent use.
type Inlet struct {
	sys    *actor.System
	entity Entity
	// blamed is set if a failure of the entity at this point should count as caused by a durable
	// message that it has received; see [Inlet.TakeBlame].
	blamed atomic.Bool

	// mu guards the entity's progress in each feed partition or outbox, and the state of the
	// batches and records in progress. It is never held while a message is sent.
	mu      sync.Mutex
	cursors []*cursor
	// known caches the actor that was last verified to be the receiving entity or one of its
	// descendants, to avoid repeated calls of Entity.Runs.
	known actor.PID
}

// cursor tracks an entity's progress through the records from one feed partition or courier.
type cursor struct {
	log       string
	opened    time.Time // time at which the first batch from this source arrived
	confirmed Position
	// begun is set once the entity has confirmed a record from this feed partition. Until then, the
	// position in cursor.confirmed is meaningless.
	begun bool
	// current is the batch in progress, or nil. If a newer batch replaces it, the older one ends
	// after its current record.
	current *run
}

// includes reports whether the entity has confirmed the record at the given position, or a later one.
func (c *cursor) includes(at Position) bool { return c.begun && !at.After(c.confirmed) }

// confirm moves the cursor forward to at.
func (c *cursor) confirm(at Position) {
	if !c.includes(at) {
		c.confirmed, c.begun = at, true
	}
}

// run is the state of one batch while its records are passed to the entity.
type run struct {
	inlet      *Inlet
	cursor     *cursor
	alias      *cursor // the cursor for Batch.Alias, or nil
	from       actor.PID
	items      []Item
	endAttempt func() // endAttempt tells the crash-loop guard that the batch has finished. It may be nil.
	step       *Step  // step is the ref that receives the entity's reply to the record that it is handling.
	spare      *Step  // list of preallocated reply refs for the batch's next records
	// early holds the steps after step that [Step.SendNext] has already sent, in order.
	early      []*Step
	next       int // index of the item that the entity is handling
	duplicates int
	timer      actor.Timer
	expired    bool
	ended      bool
	refused    bool // the entity has refused the batch's current record
}

// Step is the virtual ref that an entity sees as the sender of one record. The first reply to it
// decides the outcome: an actor.Failure fails the record, and any other message confirms it.
type Step struct {
	pid   actor.PID
	run   *run
	index int
	// promise receives replies from other nodes. It is zero until [Step.Actor] creates it.
	promise  actor.Promise
	hold     holdState
	detached bool // whether [OwnStep] ignores this step; set by [Step.Detach]
	// follows identifies the append with the previous message, if [Step.SendNext] has sent this step.
	follows any
	// nextSpare links the steps in run.spare.
	nextSpare *Step
}

// PID returns the ref.
func (s *Step) PID() actor.PID { return s.pid }

// NewInlet returns the inlet of an entity.
func NewInlet(sys *actor.System, entity Entity) *Inlet { return &Inlet{sys: sys, entity: entity} }

// Accept starts to deliver the batch b, whose [Result] will be sent to from. It returns the reply
// ref ([Step]) of the first record that isn't a known duplicate, and the caller must send that
// record to the entity. If all records are duplicates, Accept sends the result itself and returns
// nil.
func (in *Inlet) Accept(b Batch, from actor.PID) *Step {
	in.mu.Lock()
	r := &run{inlet: in, cursor: in.cursor(b.Log), from: from, items: b.Items, endAttempt: b.endAttempt}
	if b.Alias != "" {
		r.alias = in.cursor(b.Alias)
	}
	step := r.advance()
	if step != nil {
		r.cursor.current = r
		if r.next < len(r.items)-1 {
			r.timer = in.sys.Clock().AfterFunc(timeSlice, r.expire)
		}
	}
	in.mu.Unlock()
	if step == nil {
		r.answer(nil, false)
	}
	return step
}

func (in *Inlet) cursor(log string) *cursor {
	i := slices.IndexFunc(in.cursors, func(c *cursor) bool { return c.log == log })
	if i < 0 {
		i, in.cursors = len(in.cursors), append(in.cursors, &cursor{log: log, opened: in.sys.Clock().Now()})
	}
	return in.cursors[i]
}

// Steps returns the reply ref ([Step]) of each record that is waiting for the entity's reply.
func (in *Inlet) Steps() (steps []*Step) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, c := range in.cursors {
		if r := c.current; r != nil {
			steps = append(steps, r.step)
		}
	}
	return steps
}

// isConfirmed reports whether the entity has confirmed the item with the given index, under either
// name of its log. The caller must hold Inlet.mu.
func (r *run) isConfirmed(index int) bool {
	at := r.items[index].At
	return r.cursor.includes(at) || r.alias != nil && r.alias.includes(at)
}

// advance skips the batch's records that the entity has already confirmed, and returns a reply ref
// for the next record, or nil if none is left. The caller must hold Inlet.mu.
func (r *run) advance() *Step {
	for ; r.next < len(r.items) && r.isConfirmed(r.next); r.next++ {
		r.duplicates++
	}
	if r.next == len(r.items) {
		return nil
	}
	r.step = r.newStep(r.next)
	return r.step
}

// newStep returns a reply ref for the item with the given index. The caller must hold Inlet.mu.
func (r *run) newStep(index int) *Step {
	if r.spare == nil {
		access.Direct.AllocRefs(min(len(r.items)-index, stepsAtOnce), func(s *Step, pid actor.PID) {
			s.pid, s.nextSpare, r.spare = pid, r.spare, s
		})
	}
	s := r.spare
	r.spare = s.nextSpare
	s.run, s.index = r, index
	ref.Init(r.inlet.sys, s.pid, s)
	return s
}

func (r *run) expire() {
	r.inlet.mu.Lock()
	defer r.inlet.mu.Unlock()
	r.expired = true
}

// end marks the batch as finished, so that further replies from the entity are ignored. The caller
// must hold Inlet.mu.
func (r *run) end() {
	r.ended = true
	if r.cursor.current == r {
		r.cursor.current = nil
	}
}

// answer sends the [Result] of the finished batch to its sender.
func (r *run) answer(err error, refused bool) {
	if r.timer != nil {
		r.timer.Stop()
	}
	if r.endAttempt != nil {
		r.endAttempt()
	}
	r.from.Tell(Result{Confirmed: r.next, Duplicates: r.duplicates, Err: err, Refused: refused})
}

// StepOf returns the [Step] behind sender, or nil if sender is another kind of ref.
func StepOf(sender actor.PID) *Step { return ref.Of[*Step](sender) }

// OwnStep returns the reply ref ([Step]) of the feed record or durable message that an actor is
// handling, if that record is addressed to the actor's entity. It returns nil for a record that
// another entity has forwarded. Forwarded records have no order, so their positions can't identify
// duplicates.
func OwnStep(ctx *actor.Context) *Step {
	s := StepOf(ref.PeekSender(ctx))
	if s == nil {
		return nil
	}
	in, self := s.run.inlet, ctx.Self()
	in.mu.Lock()
	defer in.mu.Unlock()
	if s.detached || in.known != self && !in.entity.Runs(self) {
		return nil
	}
	in.known = self
	return s
}

// IsConfirmed reports whether the entity has already confirmed this record or a later one. That can
// happen if the record was resent after a timeout, and the second copy has waited in the entity's
// mailbox or stash.
func (s *Step) IsConfirmed() bool {
	r := s.run
	r.inlet.mu.Lock()
	defer r.inlet.mu.Unlock()
	return r.isConfirmed(s.index)
}

// IsRefused reports whether the entity has refused the record with an error that doesn't look
// temporary.
func (s *Step) IsRefused() bool {
	r := s.run
	r.inlet.mu.Lock()
	defer r.inlet.mu.Unlock()
	return r.refused && r.next == s.index
}

// IsFor reports whether the record is addressed to the entity with the given type and id.
func (s *Step) IsFor(entityType, id string) bool {
	e := &s.run.inlet.entity
	return e.Type == entityType && e.ID == id
}

// Message returns the record's message, with its trace.
func (s *Step) Message() any {
	item := &s.run.items[s.index]
	if item.Durable != nil {
		return item.Durable.Carried.On(item.Msg)
	}
	return actor.WithTrace(item.Msg, item.Trace)
}

// Origin returns the name of the record's source, such as a feed partition, and the record's
// position in that source.
func (s *Step) Origin() (log string, at Position) { return s.run.cursor.log, s.run.items[s.index].At }

// Alias returns the second name of the record's source, or "" if it has none; see [Batch].Alias.
func (s *Step) Alias() string {
	if s.run.alias == nil {
		return ""
	}
	return s.run.alias.log
}

// Send receives the entity's reply to the record. An actor.Failure ends the batch, and any other
// message confirms the record.
func (s *Step) Send(e ref.Envelope) (*actor.Latch, error) {
	if f, failed := e.Plain().(actor.Failure); failed {
		s.refuse(cmp.Or(f.Err, errNoCause))
	} else {
		s.Confirm(false)
	}
	return nil, nil
}

// Traits implements ref.Ref. It sets Paced, because the inlet already limits the entity to one
// record at a time.
func (s *Step) Traits() ref.Traits { return ref.Traits{Front: s, Named: s, Paced: true} }

// Explain implements ref.Ref. The result is empty, because a step never delays messages.
func (*Step) Explain(any) ref.Explanation { return ref.Explanation{} }

var errNoCause = errors.New("the entity has answered with an actor.Failure without an error")

func (s *Step) refuse(err error) { s.finish(err, !s.run.inlet.entity.Blameless(err)) }

// Fail ends the batch with an error that isn't the record's fault. It never sends to the entity, so
// the caller may hold the lock under which sharding routes the entity's messages.
func (s *Step) Fail(err error) { s.finish(err, false) }

func (s *Step) finish(err error, refused bool) {
	r := s.run
	r.inlet.mu.Lock()
	if s.isOver() {
		r.withdraw(s)
		r.inlet.mu.Unlock()
		return
	}
	s.endAndUnlock(err, refused)
}

// endAndUnlock ends the batch at this record, and reports err to the batch's sender. It unlocks
// Inlet.mu, which the caller must hold.
func (s *Step) endAndUnlock(err error, refused bool) {
	r := s.run
	r.end()
	r.refused = refused
	promise := s.promise
	r.inlet.mu.Unlock()
	release(promise)
	r.answer(err, refused)
}

// isOver reports whether the entity has already replied to the record that s belongs to, or the
// record's batch has ended. The caller must hold Inlet.mu.
func (s *Step) isOver() bool { return s.run.ended || s.run.next != s.index || s.hold == withheld }

// Confirm marks the record as handled, and sends the entity the next one. duplicate specifies that
// the entity had already handled the record earlier. Only the first reply to a step counts.
func (s *Step) Confirm(duplicate bool) {
	r := s.run
	r.inlet.mu.Lock()
	switch {
	case s.isOver():
		r.withdraw(s)
		r.inlet.mu.Unlock()
	case s.hold == holding:
		s.hold = withheld
		r.inlet.mu.Unlock()
	default:
		s.confirmAndUnlock(duplicate)
	}
}

// confirmAndUnlock records the confirmation, and then sends the next record or the batch's result.
// It unlocks Inlet.mu, which the caller must hold.
func (s *Step) confirmAndUnlock(duplicate bool) {
	r := s.run
	if item := &r.items[s.index]; item.Durable == nil {
		r.cursor.confirm(item.At)
		if r.alias != nil {
			r.alias.confirm(item.At)
		}
	}
	r.next++
	if duplicate {
		r.duplicates++
	}
	var next *Step
	isSent := len(r.early) > 0
	switch {
	case isSent:
		next, r.step, r.early = r.early[0], r.early[0], r.early[1:]
	case !r.expired && r.cursor.current == r:
		next = r.advance()
	}
	if next == nil {
		r.end()
	}
	promise := s.promise
	r.inlet.mu.Unlock()
	release(promise)
	if next == nil {
		r.answer(nil, false)
	} else if !isSent {
		next.deliver()
	}
}

// deliver sends the record of s to the entity. The caller must not hold Inlet.mu.
func (s *Step) deliver() {
	if err := s.run.inlet.entity.Send(s.Message(), s.PID()); err != nil {
		s.Fail(err)
	}
}

// Actor returns a ref through which other nodes can confirm or refuse the record that s belongs to,
// so that the entity can forward the record to another node. It creates that ref on demand, unless
// the record has been answered or its batch has ended.
func (s *Step) Actor() actor.PID {
	in := s.run.inlet
	in.mu.Lock()
	defer in.mu.Unlock()
	if s.promise == (actor.Promise{}) && !s.isOver() {
		s.promise = in.sys.Promise(forwardedFor, func(_ any, err error) {
			if err != nil {
				s.refuse(err)
			} else {
				s.Confirm(false)
			}
		})
	}
	if s.promise == (actor.Promise{}) {
		return actor.PID{}
	}
	return s.promise.PID()
}

// Path returns the placeholder path that the reply ref s has once its record has been answered.
func (s *Step) Path() string { return "/feed/record" }

// release frees p, the promise through which other nodes could reply to a record, once that record
// has been answered. p may be zero.
func release(p actor.Promise) {
	if p != (actor.Promise{}) {
		p.Fail(actor.ErrStopped)
	}
}
