// Package states defines the interfaces for reading the stored states of entities without starting
// the entities.
//
// Package persistence supplies a [Cursor] for each behaviour, and package sharding supplies a
// [Describer], which creates the argument for an entity's factory. Package
// internal/readers/reading combines both into a [Reader], which package management finds with
// [Of].
package states
