package host

import (
	"fmt"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/mistake"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// Table is a node's routing table for one type of entities. It has a route for each shard, and is
// safe for concurrent use. Senders call it on their own goroutines.
type Table struct {
	*shared
	routes    []route
	asks      *asks.Stats
	check     mistake.SendCheck // checks in tests that each message could be encoded; otherwise nil
	evictFrom atomic.Uint32     // the shard at which the last search for an entity to evict stopped
}

func newTable(sys *actor.System, s Settings, region Region) *Table {
	t := &Table{shared: newShared(sys, s, region), routes: make([]route, s.Shards), asks: asks.NewStats(s.Name), check: access.System(sys).Sendable}
	for i := range t.routes {
		t.routes[i].init(t.shared, uint32(i))
	}
	return t
}

// Send sends a message to its entity. It blocks only for a full mailbox with actor.BlockSender.
func (t *Table) Send(m Message) error {
	shard, err := t.ShardOf(m.ID)
	return t.deliverTo(shard, err, m, new(*record))
}

// deliverTo is like Send, for a caller that already has the results of ShardOf, and that caches the
// entity's record.
func (t *Table) deliverTo(shard uint32, invalid error, m Message, cached **record) error {
	if t.check != nil {
		t.check("an entity of type "+t.name, m.Msg, m.From)
	}
	if invalid != nil {
		ref.Refuse(t.sys, t.recipient(m.ID), m.Msg, m.From, actor.DropRefused, &actor.DeadLetterError{Reason: actor.DropRefused, Cause: invalid})
		return invalid
	}
	if m.hops == 0 {
		m.sender.Node = t.source
	}
	return t.routes[shard].send(&m, cached)
}

// HashShard is the default shard function.
func HashShard(id string, shards int) uint32 { return uint32(xxhash.Sum64String(id) % uint64(shards)) }

// ShardOf returns the shard of an entity. For a given number of shards, it never changes.
func (t *Table) ShardOf(id string) (uint32, error) {
	if err := CheckID(id); err != nil {
		return 0, err
	}
	if t.settings.ShardOf == nil {
		return HashShard(id, len(t.routes)), nil
	}
	return t.customShardOf(id)
}

// IsolatedShardOf is like ShardOf, but protects the caller if the user's function calls
// runtime.Goexit. That costs a switch to another goroutine, so don't call it for each message.
func (t *Table) IsolatedShardOf(id string) (uint32, error) {
	if t.settings.ShardOf == nil {
		return t.ShardOf(id)
	}
	var shard uint32
	var err error
	if _, returned := callback.Isolate(func() { shard, err = t.ShardOf(id) }); !returned {
		return 0, fmt.Errorf("Config.ShardOf(%.40q) of sharding %q calls runtime.Goexit", id, t.name)
	}
	return shard, err
}

func (t *Table) customShardOf(id string) (_ uint32, err error) {
	defer contain.Panic(func(p *actor.PanicError) {
		err = fmt.Errorf("Config.ShardOf(%.40q) of sharding %q panics: %v", id, t.name, p.Value)
	})
	shard := t.settings.ShardOf(id)
	if shard < 0 || shard >= len(t.routes) {
		return 0, fmt.Errorf("Config.ShardOf(%.40q) of sharding %q is %d: want 0 to %d", id, t.name, shard, len(t.routes)-1)
	}
	return uint32(shard), nil
}

// eachHosted calls f for each shard that this node hosts, under the lock of the shard's route.
func (t *Table) eachHosted(f func(s *entitySet)) {
	for i := range t.routes {
		t.routes[i].withHosted(f)
	}
}

// eachSet is like eachHosted, but includes the linger groups.
func (t *Table) eachSet(f func(s *entitySet)) {
	for i := range t.routes {
		t.routes[i].eachSet(f)
	}
}

// evictAny stops one entity of this node, preferably in a shard that has had no message lately. It
// passes over the shards twice, because the first pass may only reset their marks.
func (t *Table) evictAny() {
	for range 2 * len(t.routes) {
		evicted := false
		t.routes[t.evictFrom.Add(1)%uint32(len(t.routes))].withHosted(func(s *entitySet) {
			evicted, s.touched = !s.touched && s.evictOldest(), false
		})
		if evicted {
			return
		}
	}
}

func (t *Table) guarded(s *entitySet) guardedSet {
	return guardedSet{home: &s.home, route: &t.routes[s.number], set: s}
}
