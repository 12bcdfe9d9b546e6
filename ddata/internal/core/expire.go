package core

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Expiry limits the age or the number of the keys with a given prefix, which must hold registers.
// Expired keys need no tombstones: a register carries the time of its last write, so all nodes
// independently decide to drop the same keys.
type Expiry struct {
	// Prefix selects the keys to which the limits apply.
	Prefix string
	// After is the time after its last write at which a key expires. Zero means never.
	After time.Duration
	// KeysMax is the maximum number of keys, beyond which the least recently set keys are evicted.
	// Zero means no limit. Keys that were cleared without having had a value are limited to the same
	// number, but separately.
	KeysMax int
}

// expiryState is an expiry rule, together with this node's statistics about the keys that match it.
type expiryState struct {
	Expiry
	oldest int64 // lower bound on the keys' write times, in Unix nanoseconds
	// Clearing a missing key must be recorded, because another node may have a value for it. Such
	// keys have a quota of their own, or they would evict the keys that hold values.
	written, clearedUnset quota
}

// quota counts one class of keys against [Expiry.KeysMax].
type quota struct {
	keys int
	// cutoff is the write time of the key that was evicted last. While KeysMax is reached, incoming
	// values that aren't newer are ignored.
	cutoff int64
}

// quotaOf returns the quota towards which a key with the value v counts.
func (l *expiryState) quotaOf(v crdt.Value) *quota {
	if r, _ := v.(crdt.Register); r.ClearedUnset() {
		return &l.clearedUnset
	}
	return &l.written
}

// limit returns the first expiry rule that matches key, or nil.
func (c *Core) limit(key string) *expiryState {
	for _, l := range c.limits {
		if strings.HasPrefix(key, l.Prefix) {
			return l
		}
	}
	return nil
}

// refuses reports whether the incoming value v should be ignored, because it has already expired or
// would be evicted immediately. known is true if this node has the key. v may then have to replace
// an older value, so only its age matters.
func (l *expiryState) refuses(v crdt.Value, known bool, now time.Time) bool {
	r, ok := v.(crdt.Register)
	q := l.quotaOf(v)
	return ok && (l.After > 0 && r.Time <= now.Add(-l.After).UnixNano() || !known && l.KeysMax > 0 && q.keys >= l.KeysMax && r.Time <= q.cutoff)
}

// countLimited records that a key under rule l now has the value v. was is its previous value, or
// nil if the key is new.
func (c *Core) countLimited(now time.Time, l *expiryState, was, v crdt.Value, out *Output) {
	q := l.quotaOf(v)
	if was != nil {
		l.quotaOf(was).keys--
	} else if r, ok := v.(crdt.Register); ok {
		l.oldest = min(l.oldest, r.Time)
	}
	q.keys++
	// A smaller excess is left to the periodic expireAll.
	if l.KeysMax > 0 && q.keys > l.KeysMax+l.KeysMax/8+1 {
		c.expire(now, l, out)
	}
}

// expireAll removes expired and surplus keys. It skips the rules whose statistics show that there
// is nothing to remove.
func (c *Core) expireAll(now time.Time, out *Output) {
	for _, l := range c.limits {
		surplus := l.KeysMax > 0 && max(l.written.keys, l.clearedUnset.keys) > l.KeysMax
		if l.oldest == math.MinInt64 || l.After > 0 && l.oldest <= now.Add(-l.After).UnixNano() || surplus {
			c.expire(now, l, out)
		}
	}
}

// agedKey is a key with the time of its last write, in Unix nanoseconds.
type agedKey struct {
	key string
	set int64
}

// expire removes the keys under rule l that are older than l.After, and then evicts the oldest keys
// in excess of l.KeysMax.
func (c *Core) expire(now time.Time, l *expiryState, out *Output) {
	var written, clearedUnset []agedKey
	var expired []string
	l.oldest = math.MaxInt64
	for key, e := range c.entries.From(l.Prefix) {
		if !strings.HasPrefix(key, l.Prefix) {
			break
		}
		r, ok := e.Value.(crdt.Register)
		switch {
		case !ok || c.limit(key) != l:
		case l.After > 0 && r.Time <= now.Add(-l.After).UnixNano():
			expired = append(expired, key)
		case r.ClearedUnset():
			clearedUnset, l.oldest = append(clearedUnset, agedKey{key, r.Time}), min(l.oldest, r.Time)
		default:
			written, l.oldest = append(written, agedKey{key, r.Time}), min(l.oldest, r.Time)
		}
	}
	expired = slices.Concat(expired, l.written.evict(written, l.KeysMax), l.clearedUnset.evict(clearedUnset, l.KeysMax))
	for _, key := range expired {
		c.drop(key)
	}
	out.Changed = append(out.Changed, expired...)
}

// evict takes all keys that count towards q, and returns the oldest ones in excess of keysMax. It
// counts the others.
func (q *quota) evict(all []agedKey, keysMax int) (evicted []string) {
	if keysMax > 0 && len(all) > keysMax {
		slices.SortStableFunc(all, func(a, b agedKey) int { return cmp.Compare(a.set, b.set) })
		for _, k := range all[:len(all)-keysMax] {
			evicted, q.cutoff = append(evicted, k.key), k.set
		}
	}
	q.keys = len(all) - len(evicted)
	return evicted
}
