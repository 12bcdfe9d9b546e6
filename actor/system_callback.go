package actor

import "github.com/troupe-go/troupe/internal/base/logging"

// contain calls user code that has no supervisor, such as a tracer. A panic is logged and
// goes no further.
func (s *System) contain(what string, f func()) { s.logCallback(what, recovering(f)) }

// isolate is contain for user code that runs in the middle of the runtime's own work, which
// runtime.Goexit must not cut short either. Other executors than the system's own decide on which
// goroutine code runs, so with them only panics are contained.
func (s *System) isolate(what string, f func()) {
	if s.own == nil {
		s.contain(what, f)
		return
	}
	s.logCallback(what, isolated(f))
}

// logCallback logs the failure of a callback at a limited rate. err may be nil.
func (s *System) logCallback(what string, err error) {
	if err == nil {
		return
	}
	if due, unlogged := s.logLimiter.Take(logging.Source{Kind: logging.Failures, Name: what}, s.clock.Now()); due {
		_ = recovering(func() { // the logger may be what has failed
			ev := s.Log().Error().Str("callback", what).Err(err).Func(unlogged)
			if p, ok := err.(*PanicError); ok && s.stacks.Due(placeOf(nil, p), s.clock.Now()) {
				ev = ev.Str(logging.StackField, string(p.Stack))
			}
			ev.Msg("callback failed")
		})
	}
}
