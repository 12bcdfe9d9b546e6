package host

import (
	"slices"
	"sync"
	"sync/atomic"
)

// capacity enforces EntitiesMax for the whole node: an entity needs a permit to start, and returns it
// when it has stopped. It is safe for concurrent use. Its lock is taken after that of a route.
type capacity struct {
	max       int
	counters  *counters
	lingering atomic.Int64 // the number of permits that linger groups hold; changed under mu

	mu      sync.Mutex
	used    int
	shards  map[*home]*shardPermits
	waiters []*record // entities that wait for a permit, oldest first
	stalls  int       // the number of ticks since a waiting entity last received a permit
}

// shardPermits counts the permits of one shard or linger group.
type shardPermits struct {
	held    int
	lingers bool
}

// permitGranted tells a shard's actor that a waiting entity has received its permit.
type permitGranted struct{ r *record }

// available returns the number of permits that the hosted shards share.
func (c *capacity) available() int { return c.max - int(c.lingering.Load()) }

// share returns how many entities may run in one shard.
func (c *capacity) share() int { return max(1, c.available()/int(max(1, c.counters.hosted.Load()))) }

// overcommitted reports whether there are more shards than permits. Each shard's policy then keeps
// one entity running, so the policies alone don't free enough permits.
func (c *capacity) overcommitted() bool { return c.counters.hosted.Load() > int64(c.available()) }

// acquire obtains a permit for an entity, and returns 0. If none is free, it returns the entity's
// position in the queue, counted from 1, and the entity's shard receives a permitGranted later.
func (c *capacity) acquire(r *record) (position int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shards[r.home] == nil {
		c.shards[r.home] = &shardPermits{}
	}
	if c.used == c.max {
		c.waiters = append(c.waiters, r)
		return len(c.waiters)
	}
	c.countLocked(c.shards[r.home], 1)
	return 0
}

// countLocked changes the number of a shard's permits.
func (c *capacity) countLocked(s *shardPermits, by int) {
	s.held += by
	c.used += by
	if s.lingers {
		c.lingering.Add(int64(by))
	}
}

// linger excludes the permits of a shard that has become a linger group from those that the hosted
// shards share.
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
		c.countLocked(s, -1)
		c.grantLocked()
	}
}

// releaseAll returns the permits of a shard that has stopped, and forgets its waiters.
func (c *capacity) releaseAll(h *home) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.shards[h]; s != nil {
		delete(c.shards, h)
		c.countLocked(s, -s.held)
		c.waiters = slices.DeleteFunc(c.waiters, func(r *record) bool { return r.home == h })
		c.grantLocked()
	}
}

// grantLocked gives the free permits to waiting entities.
func (c *capacity) grantLocked() {
	for c.used < c.max && len(c.waiters) > 0 {
		r := c.waiters[0]
		c.waiters[0], c.waiters, c.stalls = nil, c.waiters[1:], 0
		c.countLocked(c.shards[r.home], 1)
		r.home.pid.Tell(permitGranted{r})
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
