package host

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/internal/warm"
)

// offers holds the warm states and backlogs of shards that have left this node, until their next
// hosts fetch them, or no state has moved for offerKept. Only the region's actor uses it.
type offers struct{ byShard map[uint32]offer }

// offerKept is how long a node that isn't leaving keeps an offer. A host that has just joined
// ignores its first grant, and fetches the states only when the coordinator has repeated the grant.
const offerKept = 5 * warm.Timeout

// fetchTimeout returns how long the former and the next host of a shard wait for each other while
// nothing arrives.
func fetchTimeout(sys *actor.System) time.Duration {
	return max(warm.Timeout, transit.Silence(sys, actor.PhaseClusterShardingRegion))
}

type offer struct {
	epoch   actor.Epoch
	states  States
	backlog []Message
	since   time.Time
	timeout time.Duration // how long to wait for the next host while nothing arrives from it
	overdue bool          // set once a leaving node should no longer wait for the next host
	// doubted is set if another host may have run the shard since. Only a host that the coordinator
	// has already sent here may then fetch the offer, because the states might be outdated for others.
	doubted bool
}

// add offers the states and the backlog of a shard that has stopped. It returns the offer that it
// replaces, which may be empty.
func (o *offers) add(ctx *actor.Context, shard uint32, epoch actor.Epoch, states States, backlog []Message) (replaced offer) {
	if len(states.ByID) == 0 && len(backlog) == 0 {
		return offer{}
	}
	if o.byShard == nil {
		o.byShard = map[uint32]offer{}
	}
	replaced = o.byShard[shard]
	o.byShard[shard] = offer{epoch: epoch, states: states, backlog: backlog, since: ctx.Now(), timeout: fetchTimeout(ctx.System())}
	return replaced
}

// Offers reports whether this node has states of a shard that it has hosted under an epoch.
func (o *offers) Offers(shard uint32, epoch actor.Epoch) bool {
	found, ok := o.byShard[shard]
	return ok && found.epoch == epoch
}

// OffersAny reports whether any states have waited for their next host for less than fetchTimeout.
func (o *offers) OffersAny() bool {
	for _, found := range o.byShard { //det:ok the order doesn't affect the result
		if !found.overdue {
			return true
		}
	}
	return false
}

// OpenOffers returns, in the order of the shards, the offers whose shards can't have had a later host.
//
// A next host gives up on a silent node after fetchTimeout, and starts the entities cold. This node
// may never hear of that, for example if it was paused. So all of an offer's age counts here.
func (o *offers) OpenOffers(now time.Time) iter.Seq2[uint32, actor.Epoch] {
	return func(yield func(uint32, actor.Epoch) bool) {
		for _, shard := range slices.Sorted(maps.Keys(o.byShard)) {
			found := o.byShard[shard]
			if !found.doubted && now.Sub(found.since) < found.timeout && !yield(shard, found.epoch) {
				return
			}
		}
	}
}

// NoteHost records that a shard has started under an epoch, on any node.
func (o *offers) NoteHost(shard uint32, epoch actor.Epoch) {
	if found, ok := o.byShard[shard]; ok && found.epoch.Older(epoch) {
		found.doubted = true
		o.byShard[shard] = found
	}
}

// DoubtOffers records that any shard may have run on a node that can no longer report it. It reports
// whether that has closed an open offer.
func (o *offers) DoubtOffers() (changed bool) {
	for shard, found := range o.byShard { //det:ok each offer is updated by itself
		changed = changed || !found.doubted
		found.doubted = true
		o.byShard[shard] = found
	}
	return changed
}

// expireOffers removes and returns the offers that haven't been fetched in time. waited returns how
// much of an offer's age counts.
func (o *offers) expireOffers(now time.Time, waited func(age time.Duration) time.Duration) []offer {
	for shard, found := range o.byShard { //det:ok each offer is updated by itself
		found.overdue = waited(now.Sub(found.since)) >= found.timeout
		o.byShard[shard] = found
	}
	return o.removeOffers(func(found offer) bool { return waited(now.Sub(found.since)) >= max(offerKept, 2*found.timeout) })
}

// removeOffers removes and returns the matching offers.
func (o *offers) removeOffers(match func(offer) bool) (removed []offer) {
	for _, shard := range slices.Sorted(maps.Keys(o.byShard)) {
		if found := o.byShard[shard]; match(found) {
			removed = append(removed, found)
			delete(o.byShard, shard)
		}
	}
	return removed
}
