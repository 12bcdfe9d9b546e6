package remote

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/base/intern"
	"github.com/troupe-go/troupe/remote/internal/assoc"
)

const (
	maxPeers      = 10_000      // addresses
	maxNonMembers = 7_500       // addresses, if a client or an observer brings a new one
	evictEvery    = time.Minute // between two attempts to make room
)

var errTooManyPeers = fmt.Errorf("%d addresses are known already, which is the limit", maxPeers)

// peers are the other nodes that this one knows, by address.
type peers struct {
	*node
	host peerHost

	// all has one peer for each address, for as long as something refers to it.
	all intern.Map[string, peer]

	mu        sync.RWMutex
	kept      map[string]*peer // those about which there is something to remember
	past      Traffic          // with peers that have been forgotten
	evictedAt time.Time        // the last attempt to make room
}

// peer returns the peer at an address. It makes a new one if there is room for a node of that
// class: the last places are for members.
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
		d.makeRoom()
		return nil, false
	}
	return d.all.GetOrMake(addr, func() *peer { return newPeer(d.node, d.host, addr) }), true
}

// known returns the peer at an address if there is something to remember about it, or
// nil.
func (d *peers) known(addr string) *peer {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.kept[addr]
}

// sortedPeers returns the peers with something to remember, by address.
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

// forget lets go of a peer. Its counts stay in the total.
func (d *peers) forget(p *peer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.kept, p.addr)
	d.past.add(p.takeTraffic())
}

// makeRoom has idle peers checked earlier than usual. It is called with the lock, and
// returns before they are.
func (d *peers) makeRoom() {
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
