package core

import "strings"

// KeyInfo describes a key.
type KeyInfo struct {
	Name string
	// Type is the name of the key's CRDT type, such as "ORSet of string".
	Type string
	// Bytes is the encoded size of the key's name and value.
	Bytes int
}

// Page returns, in sorted order, up to limit keys that begin with prefix and are greater than
// after. It skips deleted keys. more reports whether further keys match.
func (c *Core) Page(prefix, after string, limit int) (page []KeyInfo, more bool) {
	for key, e := range c.entries.From(max(prefix, after)) {
		switch {
		case !strings.HasPrefix(key, prefix):
			return page, false
		case key == after || e.Value == nil:
		case len(page) == limit:
			return page, true
		default:
			e.measure()
			page = append(page, e.info())
		}
	}
	return page, false
}

// Len returns the number of keys, including tombstones.
func (c *Core) Len() int { return c.entries.Len() }

// Replicas returns how many nodes of this zone replicate the data, including this node if it is Up.
func (c *Core) Replicas() int {
	n := len(c.peers)
	if c.up {
		n++
	}
	return n
}
