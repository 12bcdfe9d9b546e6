package kafka

import "github.com/twmb/franz-go/pkg/kgo"

// ShardOf returns a function for sharding.Config.ShardOf that maps entity ids to shards with the
// hash of Kafka's default partitioner, murmur2. shards is the number of shards. If it is a multiple
// of a topic's partition count p, all keys of shard s are in partition s % p, as feed.Colocation
// requires.
func ShardOf(shards int) func(id string) int {
	// Create the partitioner once, because that seeds a random generator. Concurrent calls can
	// share it, because it uses no state for records that have a key.
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic("")
	return func(id string) int {
		if shards <= 0 {
			return -1
		}
		return partitioner.Partition(&kgo.Record{Key: []byte(id)}, shards)
	}
}
