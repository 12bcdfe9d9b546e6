package sharding_test

import (
	"fmt"
	"runtime"

	"github.com/troupe-go/troupe/sharding"
)

// Each node declares its capacity, and gets shards in proportion.
func ExampleConfig_weight() {
	var cfg sharding.Config[string]
	cfg.Weight = runtime.GOMAXPROCS(0) // in a config file: sharding.weight

	// The coordinator then places 120 shards on nodes of three sizes like this:
	hosts := []sharding.Host{{Weight: 1}, {Weight: 2}, {Weight: 3}}
	for shard := range 120 {
		hosts[sharding.LeastShards{}.Allocate(shard, hosts)].Shards++
	}
	fmt.Println(hosts[0].Shards, hosts[1].Shards, hosts[2].Shards)
	// Output: 20 40 60
}
