// Package saving decides when the state of one entity is loaded from its store, saved, handed to the next
// host or given up. It is a pure state machine; package saver performs its effects.
//
// The changes of a state are numbered. An output is an answer, an element of a stream or a function of
// sharding.WhenSafe, and waits for the change that it may reveal. An output relies on a change if it has left
// because a second node had a copy, before the store had the change.
//
// A state that needs a call of the store passes through these phases:
//
//	idle ──> delayed ──> queued ──> urgent ──> calling ──> idle
//	                                              └──> backingOff ──> queued
//
// It may skip any of the three phases before calling. Each phase can be followed by gone.
package saving
