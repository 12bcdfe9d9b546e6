package router

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// Balancing lets all routees of a pool share one queue. A message goes to the next free
// routee, so it never waits behind a slow one while another is idle. [Broadcast] bypasses
// the queue. Balancing works only with pools, and not with a [Resizer].
type Balancing struct {
	// QueueMax is how many messages may wait. Default 0: no limit. A message that finds the
	// queue full becomes a dead letter with the reason MailboxFull.
	QueueMax int
}

func (b Balancing) check(pool bool) error {
	if !pool {
		return fmt.Errorf("Balancing is for pools: a group can't see when its routees are free; use SmallestMailbox")
	}
	if b.QueueMax < 0 {
		return fmt.Errorf("Balancing.QueueMax is %d: must not be negative", b.QueueMax)
	}
	return nil
}

func (Balancing) newPicker([]actor.PID, Picker, *rand.Rand) Picker { return nil }

// sweepEvery is how often a queue with waiting messages looks for workers that are free but
// haven't reported it. That happens if their last message never reached their handler,
// because their mailbox was full or the runtime handled the message.
const sweepEvery = 10 * time.Millisecond

// envelope is a work item.
type envelope struct {
	msg   any
	from  actor.PID
	trace actor.Trace
}

func (e envelope) send(to actor.PID) error {
	return to.TellFrom(actor.WithTrace(e.msg, e.trace), e.from)
}

// buffered is a work item in the queue.
type buffered struct {
	envelope
	charge *overload.Charge
}

// queue has the work items of a balancing pool. Workers pull from the queue, so it has no target to forward to.
type queue struct {
	account *overload.Account
	max     int
	clock   actor.Clock

	mu       sync.Mutex
	running  bool // false while the router has no workers, and after its end
	poisoned bool // workers stop when the queue is empty
	waiting  []buffered
	free     []*worker // the last to become free is at the end
	busy     []*worker
	sweeping bool // a sweep is scheduled
}

// worker is one incarnation of a routee in a balancing pool.
type worker struct {
	pid  actor.PID
	slot *workerSlot
	// item is the last message it was given.
	item envelope
	// given counts the items. swept is its value at the last sweep that found the worker
	// idle.
	given, swept uint64
}

// put gives an item to a free worker, or queues it. Its results are those of routingRef.Send.
func (q *queue) put(e envelope, r *routingRef) (retry *actor.Latch, err error) {
	refused := func() ref.Envelope { return ref.Envelope{Msg: actor.WithTrace(e.msg, e.trace), From: e.from} }
	q.mu.Lock()
	if !q.running {
		q.mu.Unlock()
		return r.buffer(refused())
	}
	if n := len(q.free); n > 0 {
		w := q.free[n-1]
		q.free = q.free[:n-1]
		q.assign(w, e)
		q.mu.Unlock()
		return nil, e.send(w.pid)
	}
	if q.max > 0 && len(q.waiting) >= q.max {
		q.mu.Unlock()
		return nil, r.refuse(refused(), actor.DropMailboxFull)
	}
	if !q.enqueue(e) {
		q.mu.Unlock()
		return nil, r.refuse(refused(), actor.DropOverBudget)
	}
	sweeping := q.sweeping
	q.sweeping = true
	q.mu.Unlock()
	if !sweeping {
		q.clock.AfterFunc(sweepEvery, q.sweep)
	}
	return nil, nil
}

// enqueue appends an item, if the system has room for its bytes. The caller holds the lock.
func (q *queue) enqueue(e envelope) (fits bool) {
	var behind *overload.Charge
	if n := len(q.waiting); n > 0 {
		behind = q.waiting[n-1].charge
	}
	charge, fits := q.account.Charge(behind, e.msg, false)
	if fits {
		q.waiting = append(q.waiting, buffered{e, charge})
	}
	return fits
}

func (q *queue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) == 0
}

func (q *queue) assign(w *worker, e envelope) {
	w.item = e
	w.given++
	q.busy = append(q.busy, w)
}

func (q *queue) join(w *worker) { q.next(w) }

// done records that w has finished its item, and gives it the next one.
func (q *queue) done(w *worker, given uint64) {
	q.mu.Lock()
	i := slices.Index(q.busy, w)
	if i < 0 || w.given != given {
		q.mu.Unlock()
		return // it has left, or a sweep was faster
	}
	q.busy = slices.Delete(q.busy, i, i+1)
	q.mu.Unlock()
	q.next(w)
}

func (q *queue) next(w *worker) {
	q.mu.Lock()
	w.item = envelope{}
	if w.slot.retired { // it has started or restarted after its removal
		q.mu.Unlock()
		return
	}
	if len(q.waiting) == 0 && q.poisoned {
		q.mu.Unlock()
		drainRoutee(w.pid)
		return
	}
	if len(q.waiting) == 0 {
		q.free = append(q.free, w)
		q.mu.Unlock()
		return
	}
	e := q.waiting[0].envelope
	q.waiting[0].charge.Release()
	q.waiting[0] = buffered{}
	if q.waiting = q.waiting[1:]; len(q.waiting) == 0 {
		q.waiting = nil // free the array
	}
	q.assign(w, e)
	q.mu.Unlock()
	_ = e.send(w.pid) // if this fails, the message becomes a dead letter
}

func (q *queue) leave(gone func(*worker) bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.free = slices.DeleteFunc(q.free, gone)
	q.busy = slices.DeleteFunc(q.busy, gone)
}

// retire gives a routee no more items, in this incarnation and in later ones.
func (q *queue) retire(slot *workerSlot) {
	q.mu.Lock()
	slot.retired = true
	q.mu.Unlock()
	q.leave(func(w *worker) bool { return w.slot == slot })
}

func (q *queue) start() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running, q.poisoned = true, false
}

// poison stops each worker once no messages are waiting.
func (q *queue) poison() {
	q.mu.Lock()
	q.poisoned = true
	free := q.free
	q.free = nil
	q.mu.Unlock()
	for _, w := range free {
		drainRoutee(w.pid)
	}
}

// stop makes the queue refuse messages, and returns the waiting ones.
func (q *queue) stop() []buffered {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := q.waiting
	q.running, q.waiting = false, nil
	return waiting
}

// sweep finds workers that are free but haven't reported it: they were idle with the same
// item in two sweeps. It repeats while messages wait.
func (q *queue) sweep() {
	q.mu.Lock()
	var idle []*worker
	for _, w := range q.busy {
		if waiting, busy, known := w.pid.Pending(); !known || busy || waiting > 0 {
			continue
		}
		if w.swept == w.given {
			idle = append(idle, w)
		}
		w.swept = w.given
	}
	q.mu.Unlock()
	for _, w := range idle {
		q.done(w, w.swept)
	}
	q.mu.Lock()
	q.sweeping = len(q.waiting) > 0
	again := q.sweeping
	q.mu.Unlock()
	if again {
		q.clock.AfterFunc(sweepEvery, q.sweep)
	}
}

// workerSlot is a routee's place in a balancing pool. It survives restarts.
type workerSlot struct {
	queue   *queue
	worker  *worker // the current incarnation
	retired bool    // removed from the pool; guarded by the queue's lock
}

// intercept sees every message of a worker, to tell the queue when an item is done.
func (p *workerSlot) intercept(ctx *actor.Context, msg any, next func(any)) {
	w, returned := p.worker, false
	given, isItem := p.queue.isItem(w, envelope{msg: msg, from: ctx.Sender()})
	defer func() {
		switch {
		case !isItem:
		case returned:
			p.queue.done(w, given)
		default:
			// The handler panicked. If the supervisor resumes the worker, the function
			// below runs; if it restarts the worker, the new incarnation joins as a new
			// worker.
			actor.Go(ctx, func(context.Context) (struct{}, error) { return struct{}{}, nil },
				func(struct{}, error) { p.queue.done(w, given) })
		}
	}()
	next(msg)
	returned = true
}

// balancedActor wraps the user's actor: it joins the queue when the actor starts and leaves when
// it ends. The user's hooks run as usual.
type balancedActor struct {
	workerSlot *workerSlot
	worker     *worker
	hooks      any // the user's actor, or receiver
	receive    func(*actor.Context)
}

// Receive lets the user's actor handle the message.
func (m *balancedActor) Receive(ctx *actor.Context) { m.receive(ctx) }

// isItem reports whether a message is the item that the queue has given to the worker. It
// can't tell an equal message from the same sender apart; then the worker gets its next
// item a little early.
func (q *queue) isItem(w *worker, e envelope) (given uint64, is bool) {
	q.mu.Lock()
	item, given := w.item, w.given
	q.mu.Unlock()
	if item.from != e.from {
		return given, false
	}
	a, b := reflect.TypeOf(item.msg), reflect.TypeOf(e.msg)
	if a != b {
		return given, false
	}
	return given, a == nil || !reflect.ValueOf(item.msg).Comparable() || item.msg == e.msg
}

// PreStart runs the user's hook and joins the queue.
func (m *balancedActor) PreStart(ctx *actor.Context) error {
	if h, ok := m.hooks.(actor.PreStarter); ok {
		if err := h.PreStart(ctx); err != nil {
			return err
		}
	}
	m.worker = &worker{pid: ctx.Self(), slot: m.workerSlot}
	m.workerSlot.worker = m.worker
	m.workerSlot.queue.join(m.worker)
	return nil
}

// PreRestart leaves the queue and runs the user's hook.
func (m *balancedActor) PreRestart(ctx *actor.Context, cause error) {
	m.leave()
	switch h := m.hooks.(type) {
	case actor.PreRestarter:
		h.PreRestart(ctx, cause)
	case actor.PostStopper:
		h.PostStop(ctx)
	}
}

func (m *balancedActor) PostStop(ctx *actor.Context) {
	m.leave()
	if h, ok := m.hooks.(actor.PostStopper); ok {
		h.PostStop(ctx)
	}
}

func (m *balancedActor) leave() {
	m.workerSlot.queue.leave(func(w *worker) bool { return w == m.worker })
}
