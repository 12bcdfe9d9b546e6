package singleton

import (
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/internal/wire"
)

// envelope is a user's message on its way to the instance.
type envelope struct {
	msg      any
	from     actor.PID
	admitted bool             // it has waited in the proxy's buffer
	ticket   *askstate.Ticket // of an ask in that buffer; may be nil
}

// Parts implements forward.Message.
func (e envelope) Parts() (any, actor.PID) { return e.msg, e.from }

// incarnation is the user's actor, with what it passes on.
type incarnation struct {
	actor.Actor
	state warm.State
	// passes reports whether the next instance gets a message that this one hasn't handled. It is
	// nil for an [owner.Disposable].
	passes func(msg any) bool
}

// life is one start of the instance under an epoch, as the manager and the instance's actor share it.
type life struct {
	name string
	sys  *actor.System
	pid  actor.PID // owned by the manager's turn

	// mu orders the manager's sends against the end of the actor, so no message meets a closed mailbox.
	mu               sync.Mutex
	started, stopped bool // PreStart has succeeded; PostStop has begun

	disposable atomic.Bool
	moves      atomic.Bool // the manager stops the instance, which then starts elsewhere

	// The instance's turn owns these until the manager has got its Terminated.
	inherited []byte // the encoded state of the predecessor, until it is used
	state     warm.State
	unhandled []envelope
}

// instanceStarted tells the manager that the instance takes messages.
type instanceStarted struct{}

// set sets started or stopped.
func (l *life) set(flag *bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*flag = true
}

// offer sends a message to the instance, unless it hasn't started yet or has stopped. l may be nil.
func (l *life) offer(e envelope) bool { return l != nil && l.send(e, false) }

// offerEarly is offer for an instance that may still be in PreStart.
func (l *life) offerEarly(e envelope) bool { return l.send(e, true) }

func (l *life) send(e envelope, early bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	open := (l.started || early) && !l.stopped
	if open && e.admitted {
		_ = l.pid.Offer(overload.Admitted{Msg: e.msg}, e.from) // if dropped, it is already counted
	} else if open {
		_ = l.pid.TellFrom(e.msg, e.from) // if dropped, it is already counted
	}
	return open
}

// wrap returns the actor around the user's. It runs on the instance's turn.
func (l *life) wrap(a incarnation) actor.Actor {
	inherited := l.inherited
	l.inherited, l.state = nil, a.state
	l.disposable.Store(a.passes == nil)
	if err := warm.Decode(l.sys, a.state, inherited); err != nil {
		l.sys.Log().Warn().Str("singleton", l.name).Err(err).Msg("the state of the former instance can't be used; the instance starts cold")
	}
	return &instance{incarnation: a, life: l}
}

// instance is the actor around the user's receiver.
type instance struct {
	lifecycle.BaseHost[actor.PID]
	incarnation
	life *life
}

var _ lifecycle.Host[actor.PID] = (*instance)(nil)

// Wrapped makes actor.Inspect show the inner actor.
func (i *instance) Wrapped() actor.Actor { return i.Actor }

// PreStart runs the user's PreStart, and then lets messages in. Until then they wait in the proxy,
// so a failed start loses none.
func (i *instance) PreStart(ctx *actor.Context) error {
	if s, ok := i.Actor.(actor.PreStarter); ok {
		if err := s.PreStart(ctx); err != nil {
			return err
		}
	}
	i.life.set(&i.life.started)
	ctx.Parent().Tell(instanceStarted{})
	return nil
}

func (i *instance) PreRestart(ctx *actor.Context, cause error) {
	if s, ok := i.Actor.(actor.PreRestarter); ok {
		s.PreRestart(ctx, cause)
	}
}

// PostStop keeps further messages out, and runs the user's PostStop.
func (i *instance) PostStop(ctx *actor.Context) {
	i.life.set(&i.life.stopped)
	state := i.life.state
	i.life.state = warm.State{} // a PostStop that panics passes no state on
	if s, ok := i.Actor.(actor.PostStopper); ok {
		s.PostStop(ctx)
	}
	i.life.state = state
}

// TakeUnhandled keeps the messages that the instance hasn't handled for the next instance.
func (i *instance) TakeUnhandled(end lifecycle.End[actor.PID]) {
	for n, m := range end.Messages {
		if msg, _ := wire.Untrace(m.Msg); i.passes != nil && i.passes(msg) {
			i.life.unhandled = append(i.life.unhandled, envelope{msg: m.Msg, from: m.From})
			end.Messages[n].Taken = true
		}
	}
}

// Moves implements lifecycle.Host.
func (i *instance) Moves() bool { return i.life.moves.Load() }
