package core

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Expiry limits some keys with registers. A register knows when it was set, so all nodes
// come to the same result, and nothing needs to remain of a key that is gone: a key that is
// too old for one node is too old for the others.
type Expiry struct {
	// Prefix is how the keys begin.
	Prefix string
	// After is the age at which a key is forgotten, counted from when it was set; 0: never.
	After time.Duration
	// KeysMax is the largest number of keys; 0: no limit. Those set first are forgotten.
	KeysMax int
}

// expiryState is an Expiry with what a node knows about its keys.
type expiryState struct {
	Expiry
	keys   int   // number of keys
	oldest int64 // no key was set before
	cutoff int64 // while there is no room, keys set until then aren't taken
}

// limit returns the limits of a key, or nil.
func (c *Core) limit(key string) *expiryState {
	for _, l := range c.limits {
		if strings.HasPrefix(key, l.Prefix) {
			return l
		}
	}
	return nil
}

// refuses reports whether a value is too old to be taken.
func (l *expiryState) refuses(v crdt.Value, now time.Time) bool {
	r, ok := v.(crdt.Register)
	return ok && (l.After > 0 && r.Time <= now.Add(-l.After).UnixNano() || l.KeysMax > 0 && l.keys >= l.KeysMax && r.Time <= l.cutoff)
}

func (c *Core) countLimited(now time.Time, l *expiryState, v crdt.Value, out *Output) {
	if r, ok := v.(crdt.Register); ok {
		l.oldest = min(l.oldest, r.Time)
	}
	l.keys++
	if l.KeysMax > 0 && l.keys > l.KeysMax+l.KeysMax/8+1 { // otherwise it waits for expireAll
		c.expire(now, l, out)
	}
}

// expireAll applies the limits under which a key may be due.
func (c *Core) expireAll(now time.Time, out *Output) {
	for _, l := range c.limits {
		if l.oldest == math.MinInt64 || l.After > 0 && l.oldest <= now.Add(-l.After).UnixNano() || l.KeysMax > 0 && l.keys > l.KeysMax {
			c.expire(now, l, out)
		}
	}
}

// expire forgets the keys that are too old, and those for which there is no room.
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
