// Package passivation provides the eviction strategies with which sharding chooses an entity to
// passivate when a node runs too many entities. Set one as sharding.Config.Passivation, together
// with EntitiesMax.
//
// A [Strategy] creates a [Policy] for every shard. Sharding tells the policy which entity receives
// each message, and the policy returns the entity to stop. Which strategy is best depends on how
// entities are used; benchmarks/README.md compares the hit rates under several kinds of load.
package passivation

// Design
//
// The policies are cache eviction algorithms over entity ids. They have no locks and no clock, and
// don't stop entities themselves. LRU and SegmentedLRU are built from the list type recency.
// TinyLFU combines such a list with a SegmentedLRU and a sketch that estimates how often each id
// was used.
//
// Start reading with strategy.go, then recent.go.
