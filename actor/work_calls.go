package actor

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/ops/logging"
)

// A warm state may record which calls are open, and its next owner would wait for them in vain. So
// an actor with such a state lists its calls. If it must stop for a move while some are open, it
// handles no more messages, and ends the calls first:
//
//  1. Each open call is cut off, and its callback runs, normally with ErrMoved.
//  2. A call that such a callback starts is refused: it isn't begun, and its callback receives
//     ErrMoved too. This lets a limited number of retries come to an end.
//  3. If one chain of callbacks and refused calls becomes longer than maxChain, the actor evidently
//     starts a call after every error. It then stops without the remaining callbacks.
//
// The runtime can't tell a retry from a call for the next item of a job, and a job may skip each item
// whose call has failed. The chains are therefore followed one at a time. Such a job then sees only
// maxChain-1 errors beyond those of its open calls, however many calls it keeps open.

const (
	// maxChain limits how many callbacks run in one chain, including that of the call that was open.
	maxChain = 10
	// maxCancelWait is how long cancelled work may take to return. Its callback then runs anyway.
	maxCancelWait = 250 * time.Millisecond
)

// pendingCall is an ask or a piece of work whose callback hasn't run. Its methods may be called from
// any goroutine, and do nothing once the call has a result.
type pendingCall interface {
	// cut asks the call to end soon. Work is cancelled, but may still return a result of its own.
	cut()
	// endMoved ends the call at once with ErrMoved.
	endMoved()
}

// listedCall is a call of an actor with a warm state.
type listedCall struct {
	pendingCall
	k *continuation // the call's callback; k.listed is cleared when it runs
	// position is the call's place in its chain. It is 1 for a call that was begun, and more for a
	// refused one.
	position int
}

func (l listedCall) isOpen() bool { return l.k.listed }

// openCalls holds the calls of an actor with a warm state.
type openCalls struct {
	// begun lists the calls that were begun, oldest first. Those that have ended are removed only
	// from time to time.
	begun []listedCall
	// due is the number of callbacks that are certain to run: those of the open calls in begun, and
	// that of the refused call that is being ended.
	due int
	// work is the context of the listed work. It differs from that of the work that stems from
	// PreStart, which must not see an error because of a move.
	work   workContext
	ending *endingCalls // nil until the actor begins to end its calls
}

// endingCalls is the state of an actor that ends its calls in order to move.
type endingCalls struct {
	position int          // the place in its chain of the call that was ended last
	started  []listedCall // the calls that have been refused since then, oldest first
	refused  []listedCall // a stack of the earlier refused calls, with the next one to end on top
	timer    Timer        // ends the work that ignores its cancellation
}

// MarkWarm implements lifecycle.Hosted.
func (t hostedTurn) MarkWarm() { t.c.status.Or(warm) }

func (c *cell) isWarm() bool { return c.status.Load()&warm != 0 }

// listsCall reports whether the actor must list the call whose callback is k. An Await counts even
// if it stems from PreStart, because the actor's state is incomplete without its result.
func (c *cell) listsCall(k *continuation) bool {
	return c.isWarm() && (k.kind != backgroundWork || k.await)
}

// openCalls returns the actor's calls, or nil if it has never listed one.
func (c *cell) openCalls() *openCalls {
	if c.x == nil || c.x.rare == nil {
		return nil
	}
	return c.x.rare.calls
}

func (c *cell) ensureOpenCalls() *openCalls {
	rare := c.rareExtras()
	if rare.calls == nil {
		rare.calls = &openCalls{}
	}
	return rare.calls
}

func (c *cell) isEndingCalls() bool {
	o := c.openCalls()
	return o != nil && o.ending != nil
}

// admitCall lists a new call with the callback k, if the actor has to. It returns false if the call
// is refused, and must not be begun.
func (c *cell) admitCall(k *continuation, call pendingCall) bool {
	if !c.listsCall(k) {
		return true
	}
	o := c.ensureOpenCalls()
	k.listed = true
	if e := o.ending; e != nil {
		e.started = append(e.started, listedCall{call, k, e.position + 1})
		return false
	}
	if len(o.begun) >= 2*o.due { // so that the list grows only with the number of open calls
		o.begun = slices.DeleteFunc(o.begun, func(l listedCall) bool { return !l.isOpen() })
	}
	o.begun = append(o.begun, listedCall{call, k, 1})
	o.due++
	return true
}

// unlistCall is called when k, the callback of a listed call, is about to run.
func (c *cell) unlistCall(k *continuation) {
	o := c.openCalls()
	k.listed = false
	o.due--
	if o.due == 0 {
		o.begun = nil // an idle actor must not keep the results in memory
	}
	if o.ending == nil {
		return
	}
	c.continues = requestWork // or the calls that this callback starts might be begun
	if o.due == 0 {
		c.signal(signal{kind: signalStop}) // leads to endCalls after the callback
	}
}

// endCalls is called whenever an actor with a warm state is about to stop. It takes the next step
// in ending the actor's calls, and returns true if the stop must wait for callbacks. After the last
// of them, the actor receives another stop signal.
func (c *cell) endCalls() (waits bool) {
	o := c.openCalls()
	switch {
	case !o.dropsCallbacks():
		return false
	case c.x.cause != nil || !c.passesState():
		c.x.rare.cancelsWork = true // a move may still begin before the actor has stopped
		return false
	case !c.active(): // no callback can run, for example just after a pause of the process
	case o.ending == nil:
		c.x.awaits++ // holds back the messages for good
		o.cutAll(c.sys.clock)
		return true
	case o.due > 0 || o.endNextRefused():
		return true
	}
	// The rate is limited, because all entities of a type usually have the same problem.
	if due, unlogged := c.sys.logLimiter.Take(logging.Source{Kind: logging.Ends, Name: "calls"}, c.sys.clock.Now()); due {
		c.sys.Log().Warn().Str("actor", c.path()).Func(unlogged).
			Msg("the actor's warm state moves without the callbacks of its last calls; a callback that receives actor.ErrMoved must start no further call")
	}
	return false
}

// cutAll begins to end the open calls.
func (o *openCalls) cutAll(clock Clock) {
	open := slices.DeleteFunc(slices.Clone(o.begun), func(l listedCall) bool { return !l.isOpen() })
	o.ending = &endingCalls{position: 1, timer: clock.AfterFunc(maxCancelWait, func() {
		for _, call := range open {
			call.endMoved()
		}
	})}
	for _, call := range open {
		call.cut()
	}
	o.work.end(ErrMoved)
}

// endNextRefused ends the next refused call of the current chain, or else of the next chain. It
// returns false if no call is left, or if the chain has become too long.
func (o *openCalls) endNextRefused() bool {
	e := o.ending
	slices.Reverse(e.started)
	e.refused, e.started = append(e.refused, e.started...), nil
	last := len(e.refused) - 1
	if last < 0 || e.refused[last].position > maxChain {
		return false
	}
	next := e.refused[last]
	e.refused, e.position = e.refused[:last], next.position
	o.due++
	next.endMoved()
	return true
}

// dropsCallbacks reports whether stopping now would drop a callback on which the warm state may
// depend. The work of read-only requests alone doesn't count, because it changes no state. o may be
// nil.
func (o *openCalls) dropsCallbacks() bool {
	switch {
	case o == nil:
		return false
	case o.ending != nil:
		return o.due+len(o.ending.started)+len(o.ending.refused) > 0
	}
	return slices.ContainsFunc(o.begun, func(l listedCall) bool { return l.isOpen() && l.k.kind != readWork })
}

// discard cancels the listed work when the actor's incarnation ends. o may be nil.
func (o *openCalls) discard() {
	if o == nil {
		return
	}
	o.work.cancel()
	if e := o.ending; e != nil {
		e.timer.Stop()
		for _, call := range slices.Concat(e.refused, e.started) {
			call.k.abandon() // nothing else would, because the call was never begun
		}
	}
}

// errorForCallback returns the error that a callback receives if its call has ended with err.
//
// An actor that moves may pass ErrMoved on to its asker. If that asker has a warm state too, it would
// conclude that it is moving itself, and leave its job to a successor that never comes.
func (c *cell) errorForCallback(err error) error {
	if err == nil {
		return nil
	}
	return c.hideForeignMove(err)
}

func (c *cell) hideForeignMove(err error) error {
	if c.isWarm() && !c.isEndingCalls() && errors.Is(err, ErrMoved) {
		return &foreignMoveError{err}
	}
	return err
}

// foreignMoveError matches everything that the error err matches, except for ErrMoved.
type foreignMoveError struct{ err error }

func (e *foreignMoveError) Error() string {
	return "an actor that was asked has moved: " + e.err.Error()
}
func (e *foreignMoveError) Is(target error) bool {
	return target != ErrMoved && errors.Is(e.err, target)
}
func (e *foreignMoveError) As(target any) bool { return errors.As(e.err, target) }
