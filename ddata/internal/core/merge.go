package core

import (
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// slot is an element of Core.slots: an entry with the hash of its key. Gossip scans that slice
// because this is much faster than walking the tree of entries.
type slot struct {
	hash    uint64
	summand uint64 // entry's contribution to the checksum of its partition
	*entry
}

func (s slot) in(part, parts uint32) bool { return s.hash%uint64(parts) == uint64(part) }

func (c *Core) insert(key string) *entry {
	// If the key existed before, continue from its stored version. Starting from 0 would make
	// isStored report new changes as stored.
	e := &entry{Item: Item{Key: key}, version: c.store.records[key].version, slot: len(c.slots)}
	c.entries.Set(key, e)
	c.slots = append(c.slots, slot{hash: xxhash.Sum64String(key), entry: e})
	return e
}

func (c *Core) drop(key string) {
	e, _ := c.entries.Get(key)
	c.sizes.total -= e.counted
	delete(c.sizes.large, key)
	delete(c.partSums.large, key)
	c.partSums.add(c.slots[e.slot].hash, -c.slots[e.slot].summand)
	last := len(c.slots) - 1
	c.slots[last].slot = e.slot
	c.slots[e.slot], c.slots[last] = c.slots[last], slot{}
	c.slots, e.slot = c.slots[:last], dropped
	c.entries.Delete(key)
	c.unsaved(key)
}

// newVersion must be called after every change of e, even if only its metadata changed. It
// increments the version, and schedules e for saving and rehashing.
func (c *Core) newVersion(e *entry) {
	e.version++
	c.unsaved(e.Key)
	c.partSums.outdate(e)
	if k, ok := e.Value.(crdt.Keyed); ok && e.large != nil {
		e.large.history.record(k)
	}
}

func (c *Core) changed(e *entry, out *Output) {
	c.newVersion(e)
	out.Changed = append(out.Changed, e.Key)
}

// merge merges an item from another node or the store into its key.
func (c *Core) merge(now time.Time, i Item, out *Output) error {
	e, _ := c.entries.Get(i.Key)
	return c.mergeInto(now, e, i, false, out)
}

// mergeInto merges i into e, the entry of its key. e is nil if the key is unknown. own is true if
// the change was made on this node.
func (c *Core) mergeInto(now time.Time, e *entry, i Item, own bool, out *Output) (err error) {
	l, known := c.limit(i.Key), e != nil
	switch {
	case i.Value == nil:
		e = c.mergeDeletion(now, e, i, out)
	case l != nil && !own && l.refuses(i.Value, known && e.Value != nil, now):
	case known && e.Value != nil:
		was := e.Value
		err = c.mergeValue(e, i, out)
		if l != nil {
			c.countLimited(now, l, e, was, out)
		}
	case !known || c.isFading(now, e.Deleted):
		if i.Value, err = crdt.Whole(i.Value, &c.retired); err != nil {
			return err
		}
		if known {
			c.deletions = c.deletions.Delete(deletionKey(e.Item))
		} else {
			e = c.insert(i.Key)
		}
		e.Item, e.grown = i, crdt.SizeBound(i.Value)
		c.changed(e, out)
		if l != nil {
			c.countLimited(now, l, e, nil, out)
		}
	}
	if own && err == nil && e != nil {
		e.own++
	}
	return err
}

func (c *Core) mergeValue(e *entry, i Item, out *Output) error {
	renamed := false
	if i.Type != e.Type && c.cfg.SameType != nil && c.cfg.SameType(i.Type, e.Type) {
		i.Type = min(i.Type, e.Type) // all nodes choose the same name, or their digests would differ
		e.Type, renamed = i.Type, i.Type != e.Type
	}
	changed, err := e.merge(i, &c.retired)
	if changed || renamed {
		c.changed(e, out)
	}
	return err
}

func (c *Core) mergeRemote(now time.Time, from membership.Node, i Item, out *Output) error {
	changed := len(out.Changed)
	err := c.merge(now, i, out)
	if len(out.Changed) > changed {
		c.forward(from, i, out)
	}
	return err
}

// mergeAll merges items that another node has sent. complete is false if an item couldn't be merged
// because its pruned metadata refers to a set of removed nodes that this node doesn't know.
// mergeAll then requests all such sets from the sender, and the items must be sent again.
func (c *Core) mergeAll(now time.Time, from membership.Node, items []Item, out *Output) (complete bool) {
	complete = true
	for _, i := range items {
		if err := c.mergeRemote(now, from, i, out); requestRetired(from, err, out) {
			complete = false
		} else if err != nil {
			out.Problems = append(out.Problems, err)
		}
	}
	return complete
}
