// Package askstate is the record of an ask on one node: who holds the request, whether the request may have had an effect, and
// whether the ask has an answer. [State.Step] is the only function that changes the record, and lists the invariants.
//
// The package has no clock and starts no goroutine.
package askstate
