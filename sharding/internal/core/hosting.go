package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// hosting is a region's record of one shard that it hosts.
type hosting struct {
	epoch    actor.Epoch
	stopping bool
	must     bool // the hand-off can't be cancelled, even if entities don't stop
	// kept is set if the shard couldn't be stopped and the coordinator hasn't yet acknowledged that
	// it stays here.
	kept    bool
	next    *HostShard // newer grant under which the shard restarts once it has stopped
	urgency Urgency    // how quickly the shard's entities must stop
	awaits  []Home     // linger groups that still run some of this shard's entities
	load    measured
}

// stop stops all entities of a hosted shard, without permitting any to linger. If urgency is Forced
// or Void, they don't handle their mailboxes first.
func (r *Region) stop(shard uint32, urgency Urgency) {
	h, now := r.hosted[shard], urgency >= Forced
	h.urgency = max(h.urgency, urgency)
	if !h.stopping || now {
		h.stopping = true
		r.do(StopShard{Shard: shard, Now: now})
	}
}

// ShardStopped notifies the region that all entities of shard have stopped. The region gives up the
// grant, and informs the coordinator.
func (r *Region) ShardStopped(now time.Time, shard uint32) {
	h := r.hosted[shard]
	if h == nil {
		return
	}
	delete(r.hosted, shard)
	if home, open := r.Home(shard); open && home == r.Self {
		r.hold(shard, unknown) // the shard stopped unexpectedly
	}
	if r.ended {
		return
	}
	r.giveUp(Grant{Shard: shard, Epoch: h.epoch}, false)
	if h.next != nil {
		r.host(now, *h.next)
	}
	r.leaveIfEmpty()
}

// refuse tells the coordinator that the region doesn't host a shard under the grant, and
// never will.
func (r *Region) refuse(g Grant) {
	r.giveUp(g, r.hosted[g.Shard] == nil && r.revoked[g.Shard].Older(g.Epoch))
}

// giveUp records that grant g must never be used again, and reports [Stopped] to the coordinator.
// unused is true if the region never hosted the shard under g.
func (r *Region) giveUp(g Grant, unused bool) {
	if r.revoked[g.Shard].Older(g.Epoch) {
		r.revoked[g.Shard] = g.Epoch
	}
	r.answer(Stopped{Header: r.header(), Grant: g, Unused: unused, Lingers: r.hasLingerGroup(g)})
}

func (r *Region) granted(now time.Time, m HostShard) {
	g := m.Grant
	h := r.hosted[g.Shard]
	switch {
	case h != nil && h.epoch == g.Epoch:
		r.answer(Started{Header: r.header(), Grant: g})
	case h != nil && g.Epoch.Older(h.epoch):
		r.refuse(g)
	case h == nil || r.leaving || r.draining || r.proxy():
		r.host(now, m)
	default:
		// This is a newer grant for a shard that runs here. Entities receive their epoch when they
		// start, so they must be restarted.
		h.next, h.must = &m, true
		r.hold(g.Shard, held)
		r.stop(g.Shard, Soon)
	}
}

// host starts the shard that m grants, unless the region must refuse or postpone the grant.
func (r *Region) host(now time.Time, m HostShard) {
	g := m.Grant
	if r.roster.Self().UpNumber == 0 || !r.registered {
		// Don't answer: the coordinator repeats the grant. There are two reasons. The
		// coordinator already knows that this node is Up, but other nodes may not; if the
		// coordinator crashed now, its successor might not wait for this node. And a
		// region that isn't registered may count as absent, so the shard could be granted
		// twice.
		return
	}
	if r.leaving || r.draining || r.proxy() || !r.revoked[g.Shard].Older(g.Epoch) {
		r.refuse(g)
		return
	}
	awaits := r.lingerGroupsOf(m)
	r.hosted[g.Shard] = &hosting{epoch: g.Epoch, awaits: awaits}
	r.warmUp.begin(now)
	r.do(StartShard{Grant: g, LingerGroups: slices.Clone(awaits)})
	r.answer(Started{Header: r.header(), Grant: g})
	r.open(g.Shard, r.Self)
}

// beginHandOff starts to buffer the messages for the shards in m, and notifies their owner that
// this region has sent its last message.
func (r *Region) beginHandOff(m BeginHandOff) {
	for _, s := range m.Shards {
		if r.valid(s) {
			r.hold(s, held)
		}
	}
	if m.Owner == r.Self {
		r.answer(Held{Header: r.header(), HandOff: m.ID, Region: r.Self})
		return
	}
	r.do(Send{To: m.Owner, Msg: LastSent{Header: Header{From: r.Self, Term: r.term}, HandOff: m.ID}})
}

func (r *Region) handOff(m HandOff) {
	g, must := m.Grant, m.Must
	h := r.hosted[g.Shard]
	if h == nil || h.epoch != g.Epoch {
		r.refuse(g)
		return
	}
	if h.kept && !must {
		// The coordinator sent this before it knew that the shard stays. Answer again, so
		// that the other regions send messages to the shard again.
		r.answer(Kept{Header: r.header(), Grant: g})
		return
	}
	h.must, h.kept = h.must || must, false
	r.hold(g.Shard, held)
	if !h.stopping {
		h.stopping = true
		r.do(StopShard{Shard: g.Shard, ByEntity: m.ByEntity})
	}
}

// ShardStuck notifies the region that some entities of the shard in g haven't stopped in time. The
// region cancels the stop and keeps hosting the shard, unless the hand-off is mandatory, for
// example because the node is leaving.
func (r *Region) ShardStuck(g Grant) {
	h := r.hosted[g.Shard]
	if h == nil || h.epoch != g.Epoch || !h.stopping || h.must || r.leaving || r.ended {
		return
	}
	h.stopping, h.kept, h.urgency = false, true, Unhurried
	r.do(ResumeShard{Shard: g.Shard})
	r.answer(Kept{Header: r.header(), Grant: g})
}

// ShardBusy notifies the region that some entities of the stopping shard in g are still working.
// The region cancels the stop and keeps hosting the shard, unless it is draining or leaving, or the
// hand-off is mandatory.
func (r *Region) ShardBusy(g Grant) {
	if !r.draining {
		r.ShardStuck(g)
	}
}

// arrivingEvery is the interval at which a leaving region reports to the coordinator from which
// nodes it is still receiving data.
const arrivingEvery = time.Second

// AwaitsMarkers reports whether the caller should check now from which nodes data is arriving, and
// pass those nodes to [Region.Arriving]. It returns true once per arrivingEvery while this region
// is leaving and waits for other regions to confirm, with [LastSent], that they have stopped
// sending to its shards. It must be called at each tick.
func (r *Region) AwaitsMarkers(now time.Time) bool {
	if !r.leaving {
		return false
	}
	waits := false
	for s, h := range r.hosted { //det:ok any one decides
		waits = waits || !h.stopping && r.places[s].mode == held
	}
	due := waits && !r.arrivingAt.IsZero() && !now.Before(r.arrivingAt)
	if !waits {
		r.arrivingAt = time.Time{}
	} else if due || r.arrivingAt.IsZero() {
		r.arrivingAt = now.Add(arrivingEvery)
	}
	return due
}

// Arriving tells the coordinator that data from the given node is still arriving, so that a
// hand-off waits longer for that node. The hand-off needs the node's [LastSent] marker, which
// follows its last message for the shard and may be queued behind that data.
func (r *Region) Arriving(from Node) {
	r.answer(Held{Header: r.header(), HandOff: stillArriving, Region: from})
}
