package relay

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/ref"
)

const (
	// timeSlice is the time after which a batch begins no further record.
	timeSlice = 250 * time.Millisecond
	// forwardedFor is how long an actor of another node can answer a record that was forwarded to it.
	forwardedFor = time.Minute
	// stepsAtOnce is how many steps share an allocation. Steps aren't reused, because a late answer would count
	// for another record.
	stepsAtOnce = 32
)

// Entity is where the records of an inlet go.
type Entity struct {
	Type, ID string
	// Runs reports whether an actor is an incarnation of the entity, or a descendant of an incarnation.
	Runs func(actor.PID) bool
	// Send sends a message to the entity. It must not block.
	Send func(msg any, from actor.PID) error
	// Blameless reports whether an error of the entity says nothing about the record. It runs on the entity's node, because
	// errors such as those of the network lose their types on the way to the feed.
	Blameless func(error) bool
}

// Positionless marks a behaviour of package persistence whose journal must have only the behaviour's events.
type Positionless interface{ StoresNoFeedPositions() }

// Inlet passes batches to one entity. It is safe for concurrent use.
type Inlet struct {
	sys    *actor.System
	entity Entity
	blamed atomic.Bool // see Step.Blame

	mu      sync.Mutex // guards the cursors, and their runs and steps; never held during a send
	cursors []*cursor
	known   actor.PID // the last actor for which Entity.Runs was true
}

// cursor is the progress of the entity in one log.
type cursor struct {
	log       string
	opened    time.Time // when the first batch arrived
	confirmed Position
	begun     bool // confirmed is set
	current   *run // nil between batches; an earlier run ends after its present record
}

// run is a batch on its way into the entity.
type run struct {
	inlet      *Inlet
	cursor     *cursor
	from       actor.PID
	items      []Item
	endAttempt func() // see Batch; may be nil
	step       *Step  // of the item that the entity has
	spare      []Step // for the next items
	next       int    // the item that the entity has
	duplicates int
	timer      actor.Timer
	expired    bool
	ended      bool
	refused    bool // the entity has refused the item next
}

// Step is the sender of one record. The first message to it confirms or refuses the record.
type Step struct {
	actor.VirtualRef
	run     *run
	index   int
	promise actor.Promise // zero unless somebody has needed an address
	hold    holdState
}

// NewInlet returns the inlet of an entity.
func NewInlet(sys *actor.System, entity Entity) *Inlet { return &Inlet{sys: sys, entity: entity} }

// Accept begins a batch, and returns its first step, whose message the caller sends to the entity. It
// returns nil if it has answered the batch.
func (in *Inlet) Accept(b Batch, from actor.PID) *Step {
	in.mu.Lock()
	r := &run{inlet: in, cursor: in.cursor(b.Log), from: from, items: b.Items, endAttempt: b.endAttempt}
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

// Steps returns the steps that wait for the entity.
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

// advance skips confirmed items, and returns the next step; nil if there is none. The caller holds the lock.
func (r *run) advance() *Step {
	for c := r.cursor; r.next < len(r.items) && c.begun && !r.items[r.next].At.After(c.confirmed); r.next++ {
		r.duplicates++
	}
	if r.next == len(r.items) {
		return nil
	}
	if len(r.spare) == 0 {
		r.spare = make([]Step, min(len(r.items)-r.next, stepsAtOnce))
	}
	s := &r.spare[0]
	r.step, r.spare = s, r.spare[1:]
	s.run, s.index = r, r.next
	ref.Init(&s.VirtualRef, r.inlet.sys, s)
	return s
}

func (r *run) expire() {
	r.inlet.mu.Lock()
	defer r.inlet.mu.Unlock()
	r.expired = true
}

// end makes the run ignore further answers. The caller holds the lock.
func (r *run) end() {
	r.ended = true
	if r.cursor.current == r {
		r.cursor.current = nil
	}
}

// answer reports the outcome of a run that has ended.
func (r *run) answer(err error, refused bool) {
	if r.timer != nil {
		r.timer.Stop()
	}
	if r.endAttempt != nil {
		r.endAttempt()
	}
	r.from.Tell(Result{Confirmed: r.next, Duplicates: r.duplicates, Err: err, Refused: refused})
}

// StepOf returns the step that a sender is, or nil.
func StepOf(sender actor.PID) *Step { return ref.Of[*Step](sender) }

// OwnStep returns the step of the message that an actor is handling, if the record is for the actor's entity.
// It returns nil for a record that another entity has forwarded. Forwarded records have no order, so their
// positions can't identify duplicates.
func OwnStep(ctx *actor.Context) *Step {
	s := StepOf(asker.Peek(ctx))
	if s == nil {
		return nil
	}
	in, self := s.run.inlet, ctx.Self()
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.known != self && !in.entity.Runs(self) {
		return nil
	}
	in.known = self
	return s
}

// IsConfirmed reports whether the entity has confirmed the record or a later record. A copy that was sent after
// a timeout may still wait in the entity's mailbox or stash then.
func (s *Step) IsConfirmed() bool {
	r := s.run
	r.inlet.mu.Lock()
	defer r.inlet.mu.Unlock()
	return r.cursor.begun && !r.items[s.index].At.After(r.cursor.confirmed)
}

// IsRefused reports whether the entity has refused the record with an error that doesn't look temporary.
func (s *Step) IsRefused() bool {
	r := s.run
	r.inlet.mu.Lock()
	defer r.inlet.mu.Unlock()
	return r.refused && r.next == s.index
}

// IsFor reports whether the feed has sent the record to an entity.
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

// Origin returns the record's log and position.
func (s *Step) Origin() (log string, at Position) { return s.run.cursor.log, s.run.items[s.index].At }

// Send takes the entity's answer.
func (s *Step) Send(e ref.Envelope) (*actor.Latch, error) {
	if f, failed := e.Plain().(actor.Failure); failed {
		s.refuse(cmp.Or(f.Err, errNoCause))
	} else {
		s.Confirm(false)
	}
	return nil, nil
}

// Traits implements ref.Ref. A step is paced, because an entity gets one record at a time.
func (s *Step) Traits() ref.Traits { return ref.Traits{Front: s, Named: s, Paced: true} }

// Explain implements ref.Ref. Nothing waits in a step.
func (*Step) Explain(any) ref.Explanation { return ref.Explanation{} }

var errNoCause = errors.New("the entity has answered with an actor.Failure without an error")

func (s *Step) refuse(err error) { s.finish(err, !s.run.inlet.entity.Blameless(err)) }

// Fail ends the batch with an error that isn't the record's fault. It never sends to the entity, so the
// caller may hold the lock of the entity's route.
func (s *Step) Fail(err error) { s.finish(err, false) }

func (s *Step) finish(err error, refused bool) {
	r := s.run
	r.inlet.mu.Lock()
	if s.isOver() {
		r.inlet.mu.Unlock()
		return
	}
	s.endAndUnlock(err, refused)
}

// endAndUnlock ends the batch at this record. The caller holds the lock.
func (s *Step) endAndUnlock(err error, refused bool) {
	r := s.run
	r.end()
	r.refused = refused
	promise := s.promise
	r.inlet.mu.Unlock()
	release(promise)
	r.answer(err, refused)
}

// isOver reports whether the step has had its answer. The caller holds the lock.
func (s *Step) isOver() bool { return s.run.ended || s.run.next != s.index || s.hold == withheld }

// Confirm says that the record is done, and sends the next one. Only the first answer to a step counts.
func (s *Step) Confirm(duplicate bool) {
	r := s.run
	r.inlet.mu.Lock()
	switch {
	case s.isOver():
		r.inlet.mu.Unlock()
	case s.hold == holding:
		s.hold = withheld
		r.inlet.mu.Unlock()
	default:
		s.confirmAndUnlock(duplicate)
	}
}

// confirmAndUnlock moves the batch past this record. The caller holds the lock.
func (s *Step) confirmAndUnlock(duplicate bool) {
	r := s.run
	if c, at := r.cursor, r.items[s.index].At; s.Durable() == nil && (!c.begun || at.After(c.confirmed)) {
		c.confirmed, c.begun = at, true
	}
	r.next++
	if duplicate {
		r.duplicates++
	}
	var next *Step
	if !r.expired && r.cursor.current == r {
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
	} else if err := r.inlet.entity.Send(next.Message(), next.PID()); err != nil {
		next.Fail(err)
	}
}

// Actor gives the step an address, so that the entity can forward the record to another node.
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

// Path is the path of a step that has had its answer.
func (s *Step) Path() string { return "/feed/record" }

// release ends the promise of a step that has had its answer.
func release(p actor.Promise) {
	if p != (actor.Promise{}) {
		p.Fail(actor.ErrStopped)
	}
}
