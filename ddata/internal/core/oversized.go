package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// A value must fit into one message, because it is sometimes sent whole. So a node that has peers
// refuses a change that makes a value larger than that.
//
// A value can still become oversized: on a node that is alone, or by merging the changes of several
// nodes. The nodes then exchange the differences if they can. If a node would need the whole value, it
// is told that its copy is incomplete, and its reads fail until the copies are equal again.

// ItemBytesWithin returns the size of the largest item that fits into a message and its envelope, if
// remoting sends at most remotingMax bytes.
func ItemBytesWithin(remotingMax int) int {
	limit := min(remotingMax, messageMax)
	return limit - min(limit/4, 64<<10)
}

// fits reports whether an item of next bytes may be added to a message that already holds size
// bytes.
func (c *Core) fits(size, next int) bool { return size < pageBytes && size+next <= c.cfg.ItemBytes }

// oversized returns the error for a value or delta that is too large for a message.
func (c *Core) oversized(key string, size int) error {
	return fmt.Errorf("%w: %d bytes of the key %s can't be sent to other nodes, because the limit is %d bytes; divide the value among several keys",
		codec.ErrTooLarge, size, wire.Excerpt(key), c.cfg.ItemBytes)
}

// checkFits returns an error if e is known to be too large for a message.
func (c *Core) checkFits(e *entry) error {
	if e.size > c.cfg.ItemBytes && e.measure() > c.cfg.ItemBytes {
		return c.oversized(e.Key, e.size)
	}
	return nil
}

// checkChange returns an error if the local change delta would make the value of e too large for
// other nodes. e is nil if the key is unknown. A change that doesn't enlarge the value is always
// allowed, so that an oversized value can be repaired.
func (c *Core) checkChange(e *entry, delta Item) error {
	if delta.Value == nil || !c.hasOtherReplicas() {
		return nil
	}
	// Measuring takes time in proportion to the value, so rule out nearly all changes by a bound.
	bound := len(delta.Key) + len(delta.Type) + itemHeaderMax + crdt.SizeBound(delta.Value)
	if e != nil {
		bound += e.size + e.grown
	}
	if bound <= c.cfg.ItemBytes {
		return nil
	}
	var was, merged crdt.Value
	var size int
	var err error
	if e == nil {
		size = len(delta.with(nil).append(nil)) + 1 // and the value's kind
		merged, err = crdt.Whole(delta.Value, &c.retired)
	} else {
		was = e.Value
		merged, err = was.Merge(delta.Value, &c.retired)
	}
	if err != nil {
		return nil //nolint:nilerr // merging the change reports this error
	}
	growth := crdt.Growth(was, merged)
	if growth <= 0 {
		return nil
	}
	if e != nil {
		size = e.measure()
	}
	if size+growth > c.cfg.ItemBytes {
		return c.oversized(delta.Key, size+growth)
	}
	return nil
}

// itemHeaderMax is an upper bound for the bytes that an item needs besides its key, type and value.
const itemHeaderMax = 32

// hasOtherReplicas reports whether another member of any zone may replicate the data.
func (c *Core) hasOtherReplicas() bool {
	return len(c.peers)+len(c.weak) > 0 || slices.ContainsFunc(c.crossZone.nodes, func(n membership.Node) bool { return !c.isAbsent(n) })
}

// omission records that this node lacks a part of a key's value, because the value was too large to
// be sent.
type omission struct {
	source membership.Node // node that has reported the value as too large
	// holdUntil is the time before which a comparison doesn't end the omission. The source may itself
	// lack the value, and then repeats its report in every round of gossip; see remindOfOmissions.
	holdUntil time.Time
}

// Incomplete returns an error if this node lacks the value of a key because it was too large to copy.
func (c *Core) Incomplete(key string) error {
	if o, ok := c.omitted[key]; ok {
		return fmt.Errorf("%w: the value of the key %s is too large to be copied from %s, so this node has only some of its changes; "+
			"shrink it there to %d bytes, and divide it among several keys", codec.ErrTooLarge, wire.Excerpt(key), o.source.Addr, c.cfg.ItemBytes)
	}
	return nil
}

// omit marks the local value of key as incomplete, because the given node has reported it as too
// large to copy.
func (c *Core) omit(key string, from membership.Node, out *Output) {
	if _, known := c.omitted[key]; known {
		return
	}
	if c.omitted == nil {
		c.omitted = map[string]omission{}
	}
	c.omitted[key] = omission{source: from}
	out.Problems = append(out.Problems, c.Incomplete(key))
}

// omissionReport returns the message that tells a node that it lacks changes of keys. It is an empty
// page of an initial copy, so nodes of release 0.10 can decode it, and ignore it unless they are
// copying.
func omissionReport(keys []string) Page { return Page{More: true, Omitted: keys} }

func (m Page) isOmissionReport() bool { return m.More && len(m.Items) == 0 && len(m.Omitted) > 0 }

// noteOmissions handles a message of [omissionReport].
func (c *Core) noteOmissions(now time.Time, from membership.Node, keys []string, out *Output) {
	for _, key := range keys {
		if e, ok := c.entries.Get(key); ok && e.Value == nil {
			continue // the sender hasn't heard of the deletion yet
		}
		c.omit(key, from, out)
		if o := c.omitted[key]; o.source == from {
			c.omitted[key] = omission{from, now.Add(2 * c.cfg.GossipEvery)}
		}
	}
}

// remindOfOmissions tells the nodes of this zone about the keys that another zone has reported as too
// large. Only bridges hear from other zones, and the other nodes can't notice the omission, because
// their copies equal those of the bridges.
func (c *Core) remindOfOmissions(out *Output) {
	if len(c.omitted) == 0 {
		return
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(c.omitted)), func(key string) bool { return !c.crossZone.has(c.omitted[key].source) })
	if len(keys) == 0 {
		return
	}
	for _, peer := range c.peers {
		out.send(peer, omissionReport(keys))
	}
}

// endOmission is called when the value of key equals that of the given node. It marks the value as
// complete if that node has reported it as too large, or if the reporting node is gone.
func (c *Core) endOmission(now time.Time, key string, from membership.Node) {
	if o, ok := c.omitted[key]; ok && !now.Before(o.holdUntil) && (o.source == from || !contains(c.members, o.source)) {
		delete(c.omitted, key)
	}
}
