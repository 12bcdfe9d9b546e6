package core

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// pull requests the next page of this node's initial copy from a random peer, unless the copy is
// complete or a recent request is outstanding. If all peers are new too, the zone has no existing
// data, and the copy counts as complete.
func (c *Core) pull(now time.Time, out *Output) {
	if c.pulled || len(c.peers) == 0 || c.source != (membership.Node{}) && now.Sub(c.asked) < c.pullTimeout() {
		return
	}
	others := without(c.peers, func(n membership.Node) bool { return slices.Contains(c.newPeers, n) })
	if len(others) == 0 {
		c.startEmptyZone(now)
		return
	}
	if reachable := without(others, c.isUnreachable); len(reachable) > 0 {
		others = reachable
	}
	// If the last node didn't answer, this probably picks another one.
	c.source = others[c.cfg.Random.IntN(len(others))]
	c.asked = now
	c.pulls++
	if c.pulls == 1 {
		c.firstAsked = now
	}
	out.send(c.source, Pull{c.after})
}

// pullTimeout returns how long to wait for a page of the initial copy before asking again. The
// timeout grows with the duration of the previous page, and with the number of attempts for the
// current page.
func (c *Core) pullTimeout() time.Duration {
	return min(max(c.cfg.ResendEvery*time.Duration(max(1, c.pulls-1)), 2*c.pageTook), 8*c.cfg.ResendEvery)
}

// answerPull sends a page, preceded by the sets of retired replicas that its values refer to. A new
// node of release 0.6 would request only one set each time that it receives the page.
func (c *Core) answerPull(from membership.Node, m Pull, out *Output) {
	p := c.page(m.After)
	var sets []uint64
	for _, i := range p.Items {
		sets = append(sets, setsOf(i.Value)...)
	}
	for _, set := range distinct(sets) {
		c.sendRetired(from, set, out)
	}
	out.send(from, p)
}

// page builds the reply to a [Pull], with the items whose keys are greater than after. Items that
// are too large for a message are skipped, and listed in Omitted.
func (c *Core) page(after string) Page {
	p := Page{New: !c.pulled}
	if p.New {
		return p
	}
	size := 0
	for key, e := range c.entries.From(after) {
		switch {
		case key == after:
		case e.measure() > c.cfg.ItemBytes:
			p.Omitted = append(p.Omitted, key)
		case len(p.Items) == pageKeys || !c.fits(size, e.size):
			p.More = true
			return p
		default:
			p.Items, size = append(p.Items, e.Item), size+e.size
		}
	}
	p.Omitted = append(p.Omitted, slices.Sorted(maps.Keys(c.omitted))...)
	return p
}

// mergePage merges m, one page of the existing data that this new node is copying from a peer, and
// requests the next page. After the last page, it marks the copy as complete. If the sender is new
// too and has no data to offer, mergePage asks another peer.
func (c *Core) mergePage(now time.Time, from membership.Node, m Page, out *Output) {
	// A late page from a previous source is accepted.
	if c.pulled || from != c.source && (m.New || c.source == membership.Node{}) {
		return
	}
	if m.New {
		c.newPeers, c.source = append(c.newPeers, from), membership.Node{}
		c.pulls = 0
		c.pull(now, out)
		c.checkAll(now, out)
		return
	}
	for _, key := range m.Omitted {
		c.omit(key, from, out)
	}
	if !c.knownToPeer {
		c.knownToPeer = true
		defer c.checkAll(now, out)
	}
	if !c.mergeAll(now, from, m.Items, out) {
		return // pull requests the page again after its timeout
	}
	if !m.More {
		c.pulled = true
		c.checkAll(now, out)
		return
	}
	if len(m.Items) == 0 || m.Items[len(m.Items)-1].Key <= c.after {
		return // a duplicate reply to a repeated request
	}
	c.after, c.source, c.pageTook = m.Items[len(m.Items)-1].Key, from, now.Sub(c.firstAsked)
	c.asked, c.firstAsked, c.pulls = now, now, 1
	out.send(from, Pull{c.after})
}

// omit marks the local value of key as incomplete, because the given node has reported it as too
// large to copy.
func (c *Core) omit(key string, from membership.Node, out *Output) {
	if _, known := c.omitted[key]; known {
		return
	}
	if c.omitted == nil {
		c.omitted = map[string]membership.Node{}
	}
	c.omitted[key] = from
	out.Problems = append(out.Problems, c.Incomplete(key))
}

// zoneWait is how long the first node of a zone waits for the next page of keys while it copies the
// existing data from another zone. After that, it abandons the copy.
const zoneWait = 2 * time.Second

// zoneCopy tracks the initial copy that the first node of a zone makes from another zone. Only
// [Core.Ready] depends on this copy. Reads and writes never wait for other zones, and gossip
// delivers whatever the copy misses.
type zoneCopy struct {
	// until is the deadline for the initial copy of the data from another zone. It is zero if no
	// copy is in progress.
	until time.Time
	asked time.Time
	after string // last key received from the other zone so far
}

// startEmptyZone marks the initial copy as complete, because no node of this zone has existing
// data. If there are other zones, it starts a copy from them.
func (c *Core) startEmptyZone(now time.Time) {
	c.pulled = true
	if c.crossZone.unknown || len(c.crossZone.zones) > 0 {
		c.zoneCopy.until = now.Add(zoneWait)
	}
}

// pullFromZone requests the next page of the data from a node of another zone, if this node is
// making its initial copy from other zones and a request is due. It abandons the copy after its
// deadline, or if all other zones are unreachable.
func (c *Core) pullFromZone(now time.Time, out *Output) {
	z := &c.zoneCopy
	if z.until.IsZero() {
		return
	}
	switch zones := c.crossZone.reachable(); {
	case !now.Before(z.until) || len(zones) == 0 && !c.crossZone.unknown:
		*z = zoneCopy{}
	case len(zones) > 0 && now.Sub(z.asked) >= c.cfg.ResendEvery:
		if z.asked.IsZero() {
			z.until = now.Add(zoneWait + startGrace) // the first bridges asked may run no replicator
		}
		bridges := zones[c.cfg.Random.IntN(len(zones))].Bridges
		z.asked = now
		out.send(bridges[c.cfg.Random.IntN(len(bridges))], Pull{z.after})
	}
}

// mergeZonePage merges a page from another zone and asks for the next one.
func (c *Core) mergeZonePage(now time.Time, from membership.Node, m Page, out *Output) {
	z := &c.zoneCopy
	if z.until.IsZero() || m.New || !c.mergeAll(now, from, m.Items, out) {
		return
	}
	for _, key := range m.Omitted {
		c.omit(key, from, out)
	}
	if !m.More {
		*z = zoneCopy{}
	} else if len(m.Items) > 0 && m.Items[len(m.Items)-1].Key > z.after {
		// otherwise the page is a duplicate
		*z = zoneCopy{until: now.Add(zoneWait), asked: now, after: m.Items[len(m.Items)-1].Key}
		out.send(from, Pull{z.after})
	}
}
