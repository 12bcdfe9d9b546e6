// Package life defines the life cycle of a sharded entity on one node, as a pure state machine.
//
// The host of an entity reports each [Event] to [State.Step], together with the [Facts] that the
// decision depends on, and performs the [Effects] that Step returns. The fields of a [State] are
// private, so an entity can only be in a state to which Step leads.
//
// An entity may have several actors in succession, called its incarnations. Most entities pass
// through these phases:
//
//	Waiting → Starting → Active → Passivating → Passivated → Removed
//
// A failure or a hand-off takes another path from Active:
//
//	Active → Exited → BackingOff → Dormant → Removed
//	Active → Moving → Moved → Stopped
//
// If messages wait when an incarnation or a backoff has ended, the entity returns to Waiting. The
// table in step_test.go lists every transition. Package move decides at which moment a busy entity
// stops for a hand-off.
package life
