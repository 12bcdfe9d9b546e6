package core

import (
	"bytes"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Change is one event of a durable queue. It holds the newly accepted messages, in order and
// encoded as [Stored], and the IDs of the newly confirmed messages.
type Change struct {
	Sent      []Item
	Confirmed []uint64
}

// Backlog is the state of a durable queue: the messages that are stored but not confirmed.
type Backlog struct {
	Last uint64          // the ID of the last message, confirmed or not
	Open map[uint64]Item // unconfirmed messages, by ID
}

// NewBacklog returns an empty backlog.
func NewBacklog() Backlog { return Backlog{Open: map[uint64]Item{}} }

// Unapplied returns the part of c that hasn't been applied to b yet. The result is empty if c is a
// duplicate.
func (b Backlog) Unapplied(c Change) Change {
	return Change{
		Sent:      slices.DeleteFunc(slices.Clone(c.Sent), func(i Item) bool { return i.ID <= b.Last }),
		Confirmed: slices.DeleteFunc(slices.Clone(c.Confirmed), func(id uint64) bool { return id <= b.Last && b.Open[id].ID == 0 }),
	}
}

// EndsWith reports whether items are the most recent messages in b, with identical content and all
// unconfirmed.
func (b Backlog) EndsWith(items []Item) bool {
	for _, i := range items {
		stored, ok := b.Open[i.ID].Msg.(Stored)
		if body, _ := i.Msg.(Stored); !ok || b.Open[i.ID].Entity != i.Entity || !bytes.Equal(stored, body) {
			return false
		}
	}
	return len(items) > 0 && items[len(items)-1].ID == b.Last
}

// IsEmpty reports whether the change has no effect.
func (c Change) IsEmpty() bool { return len(c.Sent)+len(c.Confirmed) == 0 }

// Apply returns the backlog that results from c. It modifies the map b.Open in place.
func (b Backlog) Apply(c Change) Backlog {
	for _, i := range c.Sent {
		b.Open[i.ID] = i
		b.Last = max(b.Last, i.ID)
	}
	for _, id := range c.Confirmed {
		delete(b.Open, id)
	}
	return b
}

// Items returns the unconfirmed messages, sorted by ID.
func (b Backlog) Items() []Item { return slices.SortedFunc(maps.Values(b.Open), byID) }

func appendItems(b []byte, items []Item) []byte {
	b = wire.AppendUvarint(b, uint64(len(items)))
	for _, i := range items {
		body, _ := i.Msg.(Stored)
		b = wire.AppendBytes(wire.AppendString(wire.AppendUvarint(b, i.ID), i.Entity), body)
	}
	return b
}

const minItem = 3 // minimum size of a stored item, in bytes

func readItems(r *wire.Reader) []Item {
	items := make([]Item, r.Count(minItem))
	for at := range items {
		items[at] = Item{ID: r.Uvarint(), Entity: r.String(), Msg: Stored(slices.Clone(r.Bytes()))}
	}
	return items
}

// AppendWire implements codec's encoding.
func (c Change) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(appendItems(b, c.Sent), uint64(len(c.Confirmed)))
	for _, id := range c.Confirmed {
		b = wire.AppendUvarint(b, id)
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (c *Change) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	c.Sent = readItems(r)
	c.Confirmed = make([]uint64, r.Count(1))
	for at := range c.Confirmed {
		c.Confirmed[at] = r.Uvarint()
	}
	return r.Done()
}

// AppendWire implements codec's encoding.
func (b Backlog) AppendWire(_ codec.Scope, out []byte) ([]byte, error) {
	return appendItems(wire.AppendUvarint(out, b.Last), b.Items()), nil
}

// DecodeWire implements codec's decoding.
func (b *Backlog) DecodeWire(_ codec.Scope, in []byte) error {
	r := wire.NewReader(in)
	*b = Backlog{Last: r.Uvarint(), Open: map[uint64]Item{}}
	for _, i := range readItems(r) {
		b.Open[i.ID] = i
	}
	return r.Done()
}
