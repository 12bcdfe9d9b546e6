// Package askstate implements the ask record: a node's record of where the request of an ask is,
// whether the request may have had an effect, and whether the ask has been answered. All
// transitions are in [State.Step], which also documents the invariants.
//
// The package reads no clock and starts no goroutine.
package askstate
