// Package counter provides the actors and messages with which the benchmarks measure tells, asks and
// failover.
package counter
