package crdt

import (
	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// Limits from which on a [Keyed] is large.
const (
	largeKeys  = 256
	largeBytes = 16 << 10
)

// IsLarge reports whether a value is worth a [Fingerprint]. Equal values give the same answer.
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

// Fingerprint is a digest of a [Keyed] that is kept up to date in time that follows the change: the sum
// of the hashes of all entries and of the context. Nodes compare it, so it must not change. The zero
// Fingerprint is ready for use.
type Fingerprint struct {
	entries treap.Map[cells]
	sum     uint64 // of the entries
	size    int    // of the entries
}

// Update returns the digest of a value, and the length of its encoding.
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
