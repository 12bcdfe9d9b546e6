package actor

import (
	"reflect"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/actors/mistake"
)

// mistakes logs warnings about programming mistakes that the runtime detects in actors, such as a
// request that is never answered.
type mistakes struct {
	mistake.Reporter
	// timing is set while a timer waits for the deadline of an unanswered ask from another node. At
	// most one such timer runs at a time.
	timing atomic.Bool
}

func (s *System) reportMistakes() {
	s.mistakes.Warn = func(kind mistake.Kind, typ reflect.Type, text string) {
		line := s.Log().Warn().Str("mistake", string(kind))
		if typ != nil {
			line = line.Stringer("type", typ)
		}
		line.Msg(text)
	}
}

// actorHooks describes an actor's optional methods, such as PreStart, so that the runtime can warn
// about one that is misspelt or has the wrong signature.
func actorHooks() []mistake.Hook {
	either := func(a reflect.Method, found bool) func(reflect.Method, bool) (reflect.Method, bool) {
		return func(b reflect.Method, misspelt bool) (reflect.Method, bool) {
			if found {
				return a, true
			}
			return b, misspelt
		}
	}
	return []mistake.Hook{
		mistake.HookOf[PreStarter]("PreStart", func(t reflect.Type) (reflect.Method, bool) {
			return either(t.MethodByName("PreStart"))(t.MethodByName("Prestart"))
		}),
		mistake.HookOf[PostStopper]("PostStop", func(t reflect.Type) (reflect.Method, bool) {
			return either(t.MethodByName("PostStop"))(t.MethodByName("Poststop"))
		}),
		mistake.HookOf[PreRestarter]("PreRestart", func(t reflect.Type) (reflect.Method, bool) {
			return either(t.MethodByName("PreRestart"))(t.MethodByName("Prerestart"))
		}),
		mistake.HookOf[Signaler]("Signal", func(t reflect.Type) (reflect.Method, bool) {
			m, ok := t.MethodByName("Signal")
			return m, ok && m.Type.NumIn() > 1 // ignore the Signal method of an embedded sync.Cond
		}),
	}
}

// reportKeptContext warns, once per actor type, that the Context of an earlier message was used. It
// may be called from any goroutine.
func (c *cell) reportKeptContext() {
	typ := c.sys.types.typeOf(c.status.typeNumber())
	if !c.sys.mistakes.Seen(mistake.KeptContext, typ) {
		what, where := misuse()
		c.sys.mistakes.Report(mistake.KeptContext, typ, "%s of %s was called at %s with the Context of an earlier message: "+
			"take actor.ReplyLater during the request's turn, or let actor.Go bring the result back to the actor", what, c.path(), where)
	}
}

// checkTimer warns if the current message, which isn't of the actor's protocol, is the tick of a timer.
func (c *cell) checkTimer(protocol reflect.Type) {
	if c.x == nil {
		return
	}
	if _, tick := c.x.origin.(*timer); tick {
		typ := reflect.TypeOf(c.msg)
		c.sys.mistakes.Report(mistake.ForeignTimer, typ, "a timer of %s sends a %v, but Receive takes only a %v, so the tick is unhandled: "+
			"add the type to the protocol, or handle it in a method Signal(*actor.Context, any)", c.path(), typ, protocol)
	}
}

// programsRequest returns the type of the current message if both that type and the actor belong to
// the program, and otherwise nil. Troupe's own components keep senders in their buffers, so it is no
// mistake if they return without an answer.
func (c *cell) programsRequest() reflect.Type {
	request := reflect.TypeOf(c.msg)
	if request == nil || mistake.IsOwnType(request) {
		return nil
	}
	handler := innermost(c.actor)
	if _, isFunc := handler.(Func); handler == nil || !isFunc && mistake.IsOwnType(reflect.TypeOf(handler)) {
		return nil
	}
	return request
}

// noteLeftOpen is called when the program's code has returned without a call that answers the
// current ask. It returns the result of [cell.programsRequest].
func (c *cell) noteLeftOpen() reflect.Type {
	request := c.programsRequest()
	if request != nil && !isAnswered(c.from) { // the code may have answered through Context.Sender
		c.leaveOpen()
	}
	return request
}

// noteUnanswered records that the handler of an ask has returned without answering or passing on
// the request.
func (c *cell) noteUnanswered(a *askScope, env envelope) {
	request := c.noteLeftOpen()
	if request == nil || c.sys.mistakes.Seen(mistake.NoAnswer, request) {
		return
	}
	a.update(func(s *scopeState) { s.unanswered = request })
	remote, ok := env.from.t.(*remoteTarget)
	if sys := c.sys; ok && sys.mistakes.timing.CompareAndSwap(false, true) { // the ask times out on the other node
		sys.clock.AfterFunc(a.deadline.Sub(sys.clock.Now()), func() {
			sys.mistakes.timing.Store(false)
			if !isAnswered(&remote.process) {
				sys.reportUnanswered(a)
			}
		})
	}
}

// reportUnanswered is called when an ask has timed out. It logs a warning if the handler returned
// without answering, unless the user's actors have been shut down.
func (s *System) reportUnanswered(a *askScope) {
	if state := a.state.Load(); state != nil && state.unanswered != nil && !s.user.mailbox.isClosed() {
		s.mistakes.ReportNoAnswer(state.unanswered, "call actor.Reply on every path of the handler, or take actor.ReplyLater to answer later")
	}
}
