package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Constants for the warnings about large data.
const (
	largeMax = 5 // maximum number of large keys reported at a time
	mib      = 1 << 20
)

// Large is a warning that one key, or the data as a whole, has exceeded its size threshold.
type Large struct {
	// Bytes is the size of the key, or of all keys.
	Bytes int
	// Keys holds the key that the warning is about or, if All is set, the largest keys.
	Keys []KeyInfo
	// All is true if the warning is about the total size of all keys.
	All bool
	// Limit is the size in bytes of the largest value that can be sent whole.
	Limit int
}

// String returns the text of the warning for the log.
func (l Large) String() string {
	var keys []string
	for _, k := range l.Keys {
		keys = append(keys, fmt.Sprintf("%.100q (%s) takes %.1f MiB", k.Name, k.Type, float64(k.Bytes)/mib))
	}
	text := strings.Join(keys, ", ")
	if l.All {
		return fmt.Sprintf("the distributed data takes %.1f MiB on every node, and more in memory; of the largest keys, %s", float64(l.Bytes)/mib, text)
	}
	return fmt.Sprintf("the key %s; more than %.1f MiB can't reach other nodes as a whole, so divide it among several keys", text, float64(l.Limit)/mib)
}

// sizes tracks the encoded size of the data as of the last gossip, and which size warnings have
// been issued.
type sizes struct {
	total int
	// reported is the total size of the data at the last size warning. It is 0 while the size is
	// below the warning threshold, AllBytes.
	reported int
	// large maps each key that has reached KeyBytes to its size at the last warning, or to 0 before
	// the first warning.
	large map[string]int
}

// countSize measures e's encoded size, and updates the total size of the data and the set of large
// keys, on which the size warnings are based.
func (c *Core) countSize(e *entry) {
	s := &c.sizes
	if e.measure() == e.counted {
		return
	}
	s.total, e.counted = s.total+e.size-e.counted, e.size
	if e.size < c.cfg.KeyBytes {
		delete(s.large, e.Key)
	} else if _, known := s.large[e.Key]; !known {
		s.large[e.Key] = 0
	}
}

// checkSizes emits a warning when a key, or the data as a whole, has reached its size threshold, or
// has doubled since the last warning.
func (c *Core) checkSizes(out *Output) {
	s := &c.sizes
	for _, key := range slices.Sorted(maps.Keys(s.large)) {
		e, _ := c.entries.Get(key)
		if e.size >= max(2*s.large[key], c.cfg.KeyBytes) && len(out.Large) < largeMax { // the others follow in the next round
			out.Large = append(out.Large, Large{Bytes: e.size, Keys: []KeyInfo{e.info()}, Limit: c.cfg.ItemBytes})
			s.large[key] = e.size
		}
	}
	switch {
	case s.total < max(c.cfg.AllBytes, 1):
		s.reported = 0
	case s.total >= 2*s.reported:
		s.reported = s.total
		out.Large = append(out.Large, Large{Bytes: s.total, Keys: c.largest(), All: true})
	}
}

func (c *Core) largest() (keys []KeyInfo) {
	for _, e := range c.entries.All() {
		if len(keys) == largeMax && e.size <= keys[largeMax-1].Bytes {
			continue
		}
		keys = append(keys, e.info())
		slices.SortStableFunc(keys, func(a, b KeyInfo) int { return cmp.Compare(b.Bytes, a.Bytes) })
		keys = keys[:min(len(keys), largeMax)]
	}
	return keys
}

func (e *entry) info() KeyInfo { return KeyInfo{e.Key, e.Type, e.size} }
