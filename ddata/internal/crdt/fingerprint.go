package crdt

import (
	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// A [Keyed] counts as large if it has at least largeKeys keys, or if its keys total at least
// largeBytes.
const (
	largeKeys  = 256
	largeBytes = 16 << 10
)

// IsLarge reports whether v is a [Keyed] that is large enough to be hashed incrementally with a
// [Fingerprint]. Equal values give the same result.
func IsLarge(v Value) bool {
	k, ok := v.(Keyed)
	if !ok || k.entries.Len() >= largeKeys {
		return ok
	}
	size := 0
	for key := range k.entries.All() {
		size += len(key)
	}
	return size >= largeBytes
}

// Fingerprint computes the digest of successive versions of a [Keyed] incrementally, by hashing
// only the changed entries. The digest is the sum of the hashes of all entries and of the causal
// context. Nodes compare digests, so the calculation must not change between releases. The zero
// Fingerprint is ready for use.
type Fingerprint struct {
	entries treap.Map[cells]
	sum     uint64 // sum of the hashes of all entries
	size    int    // encoded size of all entries, in bytes
}

// Update advances f to the version k, and returns k's digest and encoded size.
func (f *Fingerprint) Update(k Keyed) (digest uint64, size int) {
	var b []byte
	for d := range treap.Diff(f.entries, k.entries) {
		if d.Old.same(d.New) {
			continue
		}
		if d.InOld {
			b = d.Old.append(wire.AppendString(b[:0], d.Key))
			f.sum, f.size = f.sum-xxhash.Sum64(b), f.size-len(b)
		}
		if d.InNew {
			b = d.New.append(wire.AppendString(b[:0], d.Key))
			f.sum, f.size = f.sum+xxhash.Sum64(b), f.size+len(b)
		}
	}
	f.entries = k.entries
	b = k.appendHeader(b[:0])
	return f.sum + xxhash.Sum64(b), f.size + len(b)
}
