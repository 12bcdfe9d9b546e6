package core

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Limits for a message that compares keys, and for a page.
const (
	digestsMax = 2000
	pageKeys   = 2000
	pageBytes  = 1 << 20
)

func partOf(key string, parts uint32) uint32 { return uint32(xxhash.Sum64String(key) % uint64(parts)) }

// compare sends another node the digests of one part of the keys. The next call uses the
// next part.
func (c *Core) compare(now time.Time, out *Output) {
	if c.entries.Len() == 0 {
		return
	}
	parts := c.parts()
	c.part = (c.part + 1) % parts
	digests := c.digests(now, c.part, parts) // which also measures the values, see checkSizes
	if len(c.peers) > 0 {
		out.send(c.peers[c.cfg.Random.IntN(len(c.peers))], digests)
	}
}

// parts returns into how many parts this node divides its keys.
func (c *Core) parts() uint32 { return uint32(c.entries.Len()/digestsMax + 1) }

// digests returns the digests of one part of the keys.
func (c *Core) digests(now time.Time, part, parts uint32) Digests {
	m := Digests{Part: part, Parts: parts}
	for key, e := range c.entries.All() {
		if (parts == 1 || partOf(key, parts) == part) && c.advertises(now, e) {
			m.Keys = append(m.Keys, Digest{key, e.sum()})
		}
	}
	return m
}

// advertises reports whether nodes that don't know a key should hear of it. If it was deleted long ago,
// they have already forgotten the deletion, as this node soon will. They must not begin anew.
func (c *Core) advertises(now time.Time, e *entry) bool {
	return e.Value != nil || now.Sub(e.deleted) < c.cfg.DeletedFor/2
}

// answerDigests compares the digests of another node with this node's data. It sends the values
// that differ, and asks for the other node's.
func (c *Core) answerDigests(now time.Time, from membership.Node, m Digests, out *Output) {
	theirs := make(map[string]uint64, len(m.Keys))
	var want, differ []string
	for _, d := range m.Keys {
		theirs[d.Key] = d.Sum
		if e, ok := c.entries.Get(d.Key); !ok || e.sum() != d.Sum {
			want = append(want, d.Key)
		}
	}
	for key, e := range c.entries.All() {
		if m.Parts > 1 && partOf(key, m.Parts) != m.Part {
			continue
		}
		sum, ok := theirs[key]
		if ok && sum != e.sum() || !ok && c.advertises(now, e) {
			differ = append(differ, key)
		}
	}
	if len(want) > 0 {
		out.send(from, Want{want})
	}
	if items := c.items(differ); len(items) > 0 {
		out.send(from, Changes{items})
	}
}

// pull asks another node for the next page of its data, if this node is new. If all are,
// there is nothing from before that it must have.
func (c *Core) pull(now time.Time, out *Output) {
	if c.pulled || len(c.peers) == 0 || c.source != (membership.Node{}) && now.Sub(c.asked) < c.cfg.ResendEvery {
		return
	}
	others := slices.DeleteFunc(slices.Clone(c.peers), func(n membership.Node) bool { return slices.Contains(c.newPeers, n) })
	if len(others) == 0 {
		c.pulled = true
		return
	}
	// If the last node didn't answer, this probably picks another one.
	c.source = others[c.cfg.Random.IntN(len(others))]
	c.asked = now
	out.send(c.source, Pull{c.after})
}

func (c *Core) page(after string) Page {
	p := Page{New: !c.pulled}
	if p.New {
		return p
	}
	size := 0
	for key, e := range c.entries.From(after) {
		if key == after {
			continue
		}
		if len(p.Items) == pageKeys || size >= pageBytes {
			p.More = true
			break
		}
		e.sum()
		p.Items, size = append(p.Items, e.Item), size+e.size
	}
	return p
}

// mergePage merges a page and asks for the next one.
func (c *Core) mergePage(now time.Time, from membership.Node, m Page, out *Output) {
	if c.pulled || from != c.source {
		return
	}
	if m.New {
		c.newPeers, c.source = append(c.newPeers, from), membership.Node{}
		c.pull(now, out)
		c.checkAll(now, out)
		return
	}
	if !c.mergeAll(now, from, m.Items, out) {
		return // and ask for the page again
	}
	if len(m.Items) > 0 {
		c.after = m.Items[len(m.Items)-1].Key
	}
	if !m.More {
		c.pulled = true
		c.checkAll(now, out)
		return
	}
	c.asked = now
	out.send(from, Pull{c.after})
}
