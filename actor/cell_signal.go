package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/permit"
)

type signalKind uint8

const (
	signalStop       signalKind = iota // stop, after the children
	signalWatch                        // from wants to know when the cell stops
	signalUnwatch                      // from no longer wants to know
	signalTerminated                   // the watched actor from has stopped
	signalFailed                       // the child from failed with err
	signalChildGone                    // the child from has stopped: the last one, or a guardian
	signalRestart                      // replace the actor because of err
	signalResume                       // continue after a failure
	signalContinue                     // run the continuation in then
	signalInspect                      // answer the inspection in then
	signalVisit                        // run the visit of a host in then
	signalSuspend                      // an ancestor has failed
	signalRelease                      // the failed ancestor was resumed
	signalCount                        // note how many messages the turn has handled, which any signal does
)

// signal is a message from the runtime to a cell. Signals are handled before user
// messages.
type signal struct {
	kind signalKind
	// round is the number of a group's restart: the one to carry out, or the last one before a failure.
	round uint32
	from  *process
	// as is the ref that the watcher used for the watched actor. Terminated has to
	// contain the same one.
	as   *process
	err  error
	then *continuation
}

// continuation is a function that runs on a later turn, unless the incarnation that
// ordered it has ended by then.
type continuation struct {
	incarnation uint32
	await       bool // messages wait until it has run
	detached    bool // ignore the asker's deadline
	background  bool // a Drain doesn't wait for it
	forRead     bool // a read-only request has begun it during a move
	fn          func()
	msg         any
	from        *process
	ctx         *Context // of the turn that has ordered it; may be nil
	span        *activeSpan
	permit      *permit.Permit // of its ask, while the continuation holds the permit
	queued      waitingSignal  // the memory of its one signal
}

// abandon ends the span and the ask of a continuation that never runs.
func (k *continuation) abandon() {
	k.releasePermit()
	k.span.end(ErrStopped)
	k.abandonAsk()
}

// signals is the queue of a cell's signals, for many senders and one consumer. It is a
// stack with the newest signal on top. The consumer takes all of it at once.
type signals struct{ top atomic.Pointer[waitingSignal] }

// waitingSignal is a signal in the queue. next is the next older signal in the stack, and
// the next newer one after the consumer has taken them.
type waitingSignal struct {
	signal
	next *waitingSignal
}

var (
	// signalsShut is on top when the cell accepts no more signals.
	signalsShut = &waitingSignal{}
	// plainStop represents a stop that is the first signal in its queue. Cells share it,
	// because many actors never get another signal. It must not be modified.
	plainStop = &waitingSignal{signal: signal{kind: signalStop}}
)

// push adds s and reports whether the cell will handle it.
func (q *signals) push(s signal) bool {
	var w *waitingSignal
	for {
		top := q.top.Load()
		switch {
		case top == signalsShut:
			return false
		case top == nil && s.kind == signalStop && s.from == nil:
			w = plainStop
		case w == nil && s.kind == signalContinue:
			w = &s.then.queued
			*w = waitingSignal{signal: s, next: top}
		case w == nil || w == plainStop:
			w = &waitingSignal{signal: s, next: top}
		default:
			w.next = top
		}
		if q.top.CompareAndSwap(top, w) {
			return true
		}
	}
}

func (q *signals) waiting() bool { top := q.top.Load(); return top != nil && top != signalsShut }

// take returns all waiting signals, oldest first. Only the consumer calls it.
func (q *signals) take() *waitingSignal {
	if !q.waiting() {
		return nil
	}
	return inOrderOfSending(q.top.Swap(nil))
}

func inOrderOfSending(newest *waitingSignal) (oldest *waitingSignal) {
	for w := newest; w != nil && w != signalsShut; {
		older := w.next
		if w == plainStop {
			if oldest == nil {
				return w
			}
			w = &waitingSignal{signal: w.signal}
		}
		w.next, oldest = oldest, w
		w = older
	}
	return oldest
}

// close refuses further signals and returns the waiting ones, oldest first. Only the
// consumer calls it.
func (q *signals) close() *waitingSignal { return inOrderOfSending(q.top.Swap(signalsShut)) }
