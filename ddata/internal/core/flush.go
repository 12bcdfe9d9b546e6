package core

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// deltaBuffer holds the local changes that haven't been sent yet, merged into one delta per key.
type deltaBuffer struct {
	items []Item
	at    map[string]int // index of each key's delta in items
	bytes int            // upper bound for the encoded size of items
}

func (n *deltaBuffer) add(i Item, retired *crdt.RetiredSets) {
	if at, known := n.at[i.Key]; known {
		n.items[at] = n.items[at].join(i, retired)
		return
	}
	if n.at == nil {
		n.at = map[string]int{}
	}
	n.at[i.Key] = len(n.items)
	n.items = append(n.items, i)
}

// take empties the buffer and returns its deltas, sorted by key.
func (n *deltaBuffer) take() []Item {
	all := n.items
	n.items, n.bytes = nil, 0
	if len(all) > 1000 {
		n.at = nil // a large map takes long to clear
	}
	clear(n.at)
	slices.SortFunc(all, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })
	return all
}

// Unsent reports whether Flush has anything to send (any), and whether a pending read or write is
// waiting for that flush (awaited).
func (c *Core) Unsent() (any, awaited bool) {
	awaited = len(c.unsent) > 0
	return awaited || len(c.deltas.items) > 0, awaited
}

// reserveDelta must be called before the operation that waits for delta begins. It sends the buffered
// deltas if they might exceed a message together with delta, because the buffer merges the deltas of
// a key, and the result can't be split.
func (c *Core) reserveDelta(now time.Time, delta Item, out *Output) {
	size := delta.sizeBound()
	if len(c.deltas.items) > 0 && c.deltas.bytes+size > c.cfg.ItemBytes {
		out.Add(c.Flush(now))
	}
	c.deltas.bytes += size
}

// buffer adds a delta to those that Flush sends.
func (c *Core) buffer(delta Item) {
	if len(c.peers)+len(c.weak)+len(c.unsent) == 0 {
		return // there is no receiver, and nodes that join later copy all data
	}
	c.deltas.add(delta, &c.retired)
}

// Flush sends the buffered deltas, and the requests of new reads, to the other nodes of this zone.
func (c *Core) Flush(now time.Time) (out Output) {
	for items := range c.batches(c.deltas.take(), &out) {
		c.broadcast(now, items, &out)
	}
	for _, o := range c.unsent {
		if !o.writing && !o.ended {
			c.read(now, o, &out)
		}
	}
	c.unsent = nil
	return out
}

// batches splits items into batches that each fit into one message. It skips any item that is too
// large for a message, and fails the pending writes of that item's key.
func (c *Core) batches(items []Item, out *Output) iter.Seq[[]Item] {
	return func(yield func([]Item) bool) {
		from, size := 0, 0
		var b []byte // scratch buffer for measuring the items
		for at, i := range items {
			b = i.append(b[:0])
			// The acknowledgement of a durable key waits for the store. Put other keys into
			// separate batches, so that they aren't delayed too.
			if at > from && (!c.fits(size, len(b)) || c.durable(i.Key) != c.durable(items[from].Key)) {
				if !yield(items[from:at:at]) {
					return
				}
				from, size = at, 0
			}
			size += len(b)
			if len(b) > c.cfg.ItemBytes {
				c.refuseOversized(i.Key, len(b), out)
				from, size = at+1, 0
			}
		}
		if from < len(items) {
			yield(items[from:])
		}
	}
}

func (c *Core) refuseOversized(key string, size int, out *Output) {
	err := c.oversized(key, size)
	out.Problems = append(out.Problems, err)
	for _, o := range c.unsent {
		if o.writing && !o.ended && o.key == key {
			c.end(o, fmt.Errorf("%w: %w", ErrNotEnough, err), out)
		}
	}
}

// broadcast sends the deltas in items, which must be sorted by key, to the other nodes of this
// zone. It requests acknowledgements only if a pending write is waiting for one of the deltas.
func (c *Core) broadcast(now time.Time, items []Item, out *Output) {
	var waiting []*operation
	for _, o := range c.unsent {
		if o.writing && !o.ended && o.request == nil && o.key <= items[len(items)-1].Key {
			waiting = append(waiting, o)
		}
	}
	unacknowledged := c.weak
	if len(waiting) > 0 {
		r := c.request(waiting...)
		r.msg = Write{r.number, items}
		c.ask(now, r, out)
	} else {
		unacknowledged = slices.Concat(c.peers, c.weak)
	}
	for _, peer := range unacknowledged {
		out.send(peer, Changes{Items: items})
	}
}
