// Package message defines the messages of the programs for Proto.Actor and Hollywood, so that both
// carry the same data. It is separate from package contender to keep Protocol Buffers out of
// Troupe's own program.
package message
