package ddata

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/ddata/internal/core"
)

// Config configures distributed data. The zero value is fit for production.
type Config struct {
	// Name distinguishes the data from other distributed data in the cluster. It must be the
	// same on all nodes. Default "data".
	Name string
	// Role is the role of the nodes that replicate the data. Start fails on a node without this
	// role, and the cluster reports nodes that have the role but don't call Start. Default: the
	// nodes that call Start.
	Role string
	// OwnZone restricts replication to this node's zone, so that each zone has independent data. It
	// must be the same on all nodes. Default: all zones of the cluster share the data.
	OwnZone bool
	// GossipEvery is the interval at which a node compares its data with another node's, to find
	// changes that were lost in transit. Default 2 s. A higher value delays these repairs; a lower
	// value causes more traffic while nothing changes.
	GossipEvery time.Duration
	// Timeout limits reads and writes whose context has no deadline. Default 5 s.
	Timeout time.Duration
	// DeletedFor is how long a deleted key is remembered and can't be used again. Default
	// 24 h. A node or a zone that was cut off for half of that time may bring the key back. The
	// time counts from the deletion, so the nodes' clocks must agree to well within half of it.
	DeletedFor time.Duration
	// PruneAfter is how long after a node's removal from the cluster the metadata about that node
	// is pruned from the data. The changes that the node made are kept. Default 1 h, or 24 h with
	// durable keys.
	//
	// A lower value wastes less memory on nodes that were replaced. A higher value gives a stopped
	// node more time to restart and contribute changes that exist only in its store; after
	// PruneAfter, those changes may be lost. Nothing is pruned while another zone is unreachable.
	PruneAfter time.Duration
	// Durable lists the prefixes of the keys that are saved in Store. It must be the same on all
	// nodes, because only nodes that store a key can restore it. A restarting node loads its
	// durable keys before it takes part in replication, so these keys survive even if all nodes
	// stop. An Update of a durable key returns when the change is stored, on as many nodes as its
	// [Level] requires. Default none.
	Durable []string
	// Store is the storage for the durable keys. It must be set if Durable isn't empty. Nodes may
	// share a store, such as a database, or each node may have its own, such as a file.
	//
	// The store records which cluster owns the keys of each Name, and with OwnZone also which zone.
	// Start fails for any other. If the record can't be written at once, the node starts, but stores
	// nothing until it has been written, and stops if another cluster has written it first.
	//
	// Stored keys that no longer match Durable stay in the store until a node has run for
	// PruneAfter. A node deletes nothing from the store while another node has different values of
	// Durable, Expire or DeletedFor, nor for PruneAfter afterwards.
	Store Store
	// Expire limits the age or the number of the keys with certain prefixes, for example to build a
	// replicated cache. It must be the same on all nodes. Default none.
	Expire []Expiry
	// KeyBytes is the encoded size of one key and its value at which a warning is logged. Default
	// 1 MiB. The warning is repeated each time that the size doubles. Large values are slow to
	// compare and to copy, and a value of more than 64 MiB can't be sent to other nodes as a whole.
	// Divide large values among several keys, or raise the limit if their size is intended.
	KeyBytes int
	// AllBytes is the encoded size of all keys and values at which a warning is logged. Default
	// 256 MiB. The warning names the largest keys, and is repeated each time that the size doubles.
	// In memory, small values occupy several times their encoded size, so lower the limit if the
	// nodes have little memory.
	AllBytes int
}

// Expiry limits the age or the number of the keys that begin with its Prefix. These keys must hold
// an [LWWRegister]. If several entries of [Config.Expire] match a key, the first applies.
//
// A key expires when After has passed since it was last set, according to the nodes' clocks. If
// there are more than KeysMax keys, the least recently set keys are evicted. A zero After or
// KeysMax disables that limit. Both limits are enforced every [Config.GossipEvery]; in between, the
// number of keys may exceed KeysMax by an eighth. An expired or evicted key occupies no memory, and
// can be used again.
//
// A register that was cleared keeps its place until it expires. Those that were cleared without
// having had a value evict only each other, once there are more than KeysMax of them.
type Expiry = core.Expiry

func prefixes(all []Expiry) (out []string) {
	for _, e := range all {
		out = append(out, e.Prefix)
	}
	return out
}

func (c Config) name() string               { return cmp.Or(c.Name, "data") }
func (c Config) gossipEvery() time.Duration { return cmp.Or(c.GossipEvery, 2*time.Second) }
func (c Config) timeout() time.Duration     { return cmp.Or(c.Timeout, 5*time.Second) }
func (c Config) deletedFor() time.Duration  { return cmp.Or(c.DeletedFor, 24*time.Hour) }
func (c Config) keyBytes() int              { return cmp.Or(c.KeyBytes, 1<<20) }
func (c Config) allBytes() int              { return cmp.Or(c.AllBytes, 256<<20) }
func (c Config) pruneAfter() time.Duration {
	if len(c.Durable) > 0 {
		return cmp.Or(c.PruneAfter, 24*time.Hour)
	}
	return cmp.Or(c.PruneAfter, time.Hour)
}

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	switch {
	case c.GossipEvery < 0 || c.GossipEvery > 0 && c.GossipEvery < 10*time.Millisecond:
		return fmt.Errorf("GossipEvery is %v; choose at least 10ms, or 0 for the default", c.GossipEvery)
	case c.Name == ownersData:
		return fmt.Errorf("Name is %q, which is reserved for Troupe's own records; choose another", c.Name)
	case c.Timeout < 0:
		return fmt.Errorf("Timeout is %v; it can't be negative", c.Timeout)
	case c.DeletedFor < 0 || c.DeletedFor > 0 && c.DeletedFor < 10*c.gossipEvery():
		return fmt.Errorf("DeletedFor is %v; choose at least ten times GossipEvery, so that all nodes hear of it", c.DeletedFor)
	case c.PruneAfter < 0 || c.PruneAfter > 0 && c.PruneAfter < 10*c.gossipEvery():
		return fmt.Errorf("PruneAfter is %v; choose at least ten times GossipEvery, so that all nodes have the same changes", c.PruneAfter)
	case c.KeyBytes < 0 || c.AllBytes < 0:
		return fmt.Errorf("KeyBytes is %d and AllBytes %d; they can't be negative", c.KeyBytes, c.AllBytes)
	case len(c.Durable) > 0 && c.Store == nil:
		return errors.New("there are durable keys, but no Store to keep them")
	}
	for _, prefix := range append(slices.Clone(c.Durable), prefixes(c.Expire)...) {
		if strings.Contains(prefix, "*") {
			return fmt.Errorf("%.100q contains a *; a prefix stands for all keys that begin with it, so leave the * out", prefix)
		}
	}
	for _, e := range c.Expire {
		if e.After < 0 || e.KeysMax < 0 || e.After == 0 && e.KeysMax == 0 {
			return fmt.Errorf("Expire for %.100q has After %v and KeysMax %d; choose at least one of them, and none below 0", e.Prefix, e.After, e.KeysMax)
		}
	}
	return nil
}

// durable reports whether a key is kept in the store.
func (c Config) durable(key string) bool {
	return slices.ContainsFunc(c.Durable, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// expires reports whether one of the rules in c.Expire applies to key.
func (c Config) expires(key string) bool {
	return slices.ContainsFunc(c.Expire, func(e Expiry) bool { return strings.HasPrefix(key, e.Prefix) })
}
