package passivation

// Policy keeps track of the running entities of one shard. It needn't be safe for
// concurrent use.
type Policy interface {
	// Touch records that entity id receives a message. It returns the entity that must stop to stay
	// within the limit, or "". The policy forgets the returned entity, but must accept later calls
	// of Touch for it.
	Touch(id string) (stop string)
	// Remove forgets an entity that has stopped.
	Remove(id string)
	// Resize sets the maximum number of running entities to limit, which is at least 1. It returns
	// the entities that must stop.
	Resize(limit int) (stop []string)
}

// Strategy creates the [Policy] of each shard. The argument of New is the maximum number of running
// entities in the shard, at least 1.
type Strategy interface {
	New(limit int) Policy
}

// shrink evicts entities until at most limit are left.
func shrink(length func() int, limit int, evict func() string) (stop []string) {
	for length() > limit {
		stop = append(stop, evict())
	}
	return stop
}
