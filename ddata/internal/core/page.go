package core

import "strings"

// KeyInfo describes a key.
type KeyInfo struct {
	Name string
	// Type is the type for which it is used, such as "ORSet of string".
	Type string
	// Bytes is how long its name and value are when they are sent to another node.
	Bytes int
}

// Page returns the first keys that begin with a prefix and come after another key, sorted:
// limit at most. Deleted keys are left out. more says that others follow.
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

// Len returns the number of keys, with deleted ones that are still remembered.
func (c *Core) Len() int { return c.entries.Len() }

// Replicas returns how many nodes have the data.
func (c *Core) Replicas() int {
	n := len(c.peers)
	if c.up {
		n++
	}
	return n
}
