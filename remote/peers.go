package remote

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/remote/internal/assoc"
)

const (
	maxPeers      = 10_000      // limit on the number of known peer addresses
	maxNonMembers = 7_500       // new clients and observers are refused at this many peers
	evictEvery    = time.Minute // minimum interval between attempts to evict idle peers
)

var errTooManyPeers = fmt.Errorf("%d addresses are known already, which is the limit", maxPeers)

// peers is the table of the other nodes that this node knows, by address.
type peers struct {
	*node
	owner peerOwner

	// all maps each address to its unique peer value. An entry disappears when nothing else refers
	// to the peer.
	all concurrent.WeakMap[string, peer]

	mu        sync.RWMutex
	kept      map[string]*peer // peers whose state must be retained, by address
	past      Traffic          // accumulated traffic of the peers that have been forgotten
	evictedAt time.Time        // time of the last attempt to evict idle peers
}

// peer returns the peer at addr, and creates it if necessary. It returns false if the table is
// full. Classes other than Member have a lower limit, so that they can't lock out members.
func (d *peers) peer(addr string, class Class) (*peer, bool) {
	if p := d.all.Get(addr); p != nil {
		return p, true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	most := maxPeers
	if class != Member {
		most = maxNonMembers
	}
	if d.all.Len() >= most && d.all.Get(addr) == nil {
		d.evictIdle()
		return nil, false
	}
	return d.all.GetOrMake(addr, func() *peer { return newPeer(d.node, d.owner, addr) }), true
}

// known returns the peer at addr, or nil if that peer has never been used or has been forgotten.
func (d *peers) known(addr string) *peer {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.kept[addr]
}

// sortedPeers returns the peers that are in use, sorted by address.
func (d *peers) sortedPeers() []*peer {
	d.mu.RLock()
	defer d.mu.RUnlock()
	sorted := make([]*peer, 0, len(d.kept))
	for _, addr := range slices.Sorted(maps.Keys(d.kept)) {
		sorted = append(sorted, d.kept[addr])
	}
	return sorted
}

func (d *peers) remember(p *peer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kept[p.addr] = p
}

// forget removes p from the peers that are in use, and adds its traffic counters to the node's
// total.
func (d *peers) forget(p *peer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.kept, p.addr)
	d.past.add(p.takeTraffic())
}

// evictIdle schedules an early check of all idle peers, so that those which no longer exist are
// forgotten. It doesn't wait for the result. The caller holds d.mu.
func (d *peers) evictIdle() {
	now := d.clock.Now()
	if !d.evictedAt.IsZero() && now.Sub(d.evictedAt) < evictEvery {
		return
	}
	d.evictedAt = now
	d.after(0, func() {
		all := d.sortedPeers()
		d.log().Warn().Int("peers", len(all)).Msg("too many nodes are known; looking for those that aren't used")
		for _, p := range all {
			p.post(func(a *assoc.Association, now time.Time) { a.PeerLimitReached(now, p.knownAlive()) })
		}
	})
}
