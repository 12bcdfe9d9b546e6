package host

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// capacity enforces EntitiesMax for the whole node: an entity needs a permit to start, and returns it
// when it has stopped. It is safe for concurrent use. Its lock is taken after that of a route.
type capacity struct {
	max       int
	counters  *counters
	lingering atomic.Int64 // permits of remnants; changed under mu

	mu      sync.Mutex
	used    int
	shards  map[*home]*shardPermits
	waiters []*record // oldest first
	stalls  int       // ticks since a waiter has last got a permit
}

type shardPermits struct {
	held    int
	pid     actor.PID // of the shard's actor
	lingers bool
}

// permitGranted tells a shard's actor that an entity has got the permit that it has waited for.
type permitGranted struct{ r *record }

// available returns the number of permits that the hosted shards share.
func (c *capacity) available() int { return c.max - int(c.lingering.Load()) }

// share returns how many entities may run in one shard.
func (c *capacity) share() int { return max(1, c.available()/int(max(1, c.counters.hosted.Load()))) }

// overcommitted reports whether the shares of the shards add up to more than the limit. Then the
// policies of the shards don't free enough permits.
func (c *capacity) overcommitted() bool { return c.counters.hosted.Load() > int64(c.available()) }

// acquire gets a permit for an entity of the shard with the actor pid. If none is free, it returns the
// entity's position in the queue, from 1, and the shard gets a permitGranted later.
func (c *capacity) acquire(r *record, pid actor.PID) (position int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shards[r.home] == nil {
		c.shards[r.home] = &shardPermits{pid: pid}
	}
	if c.used == c.max {
		c.waiters = append(c.waiters, r)
		return len(c.waiters)
	}
	c.count(c.shards[r.home], 1)
	return 0
}

// count changes the number of a shard's permits. The caller holds the lock.
func (c *capacity) count(s *shardPermits, by int) {
	s.held += by
	c.used += by
	if s.lingers {
		c.lingering.Add(int64(by))
	}
}

// linger takes the permits of a shard that has become a remnant out of the shares.
func (c *capacity) linger(h *home) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.shards[h]; s != nil {
		s.lingers = true
		c.lingering.Add(int64(s.held))
	}
}

// release returns the permit of an entity of a shard.
func (c *capacity) release(h *home) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.shards[h]; s != nil {
		c.count(s, -1)
		c.grant()
	}
}

// releaseAll returns the permits of a shard that has stopped, and forgets its waiters.
func (c *capacity) releaseAll(h *home) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.shards[h]; s != nil {
		delete(c.shards, h)
		c.count(s, -s.held)
		c.waiters = slices.DeleteFunc(c.waiters, func(r *record) bool { return r.home == h })
		c.grant()
	}
}

func (c *capacity) grant() {
	for c.used < c.max && len(c.waiters) > 0 {
		r := c.waiters[0]
		c.waiters[0], c.waiters, c.stalls = nil, c.waiters[1:], 0
		s := c.shards[r.home]
		c.count(s, 1)
		s.pid.Tell(permitGranted{r})
	}
}

// contended reports whether entities wait for permits that no policy is going to free.
func (c *capacity) contended() bool {
	if !c.overcommitted() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.waiters) > 0
}

// stalled counts a tick, and reports whether entities have waited through a whole tick without any
// getting a permit. That happens if the evicted entities don't stop, or a policy evicts none.
func (c *capacity) stalled() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiters) == 0 {
		c.stalls = 0
		return false
	}
	c.stalls++
	return c.stalls > 1
}

// relief is the state of the passivation that makes room in a crowded heap.
type relief struct {
	enabled bool         // the type's idle entities may be passivated
	sweeps  atomic.Int64 // of the last round that haven't ended
	// Of the entities that the last round has chosen.
	stopped, spared atomic.Int64

	mu      sync.Mutex // taken before the lock of a route
	level   float64    // of the heap at the last round; 0: the heap isn't crowded
	share   float64    // of the idle entities that the last round has chosen
	pending bool       // no collection has shown the result of the last round
	vain    bool       // the last round has found no entity
	ticked  bool       // the last round began at the latest tick, or earlier
}
