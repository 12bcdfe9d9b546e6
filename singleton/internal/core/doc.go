// Package core implements the singleton protocol as a state machine without I/O, clock or locks. It
// decides which node runs the instance, when the instance is handed over, and where messages are
// routed.
//
// The manager in package singleton passes events to the methods of [Core], and performs the effects
// that [Core.Take] returns. The documentation of [Core] explains why two instances never run at
// once.
package core

// Design
//
// There is no election. Every node sorts the hosts into an order of succession, which is normally
// their order of age. A host starts the instance only when no host before it can still be running
// one. After each event, Core.advance recomputes the node's phase from everything that the node
// knows, so duplicate messages do no harm and lost ones only cause a delay.
//
// The first host in the order can yield: it stops its instance and moves itself behind another host
// (see Rank). It does so if it can't write its lease, or to balance the load. A host never moves
// forward, and never moves while it runs an instance. Epochs are derived from the position in the
// order, so every instance has a newer epoch than its predecessors.
//
// Start reading with phase.go, then core.go and rank.go.
