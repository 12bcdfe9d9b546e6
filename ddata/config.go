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
	// Role is the role of the nodes that have the data. Start fails on a node without it, and
	// a node with it that doesn't start the data is reported. Default: the nodes that call Start.
	Role string
	// OwnZone keeps the data in this node's zone, so that each zone has its own. It must be the
	// same on all nodes. Default: all zones of the cluster share the data.
	OwnZone bool
	// GossipEvery is the time between two comparisons with another node. Default 2 s. With
	// a higher value, lost changes are found later; with a lower one, there is more traffic
	// while nothing changes.
	GossipEvery time.Duration
	// Timeout limits reads and writes whose context has no deadline. Default 5 s.
	Timeout time.Duration
	// DeletedFor is how long a deleted key is remembered and can't be used again. Default
	// 24 h. A node or a zone that was cut off for half of that time may bring the key back. The
	// time counts from the deletion, so the nodes' clocks must agree to well within half of it.
	DeletedFor time.Duration
	// PruneAfter is how long a node must have been removed from the cluster before its traces
	// are removed from the data. Its changes stay. Default 1 h, or 24 h with durable
	// keys. With a lower value, less memory is lost to nodes that were replaced. With a higher
	// one, nodes that restart have more time to bring back changes that only they had stored:
	// after it, such changes may be lost. Nothing is removed while another zone is unreachable.
	PruneAfter time.Duration
	// Durable says which keys are kept in Store: those that begin with one of these texts.
	// They must be the same on all nodes, because only nodes that store a key can bring it
	// back. The keys are there again before a node that restarts takes part, also when all
	// nodes have stopped.
	// An Update of them returns when the change is stored, on as many nodes as its [Level]
	// requires. Default none.
	Durable []string
	// Store keeps the durable keys. It is required if there are any. Nodes may share one, such
	// as a database, or each has its own, such as a file. Keys that are stored but not durable
	// any more stay in it until a node has run for PruneAfter. A node removes nothing from it while
	// another node has other Durable, Expire or DeletedFor, nor for PruneAfter after that.
	Store Store
	// Expire limits how long keys are kept, or how many: for a cache that all nodes have. It
	// must be the same on all nodes. Default none.
	Expire []Expiry
	// KeyBytes is the size of a key with its value from which on the log warns of it, and again
	// each time it has doubled. Default 1 MiB. Large values are slow to compare and to copy, and
	// one of more than 64 MiB can't reach other nodes as a whole. Divide such values among
	// several keys, or raise the limit if they are meant to be large.
	KeyBytes int
	// AllBytes is the size of all keys together from which on the log warns, with the names of
	// the largest, and again each time it has doubled. Default 256 MiB. In memory, small values
	// take several times their size. Choose less if the nodes have little memory.
	AllBytes int
}

// Expiry limits the keys that begin with its Prefix. They can only be used with an
// [LWWRegister]. If several apply to a key, only the first does.
//
// A key is forgotten when After has passed since it was last set, by the nodes' clocks, or
// when there are more than KeysMax keys and the others were set later. Without After or
// KeysMax there is no such limit. Both are checked every [Config.GossipEvery]; until then,
// there may be an eighth more keys. Forgotten keys take no memory, and can be used again.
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

// expires reports whether a key has limits.
func (c Config) expires(key string) bool {
	return slices.ContainsFunc(c.Expire, func(e Expiry) bool { return strings.HasPrefix(key, e.Prefix) })
}
