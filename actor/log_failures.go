package actor

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/ops/logging"
)

// logSource returns the key under which the actor's log lines of the given kind are rate-limited.
func (c *cell) logSource(kind logging.Kind) logging.Source {
	key := logging.Source{Kind: kind, Name: c.name} // unnamed siblings share one key
	if c.parent != nil {
		key.Parent = c.parent.id
	}
	return key
}

// logFailure logs the failure of an actor at a limited rate. It adds the stack of a
// panic, unless the stack of one at the same place was logged recently.
func (s *System) logFailure(c *cell, err error) {
	due, unlogged := s.logLimiter.Take(c.logSource(logging.Failures), s.clock.Now())
	if !due {
		return
	}
	if err == errEnded {
		s.Log().Info().Func(unlogged).Str("actor", c.path()).Msg("actor has stopped itself and is started again")
		return
	}
	ev := s.Log().Error().Str("actor", c.path()).Err(err).Func(unlogged)
	if trace := c.x.carried.Trace; trace != "" {
		ev = ev.Str("trace", trace)
	}
	if p, ok := errors.AsType[*PanicError](err); ok && s.stacks.Due(placeOf(c.actor, p), s.clock.Now()) {
		ev = ev.Str(logging.StackField, string(p.Stack))
	}
	ev.Msg("actor failed")
}

// logHook logs the failure of a hook. It shares the rate limit of failures.
func (s *System) logHook(c *cell, err error, what string) {
	if due, unlogged := s.logLimiter.Take(c.logSource(logging.Failures), s.clock.Now()); due {
		s.Log().Error().Str("actor", c.path()).Err(err).Func(unlogged).Msg(what)
	}
}

func (s *System) logDecision(child *cell, err error, d Directive, delay time.Duration) {
	kind := logging.Decisions
	if d == Stop || d == Escalate {
		kind = logging.Ends
	}
	due, unlogged := s.logLimiter.Take(child.logSource(kind), s.clock.Now())
	if !due {
		return
	}
	ev := s.Log().Info().Str("actor", child.path()).Stringer("directive", d).Func(unlogged)
	if delay > 0 {
		ev = ev.Stringer("delay", delay)
	}
	ev.AnErr("cause", err).Msg("supervisor decided")
}

func placeOf(actor any, p *PanicError) logging.PanicPlace {
	return logging.PanicPlace{Actor: fmt.Sprintf("%T", actor), PC: p.pc}
}
