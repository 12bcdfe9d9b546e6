package core

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// Item is a key together with its whole value, a delta or a tombstone.
type Item struct {
	Key string
	// Type is the name of the key's CRDT type. It must be the same on all nodes.
	Type string
	// Value is the whole value or a delta; nil if the key was deleted.
	Value crdt.Value
	// Deleted is when the key was deleted, in Unix nanoseconds; 0 if it has a value, or if the time
	// is unknown.
	Deleted int64
}

// deletedMark separates the type name from the deletion time in an encoded tombstone. The time is
// appended to the type name so that older releases can still read a store: they ignore the type of
// a deleted key, but preserve it.
const deletedMark = "\x00deleted "

func (i Item) append(b []byte) []byte {
	if i.Deleted != 0 {
		i.Type += deletedMark + strconv.FormatInt(i.Deleted, 10)
	}
	b = wire.AppendString(wire.AppendString(b, i.Key), i.Type)
	b = wire.AppendBool(b, i.Value != nil)
	if i.Value != nil {
		b = crdt.Append(b, i.Value)
	}
	return b
}

func readItem(r *wire.Reader) Item { return readItemLike(r, nil) }

// readItemLike reads an item whose value shares memory with like; see [crdt.ReadLike].
func readItemLike(r *wire.Reader, like crdt.Value) (i Item) {
	i.Key, i.Type = r.String(), r.String()
	if r.Bool() {
		i.Value = crdt.ReadLike(r, like)
	} else if typ, text, ok := strings.Cut(i.Type, deletedMark); ok {
		if at, err := strconv.ParseInt(text, 10, 64); err == nil && at != 0 {
			i.Type, i.Deleted = typ, at
		}
	}
	return i
}

// equal reports whether i and o have the same encoding.
func (i Item) equal(o Item) bool {
	return i.Key == o.Key && i.Type == o.Type && i.Deleted == o.Deleted && crdt.Equal(i.Value, o.Value)
}

// with returns a copy of i whose Value is v.
func (i Item) with(v crdt.Value) Item {
	i.Value = v
	return i
}

// join combines i with a later change of the same key. If either is a deletion, or they can't be
// merged, it returns later.
func (i Item) join(later Item, retired *crdt.RetiredSets) Item {
	if i.Value != nil && later.Value != nil {
		if both, err := i.Value.Merge(later.Value, retired); err == nil {
			later.Value = both
		}
	}
	return later
}

// entry is this node's data for a key.
type entry struct {
	Item
	own     uint64 // number of changes that this node has made to the key
	version uint64 // incremented at every local or remote change of the key
	// slot is the entry's index in Core.slots, the list of all entries. It is set to the constant
	// named dropped when the entry is removed.
	slot    int
	digest  uint64 // cached hash of the item; valid if hashed == version
	hashed  uint64
	size    int         // encoded size in bytes, as last measured
	grown   int         // upper bound for the bytes that merges have added since size was measured
	counted int         // bytes that this entry contributes to sizes.total
	large   *largeValue // comparison state of a large value; nil for other values
	// small is set if the value, when last hashed, didn't qualify for incremental hashing, which is
	// only used for large sets and maps.
	small  bool
	loaded bool // whether the key was in the store when this node started
	stale  bool // whether the entry is queued to have its hash recomputed
	// ageIndex is the entry's index in quota.keys, if its value counts towards a quota.
	ageIndex int32
}

// dropped is the value of entry.slot after the entry has been removed from the core.
const dropped = -1

// largeValue holds the extra state for comparing a large set or map (see [crdt.IsLarge]) with the
// copies on other nodes.
type largeValue struct {
	fingerprint crdt.Fingerprint
	// digest is the cached hash of the large value. It is valid while the field hashed equals the
	// entry's version.
	digest   uint64
	hashed   uint64
	compared uint64 // entry's version when last compared with a peer's copy
	// mismatches counts the consecutive comparisons in which a peer's digest of this value differed
	// from the local digest.
	mismatches int
	// reconciled is the version that the entry had when this node last began to reconcile the value
	// with another node's copy.
	reconciled uint64
	// fruitless counts the attempts to reconcile this value with another node's copy since the
	// value last changed.
	fruitless int
	// readReconciledAt is when a read last found that another node's copy of the value differs, and
	// began an exchange to find the differing elements.
	readReconciledAt time.Time
	history          history
}

// sum returns the hash of e's whole encoding. Unlike a fingerprint, this digest is understood by
// every release. Equal values have equal digests.
func (e *entry) sum() uint64 {
	if e.hashed != e.version {
		e.rehash(nil)
	}
	return e.digest
}

// rehash recomputes e's cached hash and encoded size. It encodes the item into buffer, and returns
// the buffer for reuse.
func (e *entry) rehash(buffer []byte) []byte {
	b := Item{Key: e.Key, Type: e.Type, Value: e.Value}.append(slices.Grow(buffer[:0], e.size))
	e.digest, e.hashed, e.size, e.grown = xxhash.Sum64(b), e.version, len(b), 0
	e.small = !crdt.IsLarge(e.Value)
	return b
}

// fingerprint returns a hash of e's value if that is a large set or map, and 0 otherwise. The hash
// is cached and updated incrementally, so unchanged elements aren't hashed again.
func (e *entry) fingerprint() uint64 {
	switch {
	case e.large != nil && e.large.hashed == e.version:
		return e.large.digest
	case e.small && e.hashed == e.version || !crdt.IsLarge(e.Value):
		e.large = nil
		return 0
	case e.large == nil:
		e.large = &largeValue{}
	}
	e.large.digest, e.size = e.fingerprintWith(&e.large.fingerprint)
	e.large.hashed, e.grown = e.version, 0
	return e.large.digest
}

// fingerprintWith returns the incremental digest of an item with a set or a map, and the length of
// its encoding.
func (i Item) fingerprintWith(f *crdt.Fingerprint) (digest uint64, size int) {
	k, _ := i.Value.(crdt.Keyed)
	digest, size = f.Update(k)
	header := Item{Key: i.Key, Type: i.Type}.append(nil)
	return max(digest+xxhash.Sum64(header), 1), len(header) + 1 + size
}

// digestFor returns the digest of e to compare with another node. If incremental is true, that node
// supports fingerprints, and the digest of a large value is its fingerprint.
func (e *entry) digestFor(incremental bool) uint64 {
	if incremental {
		if digest := e.fingerprint(); digest != 0 {
			return digest
		}
	}
	return e.sum()
}

// measure returns the length of the item's encoding.
func (e *entry) measure() int {
	if e.hashed != e.version {
		e.digestFor(true)
	}
	return e.size
}

// merge merges the value of i into that of e, and returns whether that changed the value.
func (e *entry) merge(i Item, retired *crdt.RetiredSets) (changed bool, err error) {
	if e.Type != i.Type {
		return false, fmt.Errorf("key %q is %s here and %s there: use a key for one type only", e.Key, e.Type, i.Type)
	}
	merged, err := e.Value.Merge(i.Value, retired)
	if err != nil {
		return false, fmt.Errorf("key %q: %w", e.Key, err)
	}
	changed = !crdt.Same(e.Value, merged)
	if changed {
		e.Value = merged
		e.grown += crdt.SizeBound(i.Value)
	}
	return changed, nil
}
