package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// hosting is a shard that a region hosts.
type hosting struct {
	epoch    actor.Epoch
	stopping bool
	must     bool       // must be given up even if its entities don't stop
	kept     bool       // could not be stopped, and the coordinator hasn't confirmed that it knows
	next     *HostShard // grant to host the shard under once it has stopped
	urgency  Urgency    // of its stop
	awaits   []Home     // remnants
	load     measured
}

// stop stops a shard as a whole.
func (r *Region) stop(shard uint32, urgency Urgency) {
	h, now := r.hosted[shard], urgency >= Forced
	h.urgency = max(h.urgency, urgency)
	if !h.stopping || now {
		h.stopping = true
		r.do(StopShard{Shard: shard, Now: now})
	}
}

// ShardStopped says that all entities of a shard have stopped.
func (r *Region) ShardStopped(now time.Time, shard uint32) {
	h := r.hosted[shard]
	if h == nil {
		return
	}
	delete(r.hosted, shard)
	if home, open := r.Home(shard); open && home == r.Self {
		r.hold(shard, unknown) // it stopped without being told to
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

// giveUp is refuse for a grant that the region may have used.
func (r *Region) giveUp(g Grant, unused bool) {
	if r.revoked[g.Shard].Older(g.Epoch) {
		r.revoked[g.Shard] = g.Epoch
	}
	lingers := r.hasLingerGroup(g)
	if lingers && !r.byEntity {
		return // the coordinator would take the shard for stopped; it learns of the remnant from the registrations
	}
	r.answer(Stopped{Head: r.head(), Grant: g, Unused: unused, Lingers: lingers})
}

func (r *Region) granted(now time.Time, m HostShard) {
	g := m.Grant
	h := r.hosted[g.Shard]
	switch {
	case h != nil && h.epoch == g.Epoch:
		r.answer(Started{Head: r.head(), Grant: g})
	case h != nil && g.Epoch.Older(h.epoch):
		r.refuse(g)
	case h == nil || r.leaving || r.draining || r.proxy():
		r.host(now, m)
	default:
		// The entities know their epoch, so they must be restarted.
		h.next, h.must = &m, true
		r.hold(g.Shard, held)
		r.stop(g.Shard, Soon)
	}
}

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
	r.answer(Started{Head: r.head(), Grant: g})
	r.open(g.Shard, r.Self)
}

// beginHandOff has the messages of the shards held (buffered) during a hand-off, and tells their owner that the last message was sent.
func (r *Region) beginHandOff(m BeginHandOff) {
	for _, s := range m.Shards {
		if r.valid(s) {
			r.hold(s, held)
		}
	}
	if m.Owner == r.Self {
		r.answer(Held{Head: r.head(), HandOff: m.ID, Region: r.Self})
		return
	}
	r.do(Send{To: m.Owner, Msg: LastSent{Head: Head{From: r.Self, Term: r.term}, HandOff: m.ID}})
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
		r.answer(Kept{Head: r.head(), Grant: g})
		return
	}
	if len(h.awaits) > 0 && !r.byEntity {
		return // this coordinator wouldn't name the remnants to the next host, and repeats its order
	}
	h.must, h.kept = h.must || must, false
	r.hold(g.Shard, held)
	if !h.stopping {
		h.stopping = true
		r.do(StopShard{Shard: g.Shard, ByEntity: m.ByEntity})
	}
}

// ShardStuck says that some entities of a shard don't stop. The region continues to host
// the shard if it may.
func (r *Region) ShardStuck(g Grant) {
	h := r.hosted[g.Shard]
	if h == nil || h.epoch != g.Epoch || !h.stopping || h.must || r.leaving || r.ended {
		return
	}
	h.stopping, h.kept, h.urgency = false, true, MayBlock
	r.do(ResumeShard{Shard: g.Shard})
	r.answer(Kept{Head: r.head(), Grant: g})
}

// ShardBusy says that some entities of a shard that should stop still have work. The region continues to host the
// shard, unless it has to give up all its shards.
func (r *Region) ShardBusy(g Grant) {
	if !r.draining {
		r.ShardStuck(g)
	}
}

// arrivingEvery is how often a leaving region reports the nodes whose data still arrives.
const arrivingEvery = time.Second

// AwaitsMarkers reports whether the region leaves, and has waited for the markers of a hand-off long enough to call
// Arriving. It is called at each tick.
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

// Arriving tells the coordinator that data from a node has arrived lately, so its marker may be behind that data.
func (r *Region) Arriving(from Node) {
	r.answer(Held{Head: r.head(), HandOff: stillArriving, Region: from})
}
