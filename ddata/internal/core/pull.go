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

// answerPull sends a page, preceded by the sets of retired replicas that its values refer to.
// Otherwise the new node would have to request those sets, and then the page again.
func (c *Core) answerPull(now time.Time, from membership.Node, m Pull, out *Output) {
	p := c.page(m.After)
	p.ZoneWait, p.StoreWait = remaining(now, c.zoneCopy.until), remaining(now, c.restart.until)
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
	// The page lacks whatever its sender still waits for, so this node must wait for that too.
	if m.ZoneWait > 0 {
		c.zoneCopy = zoneCopy{began: now, until: now.Add(min(max(m.ZoneWait, zoneDiscovery), zoneAcceptance))}
	}
	if m.StoreWait > 0 {
		c.restart.until = now.Add(min(m.StoreWait, ReturnWithin))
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

// startEmptyZone marks the initial copy as complete, because no node of this zone has existing
// data. The data may still be in other zones, or in the stores of nodes that haven't started yet.
func (c *Core) startEmptyZone(now time.Time) {
	c.pulled = true
	if c.cfg.Durable != nil {
		c.restart.until = now.Add(ReturnWithin)
	}
	if c.crossZone.unknown || len(c.crossZone.zones) > 0 {
		c.zoneCopy = zoneCopy{began: now, until: now.Add(zoneDiscovery)}
	}
}

// remaining returns the time from now until a deadline that hasn't been processed yet, which is at
// least a millisecond. It returns 0 if there is no deadline.
func remaining(now, deadline time.Time) time.Duration {
	if deadline.IsZero() {
		return 0
	}
	return max(deadline.Sub(now), time.Millisecond)
}
