package core

import (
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
	// Zero means no limit.
	KeysMax int
}

// expiryState is an expiry rule, together with this node's statistics about the keys that match it.
type expiryState struct {
	Expiry
	keys   int   // number of keys that match the rule
	oldest int64 // lower bound on the keys' write times, in Unix nanoseconds
	// cutoff is the write time of the key that was evicted last. While KeysMax is reached, incoming
	// values that aren't newer are ignored.
	cutoff int64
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
// would be evicted immediately.
func (l *expiryState) refuses(v crdt.Value, now time.Time) bool {
	r, ok := v.(crdt.Register)
	return ok && (l.After > 0 && r.Time <= now.Add(-l.After).UnixNano() || l.KeysMax > 0 && l.keys >= l.KeysMax && r.Time <= l.cutoff)
}

func (c *Core) countLimited(now time.Time, l *expiryState, v crdt.Value, out *Output) {
	if r, ok := v.(crdt.Register); ok {
		l.oldest = min(l.oldest, r.Time)
	}
	l.keys++
	// A smaller excess is left to the periodic expireAll.
	if l.KeysMax > 0 && l.keys > l.KeysMax+l.KeysMax/8+1 {
		c.expire(now, l, out)
	}
}

// expireAll removes expired and surplus keys. It skips the rules whose statistics show that there
// is nothing to remove.
func (c *Core) expireAll(now time.Time, out *Output) {
	for _, l := range c.limits {
		if l.oldest == math.MinInt64 || l.After > 0 && l.oldest <= now.Add(-l.After).UnixNano() || l.KeysMax > 0 && l.keys > l.KeysMax {
			c.expire(now, l, out)
		}
	}
}

// expire removes the keys under rule l that are older than l.After, and then evicts the oldest keys
// in excess of l.KeysMax.
func (c *Core) expire(now time.Time, l *expiryState, out *Output) {
	type old struct {
		key string
		set int64
	}
	var kept []old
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
		default:
			kept, l.oldest = append(kept, old{key, r.Time}), min(l.oldest, r.Time)
		}
	}
	for _, key := range expired {
		c.drop(key)
	}
	l.keys, out.Changed = len(kept), append(out.Changed, expired...)
	if l.KeysMax == 0 || len(kept) <= l.KeysMax {
		return
	}
	slices.SortStableFunc(kept, func(a, b old) int { return int(min(1, max(-1, a.set-b.set))) })
	for _, k := range kept[:len(kept)-l.KeysMax] {
		c.drop(k.key)
		out.Changed = append(out.Changed, k.key)
		l.cutoff = k.set
	}
	l.keys = l.KeysMax
}
