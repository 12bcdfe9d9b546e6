// Package provisional lets a store remove the head of an id whose actor has stopped without storing
// anything.
//
// A recovery puts a [Claim] into the context of its calls, so the request passes through types that
// wrap the store. If the store's Claim creates the head, the store registers a function that
// removes the head again. The actor calls [Claim.Release] when it stops.
//
// # Guarantees
//
// Only the claim that created a head can remove it. Every running actor has claimed its id, so a
// head that already existed may belong to an older owner that still runs, of any release. Such a
// head stays, and fences that owner. A head also stays once its actor has begun an append, so that
// the next owner's claim fences an append that is delayed.
package provisional
