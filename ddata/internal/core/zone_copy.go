package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// How long a node of a new zone waits for other zones, before it continues without their data.
const (
	// zoneDiscovery is how long it waits to learn that another zone exists.
	zoneDiscovery = 2 * time.Second
	// zoneAcceptance is how long it waits for a page from a reachable zone. Other zones ignore a
	// restarted zone until its former nodes have been silent for ten seconds.
	zoneAcceptance = 15 * time.Second
)

// zoneCopy tracks the initial copy that the nodes of a new zone make from another zone. Meanwhile a
// node isn't [Core.Ready], and doesn't count towards the level of a read. Writes don't wait. If the
// copy is abandoned, gossip delivers the data later.
type zoneCopy struct {
	began time.Time
	// until is the deadline for the next page. It is zero if no copy is in progress.
	until time.Time
	asked time.Time
	after string // last key received in the current pass over the keys
	// waiting lists the nodes of other zones that have answered while they were making such a copy
	// themselves. Their data is merged, but may be incomplete.
	waiting []membership.Node
	// incomplete is set if a page of the current pass came from one of those nodes.
	incomplete bool
}

// pullFromZone requests the next page of the data from a node of another zone, if this node is
// making its initial copy from other zones and a request is due. It ends the copy after its
// deadline, or if no reachable zone is left that may have the data.
func (c *Core) pullFromZone(now time.Time, out *Output) {
	z := &c.zoneCopy
	if z.until.IsZero() || !c.pulled {
		return
	}
	zones := c.crossZone.reachable()
	if z.after == "" {
		zones = slices.DeleteFunc(zones, z.isWaiting)
	}
	// An older zone may still be unknown, if this node knows no zone or only new ones.
	discovering := len(c.crossZone.zones) == 0 || len(z.waiting) > 0 && now.Sub(z.began) < zoneDiscovery
	switch {
	case !now.Before(z.until) || len(zones) == 0 && !discovering:
		c.endZoneCopy(now, out)
	case len(zones) > 0 && now.Sub(z.asked) >= c.cfg.ResendEvery:
		if z.asked.IsZero() {
			z.until = now.Add(zoneAcceptance)
		}
		bridges := zones[c.cfg.Random.IntN(len(zones))].Bridges
		z.asked = now
		out.send(bridges[c.cfg.Random.IntN(len(bridges))], Pull{z.after})
	}
}

// isWaiting reports whether the other zone is known to be new too.
func (z *zoneCopy) isWaiting(other Zone) bool {
	return slices.ContainsFunc(z.waiting, func(n membership.Node) bool { return slices.Contains(other.Nodes, n) })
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
	if m.ZoneWait > 0 {
		z.incomplete = true
		if !slices.Contains(z.waiting, from) {
			z.waiting = append(z.waiting, from)
		}
	}
	switch {
	case !m.More && z.incomplete: // begin another pass, with a zone that isn't new
		z.after, z.incomplete = "", false
	case !m.More:
		c.endZoneCopy(now, out)
	case len(m.Items) > 0 && m.Items[len(m.Items)-1].Key > z.after: // otherwise the page is a duplicate
		z.until, z.asked, z.after = now.Add(zoneAcceptance), now, m.Items[len(m.Items)-1].Key
		out.send(from, Pull{z.after})
	}
}

func (c *Core) endZoneCopy(now time.Time, out *Output) {
	c.zoneCopy = zoneCopy{}
	c.checkAll(now, out)
}
