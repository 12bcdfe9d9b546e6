package actor

import "github.com/troupe-go/troupe/internal/base/handle"

// runtimeOf implements the interfaces of handle.System. Each method is in the file of its subject.
type runtimeOf struct{ sys *System }

// registerHandle offers the system's handle to Troupe's components. As a field of System, the handle would make every package
// that names a System compile the handle's generic types.
func (s *System) registerHandle() {
	h := &handle.System[PID]{
		Refs: runtimeOf{s}, Asks: runtimeOf{s}, Supervision: runtimeOf{s}, Visitor: visitor{},
		Account: s.account, Gates: &s.gates.Node, Budget: s.shutdown.Budget(), Mistakes: &s.mistakes.Reporter,
	}
	if s.sendable != nil {
		h.Sendable = s.checkSent
	}
	_, _ = Extension(s, func(*System) (*handle.System[PID], error) { return h, nil }) // creation can't fail
}
