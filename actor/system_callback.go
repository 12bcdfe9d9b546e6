package actor

import "github.com/troupe-go/troupe/internal/ops/logging"

// contain calls f, which is user code without a supervisor, such as a tracer. A panic is recovered
// and logged, with what as the name of the callback.
func (s *System) contain(what string, f func()) { s.logCallback(what, recovering(f)) }

// isolate calls the user code f on a separate goroutine and waits for it, so that neither a panic
// nor runtime.Goexit can interrupt the runtime. Failures are logged under the name what. A custom
// executor must control all goroutines, so with one, f is called directly and only panics are
// caught.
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
