package router

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
)

// Defaults of the fields Within and Every of [ScatterGather] and [TailChopping].
const (
	withinDefault = 5 * time.Second
	everyDefault  = 10 * time.Millisecond
)

// maxSessions limits the number of pending requests of a [ScatterGather] or [TailChopping] router.
const maxSessions = 10_000

// openSession starts an actor that asks the routees on behalf of the sender of the current
// message.
func (a *routerActor) openSession(ctx *actor.Context, msg any, asker actor.PID) {
	refuse := func(err error) {
		if asker.IsZero() {
			_ = a.ref.noRoutee(a.table, msg, asker)
			return
		}
		_ = asker.TellFrom(actor.WithTrace(actor.Failure{Err: err}, ctx.Trace()), ctx.Self()) // if the asker has stopped, it needs no answer
	}
	if len(a.table.routees) == 0 {
		refuse(a.ref.emptyError())
		return
	}
	if a.ref.sessions.Load() >= maxSessions {
		refuse(fmt.Errorf("%w: %d are open", ErrBusy, maxSessions))
		return
	}
	s := &session{ref: a.ref, msg: a.table.forRoutee(msg), carried: access.Turn(ctx).Carried(), asker: asker, routees: a.table.candidates}
	switch l := a.cfg.logic.(type) {
	case ScatterGather:
		s.within = cmp.Or(l.Within, withinDefault)
	case TailChopping:
		s.within, s.every = cmp.Or(l.Within, withinDefault), cmp.Or(l.Every, everyDefault)
	}
	a.ref.sessions.Add(1)
	a.ref.unanswered.Add(1)
	_, err := ctx.Spawn("", func() actor.Actor { return s },
		actor.Supervise{Decide: func(error) actor.Directive { return actor.Stop }})
	if err != nil {
		s.PostStop(ctx)
		refuse(err)
	}
}

// session is the actor that handles one request of a [ScatterGather] or [TailChopping] router. It
// asks the routees and forwards the first reply to the asker. It keeps running until all replies
// have arrived or the timeout expires, so that later replies don't become dead letters.
type session struct {
	ref     *routingRef
	msg     any
	carried wire.Carried
	asker   actor.PID
	routees []actor.PID // routees that may be asked; shared with the table
	within  time.Duration
	every   time.Duration // pause before asking the next routee; 0 asks all at once

	next     int // number of routees that were tried
	open     int // number of routees that were asked and haven't replied
	answered bool
	// swapped holds the elements of routees that draw has moved, by their new index.
	swapped map[int]actor.PID
}

// Timer messages that a session sends to itself.
type (
	askNext struct{}
	timeUp  struct{}
)

// PreStart asks the first routee, or all of them.
func (s *session) PreStart(ctx *actor.Context) error {
	access.Turn(ctx).SetCarried(s.carried) // so that the timers inherit the request's trace
	ctx.After(s.within, timeUp{})
	s.ask(ctx)
	return nil
}

// PostStop updates the number of open sessions.
func (s *session) PostStop(*actor.Context) {
	s.ref.sessions.Add(-1)
	if !s.answered {
		s.ref.unanswered.Add(-1)
	}
}

func (s *session) Receive(ctx *actor.Context) {
	switch ctx.Message().(type) {
	case askNext:
		if !s.answered {
			s.ask(ctx)
		}
	case timeUp:
		s.answer(ctx, actor.Failure{Err: fmt.Errorf("router: %w within %v from %d routees", actor.ErrTimeout, s.within, s.next)})
		ctx.Stop(ctx.Self())
	default:
		s.open--
		s.answer(ctx, s.routeeAnswer(ctx.Message()))
		s.finish(ctx)
	}
}

// routeeAnswer prepares a routee's reply msg for the asker. A Failure is marked as coming from a
// handler, so that the asker doesn't conclude that the request had no effect.
func (s *session) routeeAnswer(msg any) any {
	if f, failed := msg.(actor.Failure); failed && ref.IsAsker(s.asker) {
		return actor.Failure{Err: asks.MarkHandled(f.Err)}
	}
	return msg
}

// ask sends the request to the next routee for [TailChopping], or to all routees for
// [ScatterGather]. If a send fails, for example because the routee has stopped, the next routee is
// asked at once.
func (s *session) ask(ctx *actor.Context) {
	for s.next < len(s.routees) {
		to := s.routees[s.next]
		if s.every > 0 {
			to = s.draw()
		}
		s.next++
		if _, err := ref.Pass(to, ref.Envelope{Msg: s.carried.On(s.msg), From: ctx.Self()}); err != nil {
			continue
		}
		s.open++
		if s.every > 0 {
			break
		}
	}
	if s.every > 0 && s.next < len(s.routees) {
		ctx.Schedule(actor.Schedule{First: s.every, Propagate: true}, askNext{})
	}
	s.finish(ctx)
}

// draw returns a random routee that hasn't been tried. It performs one step of a Fisher-Yates
// shuffle, because most requests are answered by the first few of many routees.
func (s *session) draw() actor.PID {
	at := s.next + s.ref.random.IntN(len(s.routees)-s.next)
	drawn := cmp.Or(s.swapped[at], s.routees[at])
	if s.swapped == nil {
		s.swapped = map[int]actor.PID{}
	}
	s.swapped[at] = cmp.Or(s.swapped[s.next], s.routees[s.next])
	return drawn
}

// answer sends msg to the asker, unless the session has already replied.
func (s *session) answer(ctx *actor.Context, msg any) {
	if s.answered {
		return
	}
	s.answered = true
	defer s.ref.unanswered.Add(-1)
	from := ctx.Sender()
	if s.asker.IsZero() {
		ctx.System().Drop(s.asker, msg, from, actor.DropNoRecipient)
		return
	}
	_ = s.asker.TellFrom(actor.WithTrace(msg, ctx.Trace()), from) // if the asker has stopped, the answer becomes a dead letter
}

// finish stops the session if no more replies can arrive. An asker that has had no reply receives
// [ErrNoRoutee].
func (s *session) finish(ctx *actor.Context) {
	if s.open > 0 || !s.answered && s.next < len(s.routees) {
		return
	}
	s.answer(ctx, actor.Failure{Err: ErrNoRoutee})
	ctx.Stop(ctx.Self())
}
