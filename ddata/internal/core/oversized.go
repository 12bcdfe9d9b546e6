package core

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// Nodes normally exchange deltas, so a node that has peers refuses a change whose delta fits into no
// message. It also refuses to enlarge a value beyond [ValueBytesMax], because a node that joins needs
// the whole value.
//
// A value can still be oversized, which means too large for one message: if remoting has a lowered
// limit, if it grew on a node that was alone, or by merging the changes of several nodes. The nodes
// then exchange the differences if they can. If a node would need the whole value, it is told that its
// copy is incomplete, and its reads fail until its copy equals a complete one.

// ValueBytesMax is the size of the largest item that any configuration of remoting can send.
const ValueBytesMax = messageMax - envelopeBytes

// envelopeBytes is the space in a message that is reserved for everything but its items.
const envelopeBytes = 64 << 10

// ItemBytesWithin returns the size of the largest item that fits into a message and its envelope, if
// remoting sends at most remotingMax bytes.
func ItemBytesWithin(remotingMax int) int {
	limit := min(remotingMax, messageMax)
	return limit - min(limit/4, envelopeBytes)
}

// fits reports whether an item of next bytes may be added to a message that already holds size
// bytes.
func (c *Core) fits(size, next int) bool { return size < pageBytes && size+next <= c.cfg.ItemBytes }

// oversized returns the error for a value or delta that is too large for a message.
func (c *Core) oversized(key string, size int) error { return tooLarge(key, size, c.cfg.ItemBytes) }

func tooLarge(key string, size, limit int) error {
	return fmt.Errorf("%w: %d bytes of the key %s can't be sent to other nodes, because the limit is %d bytes; divide the value among several keys",
		codec.ErrTooLarge, size, wire.Excerpt(key), limit)
}

// checkFits returns an error if e is known to be too large for a message.
func (c *Core) checkFits(e *entry) error {
	if e.size > c.cfg.ItemBytes && e.measure() > c.cfg.ItemBytes {
		return c.oversized(e.Key, e.size)
	}
	return nil
}

// checkChange returns an error if other nodes couldn't receive the local change delta, or if it would
// enlarge the value of e beyond Config.ValueBytes. e is nil if the key is unknown.
func (c *Core) checkChange(e *entry, delta Item) error {
	if delta.Value == nil || !c.hasOtherReplicas() {
		return nil
	}
	// Measuring takes time in proportion to the value, so rule out nearly all changes by a bound.
	deltaBound, earlierBound := delta.sizeBound(), 0
	if e != nil {
		earlierBound = e.size + e.grown
	}
	if deltaBound <= c.cfg.ItemBytes && earlierBound+deltaBound <= c.cfg.ValueBytes {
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
	if e != nil {
		size = e.measure()
	}
	size += growth
	switch {
	case growth > 0 && size > c.cfg.ValueBytes: // shrinking is allowed, because it repairs the value
		return tooLarge(delta.Key, size, c.cfg.ValueBytes)
	case size <= c.cfg.ItemBytes:
		return nil // if the delta is too large, gossip sends the whole value
	}
	if n := len(delta.append(nil)); n > c.cfg.ItemBytes {
		return fmt.Errorf("%w: this change of the key %s has %d bytes, but a message to other nodes holds at most %d; "+
			"make smaller changes, or raise remote.Config.LargeMax on all nodes", codec.ErrTooLarge, wire.Excerpt(delta.Key), n, c.cfg.ItemBytes)
	}
	return nil
}

// sizeBound returns an upper bound for the encoded size of i. It is cheap for a delta.
func (i Item) sizeBound() int {
	const headerMax = 32 // bytes that an item needs at most besides its key, type and value
	return len(i.Key) + len(i.Type) + headerMax + crdt.SizeBound(i.Value)
}

// hasOtherReplicas reports whether another member of any zone may replicate the data.
func (c *Core) hasOtherReplicas() bool {
	return len(c.peers)+len(c.weak) > 0 || slices.ContainsFunc(c.crossZone.nodes, func(n membership.Node) bool { return !c.isAbsent(n) })
}

// Incomplete returns an error if this node lacks the value of a key because it was too large to copy.
func (c *Core) Incomplete(key string) error {
	source, ok := c.omitted[key]
	if !ok {
		return nil
	}
	remedy := fmt.Sprintf("shrink it there to %d bytes, and divide it among several keys", c.cfg.ItemBytes)
	if !contains(c.members, source) {
		remedy = fmt.Sprintf("that node is gone, so shrink the value to %d bytes on a node that can still read it; "+
			"if there is none, the value is lost: delete the key, and use another name", c.cfg.ItemBytes)
	}
	return fmt.Errorf("%w: the value of the key %s is too large to be copied from %s, so this node has only some of its changes; %s",
		codec.ErrTooLarge, wire.Excerpt(key), source.Addr, remedy)
}

// omit marks the local value of key as incomplete, because the given node has reported it as too
// large to copy.
func (c *Core) omit(key string, from membership.Node, out *Output) {
	if _, known := c.omitted[key]; known {
		return
	}
	if c.omitted == nil {
		c.omitted = map[string]membership.Node{}
	}
	c.omitted[key] = from
	out.Problems = append(out.Problems, c.Incomplete(key))
}

// omissionReport returns the message that tells a node that it lacks changes of keys. It has the
// form of an empty page of an initial copy.
func omissionReport(keys []string) Page { return Page{More: true, Omitted: keys} }

func (m Page) isOmissionReport() bool { return m.More && len(m.Items) == 0 && len(m.Omitted) > 0 }

// noteOmissions handles a message of [omissionReport].
func (c *Core) noteOmissions(from membership.Node, keys []string, out *Output) {
	for _, key := range keys {
		if e, ok := c.entries.Get(key); ok && e.Value == nil {
			continue // the sender hasn't heard of the deletion yet
		}
		c.omit(key, from, out)
	}
}

// remindOfOmissions tells the nodes of this zone about the keys that another zone has reported as too
// large. Only bridges hear from other zones, and the other nodes can't notice the omission, because
// their copies equal those of the bridges.
func (c *Core) remindOfOmissions(out *Output) {
	if len(c.omitted) == 0 {
		return
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(c.omitted)), func(key string) bool { return !c.crossZone.has(c.omitted[key]) })
	if len(keys) == 0 {
		return
	}
	for _, peer := range c.peers {
		out.send(peer, omissionReport(keys))
	}
}

// answerWant sends the values that another node has requested, or reports them as too large.
func (c *Core) answerWant(from membership.Node, m Want, out *Output) {
	// An incomplete copy can outgrow a message by collecting later deltas. Reporting it would fail
	// the reads of a node that has all those deltas. Reconciliation finds out what that node lacks.
	keys := slices.DeleteFunc(slices.Clone(m.Keys), func(key string) bool {
		_, incomplete := c.omitted[key]
		e, ok := c.entries.Get(key)
		return incomplete && ok && contains(c.greeted, from) && c.canOnlyReconcile(e)
	})
	c.sendValues(from, keys, out)
}

// canOnlyReconcile reports whether e is a set or a map that can be reconciled, but not sent whole.
func (c *Core) canOnlyReconcile(e *entry) bool {
	_, keyed := e.Value.(crdt.Keyed)
	return (keyed || crdt.Reconcilable(e.Value)) && c.checkFits(e) != nil
}

// A copyMark describes the copy of a value from which a digest was computed. Gossip adds it to the
// digest, because two incomplete copies can be equal, and must not take each other for complete.
type copyMark uint64

const (
	markComplete copyMark = iota
	markIncomplete
	// markAwaitsReceiver is for a copy that lacks changes of the node that receives the digest. Two
	// nodes can lack each other's changes, and are both complete once their copies are equal.
	markAwaitsReceiver
)

// markFor returns the mark for the digest of key in gossip to the given node.
func (c *Core) markFor(key string, to membership.Node) copyMark {
	switch source, incomplete := c.omitted[key]; {
	case !incomplete:
		return markComplete
	case source == to:
		return markAwaitsReceiver
	}
	return markIncomplete
}

// compareMarked reports whether the marked digest of the given node describes a value that equals e.
// If that proves that e is complete, it ends the omission of the key.
func (c *Core) compareMarked(e *entry, from membership.Node, digest uint64) (equal bool) {
	mark := copyMark(digest - e.digestFor(contains(c.greeted, from)))
	if mark == markComplete || mark == markAwaitsReceiver && c.omitted[e.Key] == from {
		c.endOmission(e.Key, from)
	}
	return mark <= markAwaitsReceiver
}

// endOmission is called when the value of key equals the complete copy of the given node. It marks
// the value as complete if that node has reported it as too large, or if the reporting node is gone.
func (c *Core) endOmission(key string, from membership.Node) {
	if source, ok := c.omitted[key]; ok && (source == from || !contains(c.members, source)) {
		delete(c.omitted, key)
	}
}
