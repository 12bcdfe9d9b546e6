// Package passivation provides the eviction strategies with which sharding chooses an entity to
// passivate when a node runs too many entities.
//
// A [Strategy] makes a [Policy] for every shard. A policy is plain data: the policy is told which
// entity gets a message, and returns the entity to stop. Which strategy is best depends on how
// entities are used; benchmarks/README.md compares the hit rates under several kinds of load.
package passivation

// Reading order: strategy, recent, frequent, tinylfu, sketch.
