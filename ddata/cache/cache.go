package cache

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/wire"
)

// Config configures a cache. It must be the same on all nodes. The zero value is fit for
// production.
type Config struct {
	// Name distinguishes the cache from others in the cluster. Default "cache".
	Name string
	// Role is the role of the nodes that have the cache. Start fails on a node without it. Default:
	// the nodes that call Start.
	Role string
	// After is the time to live of a value, counted from when it was set. The value is removed up
	// to two seconds later. Default 10 min. A longer time causes fewer cache misses; a shorter time
	// limits how long a stale value can be served.
	After time.Duration
	// KeysMax is the maximum number of keys in the cache. Default 10,000. The limit may be exceeded
	// by an eighth for up to two seconds. Each node needs memory for all encoded values, and for a
	// decoded copy of each value that it reads.
	KeysMax int
}

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	if c.After < 0 || c.KeysMax < 0 {
		return fmt.Errorf("After is %v and KeysMax %d; they can't be negative, and 0 is the default", c.After, c.KeysMax)
	}
	return nil
}

// Cache is one node's copy of a cache with values of type V. Create it with [Start]. All methods
// are safe for concurrent use, and none waits for another node.
type Cache[V any] struct {
	data  *ddata.Data
	clock actor.Clock

	mu      sync.Mutex
	decoded *simplelru.LRU[string, decoded[V]]
	// changes counts invalidations, so that Get can detect one that happened while it was decoding.
	changes uint64
}

// decoded is a cached result of decoding a value. It is invalidated when the value changes. It also
// expires at until, in case a full mailbox has dropped the change notification.
type decoded[V any] struct {
	value V
	until time.Time
}

// decodedTTL is how long a decoded value is reused before it is decoded again.
const decodedTTL = 10 * time.Second

type register[V any] = ddata.LWWRegister[V]

// root is the prefix that turns a cache key into a key of the distributed data.
const root = "/"

// Start starts a cache on this node. The cache stops when the actor system stops.
func Start[V any](cl *cluster.Cluster, cfg Config) (*Cache[V], error) {
	name := cmp.Or(cfg.Name, "cache")
	c, err := start[V](cl, name, cfg)
	if err != nil {
		return nil, fmt.Errorf("start cache %s: %w", wire.Excerpt(name), err)
	}
	return c, nil
}

func start[V any](cl *cluster.Cluster, name string, cfg Config) (*Cache[V], error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	limits := ddata.Expiry{Prefix: root, After: cmp.Or(cfg.After, 10*time.Minute), KeysMax: cmp.Or(cfg.KeysMax, 10_000)}
	values, err := simplelru.NewLRU[string, decoded[V]](limits.KeysMax, nil)
	if err != nil {
		return nil, err
	}
	data, err := ddata.Start(cl, ddata.Config{Name: "cache-" + name, Role: cfg.Role, Expire: []ddata.Expiry{limits}})
	if err != nil {
		return nil, err
	}
	all, err := ddata.Use[register[V]](data, root)
	if err != nil {
		return nil, err
	}
	c := &Cache[V]{data: data, clock: cl.System().Clock(), decoded: values}
	listener, err := access.Spawner(cl.System()).Spawn("cache-"+name, func() actor.Actor { return actor.Func(c.changed) })
	if err != nil {
		return nil, err
	}
	all.SubscribePrefix(invalidator{listener})
	return c, nil
}

// invalidator is the subscriber that discards decoded values.
type invalidator struct{ actor.Addressable }

// WantsUndecodable tells package ddata to report the changes to undecodable values too. They
// outdate a decoded value like any other change.
func (invalidator) WantsUndecodable() {}

// Get returns the value of a key; ok is false if there is none, or if this node can't decode it.
func (c *Cache[V]) Get(key string) (value V, ok bool) {
	now := c.clock.Now()
	c.mu.Lock()
	known, _ := c.decoded.Get(key)
	changes := c.changes
	c.mu.Unlock()
	if now.Before(known.until) {
		return known.value, true
	}
	k, err := ddata.Use[register[V]](c.data, root+key)
	if err != nil {
		return value, false // the key is invalid, so Set can't have stored it
	}
	r, err := k.Peek()
	if err != nil {
		return value, false // the value has another type or can't be decoded, which is logged
	}
	if value, ok = r.Get(); !ok {
		return value, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if changes == c.changes { // otherwise the decoded value may already be stale
		c.decoded.Add(key, decoded[V]{value, now.Add(decodedTTL)})
	}
	return value, true
}

// Set sets the value of a key on all nodes. It fails for a key that is longer than 1023 bytes or
// ends with *, for a value that can't be encoded, and once the node has stopped.
func (c *Cache[V]) Set(key string, value V) error {
	return c.update(key, func(r register[V]) register[V] { return r.Set(value) })
}

// Remove makes all nodes forget the value of a key. Removing keys that have no value evicts nothing.
// The cache remembers the last Config.KeysMax such removals, in case a value is still on its way.
func (c *Cache[V]) Remove(key string) error { return c.update(key, register[V].Clear) }

func (c *Cache[V]) update(key string, change func(register[V]) register[V]) error {
	k, err := ddata.Use[register[V]](c.data, root+key)
	if err != nil {
		return err
	}
	_, err = k.Update(context.Background(), ddata.Local, change)
	c.invalidate(key)
	return err
}

// changed is the Receive function of the actor that subscribes to all keys. It invalidates the
// decoded value of each key that changes or expires.
func (c *Cache[V]) changed(ctx *actor.Context) {
	if m, ok := ctx.Message().(ddata.Changed[register[V]]); ok {
		c.invalidate(m.Key[len(root):])
		return
	}
	ctx.Unhandled()
}

// invalidate discards this node's decoded copy of key's value, so that the next Get decodes the
// replicated value again.
func (c *Cache[V]) invalidate(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
	c.decoded.Remove(key)
}
