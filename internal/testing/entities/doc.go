// Package entities tests the life cycle of sharded entities in the simulator. Entities fail, stop
// themselves, stash, block and ask each other at random, while their shards move and their hosts
// leave or crash.
package entities
