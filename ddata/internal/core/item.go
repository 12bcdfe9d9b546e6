package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// Item is a key with a value or a change.
type Item struct {
	Key string
	// Type is the type for which the key is used. It must be the same on all nodes.
	Type string
	// Value is the whole value or a delta; nil if the key was deleted.
	Value crdt.Value
}

func (i Item) append(b []byte) []byte {
	b = wire.AppendString(wire.AppendString(b, i.Key), i.Type)
	if b = wire.AppendBool(b, i.Value != nil); i.Value != nil {
		b = crdt.Append(b, i.Value)
	}
	return b
}

func readItem(r *wire.Reader) (i Item) {
	i.Key, i.Type = r.String(), r.String()
	if r.Bool() {
		i.Value = crdt.ReadFrom(r)
	}
	return i
}

// join returns the item with a later change of the same key.
func (i Item) join(later Item, retired *crdt.RetiredSets) Item {
	if i.Value != nil && later.Value != nil {
		if both, err := i.Value.Merge(later.Value, retired); err == nil {
			later.Value = both
		}
	}
	return later
}

// deltaBuffer has the changes that weren't sent yet, one for each key.
type deltaBuffer struct {
	items []Item
	at    map[string]int // in items, by key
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

// take returns all changes, sorted by key, and leaves none.
func (n *deltaBuffer) take() []Item {
	all := n.items
	if n.items = nil; len(all) > 1000 {
		n.at = nil // a large map takes long to clear
	}
	clear(n.at)
	slices.SortFunc(all, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })
	return all
}

// entry is this node's data for a key.
type entry struct {
	Item
	own     uint64    // counts changes made on this node
	version uint64    // counts all changes
	deleted time.Time // when this node learned of the deletion; zero: not deleted
	digest  uint64    // of the value at version hashed
	hashed  uint64
	size    int // in bytes, at version hashed
}

// sum returns the digest of the value. Equal values have equal digests.
func (e *entry) sum() uint64 {
	if e.hashed != e.version {
		b := e.append(nil)
		e.digest, e.hashed, e.size = xxhash.Sum64(b), e.version, len(b)
	}
	return e.digest
}

// merge merges i into e, and returns whether that changed the value.
func (e *entry) merge(i Item, now time.Time, retired *crdt.RetiredSets) (changed bool, err error) {
	switch {
	case e.Value == nil: // deleted keys stay deleted until the deletion is forgotten
		return false, nil
	case i.Value == nil:
		e.Value, e.deleted = nil, now
		e.version++
		return true, nil
	case e.Type != i.Type:
		return false, fmt.Errorf("key %q is %s here and %s there: use a key for one type only", e.Key, e.Type, i.Type)
	}
	merged, err := e.Value.Merge(i.Value, retired)
	if err != nil {
		return false, fmt.Errorf("key %q: %w", e.Key, err)
	}
	if changed = !crdt.Same(e.Value, merged); changed {
		e.Value = merged
		e.version++
	}
	return changed, nil
}
