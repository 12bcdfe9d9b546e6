// Package states names what is needed to read the stored states of entities without starting the entities.
//
// Package persistence supplies a [Cursor] for each behaviour, and package sharding the argument of an entity's factory. Package
// internal/clustered/reading combines both into a [Reader], which management finds with [Of].
package states
