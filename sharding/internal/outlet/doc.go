// Package outlet holds back the answers of an entity until its state is safe. What makes it safe is a [Keeper]:
// package copier copies the state to another host, and package saver also writes it to a store.
//
// A [Group] belongs to one entity type on one host, and an [Outlet] to one incarnation of an entity.
//
// # The path of an answer
//
//  1. The runtime tells the Outlet that a message may change the state, and hands it the answer.
//  2. Between two messages, the Outlet encodes the state and gives it to its Keeper, with a [Copy].
//  3. When the Keeper reports that Copy as safe, the Outlet sends the answers that it covers.
//
// The elements of a stream, the confirmations of deliveries and the functions of sharding.WhenSafe wait in the
// same queue as answers. Anything else that the entity sends only hurries the next copy.
//
// An entity has one state on its way at a time. Whatever happens meanwhile shares the next copy.
package outlet

// Design
//
// Each Outlet has a lock. Nothing is sent and no Keeper is called while it is held.
//
// Start reading with outlet.go, where answers wait, and then capture.go, which encodes a state.
// passivate.go decides whether a state outlasts a call of sharding.Passivate.
