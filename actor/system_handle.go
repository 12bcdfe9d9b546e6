package actor

import "github.com/troupe-go/troupe/internal/actors/handle"

// runtimeOf implements the interfaces in handle.System, through which Troupe's other packages use
// unexported features of the runtime. Each method is defined next to the feature that it exposes.
type runtimeOf struct{ sys *System }

// registerHandle stores the system's handle.System as an [Extension], where Troupe's other packages
// find it. It isn't a field of System, because every package that uses System would then have to
// compile the handle's generic types.
func (s *System) registerHandle() {
	h := &handle.System[PID]{
		Refs: runtimeOf{s}, Asks: runtimeOf{s}, Supervision: runtimeOf{s}, Stats: runtimeOf{s}, Visitor: visitor{},
		Account: s.account, Gates: &s.gates.Node, Budget: s.shutdown.Budget(), Calls: &s.calls, Mistakes: &s.mistakes.Reporter,
		Pauses: &s.pauses,
	}
	if s.sendable != nil {
		h.Sendable = s.checkSent
	}
	_, _ = Extension(s, func(*System) (*handle.System[PID], error) { return h, nil }) // creation can't fail
}

// direct is the type of access.Direct. Its methods are the operations for Troupe's other packages
// that don't fit behind the interfaces of handle.System: they run for each message, often without a
// system at hand, or their signatures need this package's types. The type has no state, so the
// compiler calls and inlines its methods like functions. Each method is defined next to the feature
// that it exposes.
type direct struct{}

// Internal gives Troupe's own packages access to the runtime. Programs can't call it, because they
// can't create its argument.
func (*System) Internal(handle.Key) (direct, port) { return direct{}, port{} }
