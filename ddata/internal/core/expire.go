package core

import (
	"container/heap"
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

// expiryState is an expiry rule, together with this node's keys that match it.
type expiryState struct {
	Expiry
	// Clearing a missing key must be recorded, because another node may have a value for it. Such
	// keys have a quota of their own, or they would evict the keys that hold values.
	written, clearedUnset quota
}

// quota holds one class of keys, which together count against [Expiry.KeysMax].
type quota struct {
	keys byAge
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
	return ok && (l.After > 0 && r.Time <= now.Add(-l.After).UnixNano() || !known && l.KeysMax > 0 && len(q.keys) >= l.KeysMax && r.Time <= q.cutoff)
}

// countLimited records that the value of e, a key under rule l, has changed. was is its previous
// value, or nil if it had none.
func (c *Core) countLimited(now time.Time, l *expiryState, e *entry, was crdt.Value, out *Output) {
	r, ok := e.Value.(crdt.Register)
	if !ok {
		return
	}
	q := l.quotaOf(e.Value)
	if was != nil && l.quotaOf(was) == q {
		q.keys[e.ageIndex].set = r.Time
		heap.Fix(&q.keys, int(e.ageIndex))
		return
	}
	l.uncount(e, was)
	heap.Push(&q.keys, e)
	// A smaller excess is left to the periodic expireAll.
	if l.KeysMax > 0 && len(q.keys) > l.KeysMax+l.KeysMax/8+1 {
		c.expire(now, l, out)
	}
}

// uncount removes e from the quota towards which it has counted with the value v, if there is one.
func (l *expiryState) uncount(e *entry, v crdt.Value) {
	if _, ok := v.(crdt.Register); ok {
		heap.Remove(&l.quotaOf(v).keys, int(e.ageIndex))
	}
}

// expireAll removes expired and surplus keys.
func (c *Core) expireAll(now time.Time, out *Output) {
	for _, l := range c.limits {
		c.expire(now, l, out)
	}
}

// expire removes the keys under rule l that are older than l.After, and then evicts the oldest keys
// in excess of l.KeysMax. It doesn't visit the keys that stay.
func (c *Core) expire(now time.Time, l *expiryState, out *Output) {
	for _, q := range [...]*quota{&l.written, &l.clearedUnset} {
		dropOldest := func() {
			key := heap.Pop(&q.keys).(*entry).Key
			c.drop(key)
			out.Changed = append(out.Changed, key)
		}
		for l.After > 0 && len(q.keys) > 0 && q.keys[0].set <= now.Add(-l.After).UnixNano() {
			dropOldest()
		}
		for l.KeysMax > 0 && len(q.keys) > l.KeysMax {
			q.cutoff = q.keys[0].set
			dropOldest()
		}
	}
}

// agedKey is a key with the time of its last write, in Unix nanoseconds.
type agedKey struct {
	set int64
	*entry
}

// byAge implements [heap.Interface], with the oldest key on top. Keys of the same age are ordered by
// name, so that all nodes evict the same ones.
type byAge []agedKey

func (h byAge) Len() int { return len(h) }

func (h byAge) Less(i, j int) bool {
	return h[i].set < h[j].set || h[i].set == h[j].set && h[i].Key < h[j].Key
}

func (h byAge) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].ageIndex, h[j].ageIndex = int32(i), int32(j)
}

// Push adds x, an *entry that holds a register.
func (h *byAge) Push(x any) {
	e := x.(*entry)
	e.ageIndex, *h = int32(len(*h)), append(*h, agedKey{e.Value.(crdt.Register).Time, e})
}

// Pop removes the last element, and returns its *entry.
func (h *byAge) Pop() any {
	last := len(*h) - 1
	e := (*h)[last].entry
	*h = slices.Delete(*h, last, last+1)
	return e
}
