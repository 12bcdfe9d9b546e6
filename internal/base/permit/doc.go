// Package permit counts the open asks of the classes that have a fixed limit.
//
// Guarantees:
//
//   - No permit is given while its class has as many permits as the limit.
//   - A permit is returned exactly once: at the answer, or as soon as the asker doesn't wait and no work runs for the ask.
//   - A class without permits takes no memory.
//
// The package has no clock and starts no goroutine.
package permit
