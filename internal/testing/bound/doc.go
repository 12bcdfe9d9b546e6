// Package bound tests that decoders keep to their limits: input from a network or a disk
// must not make a process allocate out of proportion to the length of the input.
//
// While [Allocation] runs, nothing else in the process may allocate: no parallel tests,
// no running systems.
package bound
