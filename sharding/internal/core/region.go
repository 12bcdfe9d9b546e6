package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

// RegionSettings are the parameters of a region.
type RegionSettings struct {
	Self   Node
	Shards uint32
	// Proxy prevents this node from hosting shards, whatever its roles.
	Proxy bool
	// Weight is the relative capacity of this node, up to WeightMax.
	Weight uint32
	// Retry is the interval at which unanswered messages are resent.
	Retry time.Duration
	// Refresh is the interval at which the region repeats its registration when nothing has
	// changed.
	Refresh time.Duration
	// Leased is set if the region may host shards only while it holds a lease.
	Leased bool
	// Failover allows the coordinator to reassign the region's shards as soon as its lease expires.
	// It requires Leased.
	Failover bool
	// Margin is the removal margin, which should equal the coordinator's.
	Margin time.Duration
	// NeverReady is set until the node has been ready once; see [Region.MarkReady].
	NeverReady bool
	// Measures is set if the region's actor reports shard loads with [Region.Measure].
	Measures bool
	// Journal is the id of the journal of the entities; empty if it is unknown.
	Journal string
}

// mode specifies how a region routes the messages that local senders address to a shard.
type mode uint8

const (
	unknown mode = iota // buffer messages: the shard's home is unknown
	held                // buffer messages: the shard is being handed off
	open
	closed // drop all messages for the shard from now on
)

// place is a region's routing entry for one shard. It is kept small because there may be very many
// shards.
type place struct {
	mode   mode
	wanted bool   // buffered messages are waiting for the shard's home to be known
	home   uint32 // index in Region.nodes of the shard's last known home
}

// Region is the state machine for one node's part in the sharding protocol: it tracks the homes of
// all shards, and the shards that the node hosts. Create one with [NewRegion]. It must survive
// restarts of its actor, so that it never obeys a coordinator that it knew to be replaced. It is
// not safe for concurrent use.
type Region struct {
	RegionSettings
	roster *roster.Roster

	seq         uint64
	term        actor.Epoch // epoch of the newest coordinator that the region knows
	termSeq     uint64      // sequence number of the current coordinator's last message
	coordinator Node        // node that runs the coordinator; zero if unknown
	registered  bool

	places []place
	wanted int             // number of shards whose messages are waiting for a home
	nodes  []Node          // distinct homes of shards, indexed by place.home
	index  map[Node]uint32 // position of each node in Region.nodes
	hosted map[uint32]*hosting
	// revoked holds, for each shard, the epoch of the newest grant that this region has given up or
	// refused. If such a grant arrives again, the region must refuse it, because the shard may be
	// running elsewhere.
	revoked      map[uint32]actor.Epoch
	lingerGroups map[Grant]Urgency
	warmUp       warmUp
	// entities is the number of running entities if there are so many (manyEntities) that only a
	// few shards should move at a time. Otherwise it is 0.
	entities uint32
	// leavesAtFullSpeed is set if the node's shutdown has too little time to hand off the shards in
	// small batches.
	leavesAtFullSpeed bool
	busy              []uint32 // hosted shards whose entities have long-running work

	// session identifies the current period in which the region holds its lease. It is 0 if the
	// region has no lease.
	session uint64

	mismatch             bool // the region was refused because its number of shards differs
	draining             bool // the region hands off its shards, but its node stays a member
	leaving, left, ended bool
	// saidProxy is set if the region's last registration told the coordinator that it is a proxy,
	// which hosts no shards.
	saidProxy bool
	released  bool // the coordinator has confirmed that this region owns no shards
	// withdrawn is set if the leaving region stops its shards without a hand-off, because no other
	// host can accept them.
	withdrawn bool

	registerAt time.Time
	unanswered int // number of unanswered registrations, for the retry backoff
	askAt      time.Time
	warnAt     time.Time
	// arrivingAt is when a leaving region next checks which nodes are still sending data to it; see
	// AwaitsMarkers.
	arrivingAt time.Time

	effects []Effect
}

// NewRegion returns a region that doesn't know any other node yet.
func NewRegion(s RegionSettings) *Region {
	return &Region{
		RegionSettings: s, roster: roster.New("", s.Self),
		places: make([]place, s.Shards), hosted: map[uint32]*hosting{}, index: map[Node]uint32{}, revoked: map[uint32]actor.Epoch{},
		lingerGroups: map[Grant]Urgency{},
	}
}

// minRegister is how long a region waits before it repeats its first registration.
const minRegister = 100 * time.Millisecond

// Take removes and returns the effects that were queued since the previous call.
func (r *Region) Take() []Effect {
	e := r.effects
	r.effects = nil
	return e
}

func (r *Region) do(e Effect) { r.effects = append(r.effects, e) }

func (r *Region) header() Header {
	r.seq++
	return Header{From: r.Self, Term: r.term, Seq: r.seq}
}

// Coordinator returns the coordinator's node, and whether the coordinator has registered
// this region.
func (r *Region) Coordinator() (Node, bool) { return r.coordinator, r.registered }

// Term returns the epoch of the newest coordinator that the region knows.
func (r *Region) Term() actor.Epoch { return r.term }

// Home returns the node that hosts a shard; false if the region doesn't know it.
func (r *Region) Home(shard uint32) (Node, bool) {
	if p := r.places[shard]; p.mode == open {
		return r.nodes[p.home], true
	}
	return Node{}, false
}

// HandsOff reports whether the region is buffering the messages for shard because of a hand-off,
// and home, the shard's last known host, may still be running it.
func (r *Region) HandsOff(shard uint32, home Node) bool {
	return r.places[shard].mode == held && serving(r.roster.Status(home))
}

// nodeIndex returns the index of a node in r.nodes, and adds the node if necessary.
func (r *Region) nodeIndex(n Node) uint32 {
	i, ok := r.index[n]
	if !ok {
		i = uint32(len(r.nodes))
		if free := slices.Index(r.nodes, Node{}); free >= 0 {
			i = uint32(free)
			r.nodes[i] = n
		} else {
			r.nodes = append(r.nodes, n)
		}
		r.index[n] = i
	}
	return i
}

// forgetHomes discards the cached homes on nodes that are Exiting, Down or removed, so that
// messages for those shards are buffered.
func (r *Region) forgetHomes() {
	gone := make([]bool, len(r.nodes))
	some := false
	for i, n := range r.nodes {
		if n != (Node{}) && n != r.Self && !serving(r.roster.Status(n)) {
			gone[i], some = true, true
		}
	}
	if !some {
		return
	}
	for s := range r.places {
		if p := &r.places[s]; p.mode == open && gone[p.home] {
			r.hold(uint32(s), unknown)
		}
	}
	for i, n := range r.nodes {
		if gone[i] {
			r.nodes[i] = Node{}
			delete(r.index, n)
		}
	}
}

// Hosted returns the shards that the region hosts, sorted by number.
func (r *Region) Hosted() []Hosted {
	all := make([]Hosted, 0, len(r.hosted))
	for _, s := range slices.Sorted(maps.Keys(r.hosted)) {
		all = append(all, Hosted{Grant: Grant{Shard: s, Epoch: r.hosted[s].epoch}, Stopping: r.hosted[s].stopping})
	}
	return all
}

// Members updates the region with the current members. It retains members, but doesn't modify it.
func (r *Region) Members(now time.Time, members *roster.Roster) {
	r.roster = members
	if r.ended {
		return
	}
	if members.SelfEnded() {
		r.end()
		return
	}
	r.forgetHomes()
	// Forget the coordinator only if its node is dead. It keeps working on a leaving node, and
	// needn't be on the oldest host, because a host that can't write its lease gives up the
	// coordinator.
	if r.coordinator != (Node{}) && dead(members.Status(r.coordinator)) {
		r.coordinator, r.registered = Node{}, false
	}
	if r.coordinator == (Node{}) {
		r.unanswered, r.registerAt = 0, now
	}
	if r.registered && r.saidProxy != r.proxy() {
		r.registerAt = now // the region registered before it knew its node's roles
	}
	if r.awaitsDeadHost() {
		r.registerAt = now
	}
	r.Tick(now)
}

// serving reports whether a node with status s may still host shards. A node that is Exiting has
// already handed off all its shards.
func serving(s membership.Status) bool { return !dead(s) && s != membership.Exiting }

func dead(s membership.Status) bool { return s == membership.Removed || s == membership.Down }

// end shuts the region down because this node was declared dead. It stops all hosted and lingering
// entities at once, drops buffered and future messages, and emits [LeaveDone].
func (r *Region) end() {
	r.ended = true
	r.close()
	for _, s := range slices.Sorted(maps.Keys(r.hosted)) {
		r.hosted[s].next = nil
		r.stop(s, Void)
	}
	r.hurryAll(Void)
	r.do(LeaveDone{})
}

// close makes the region drop the buffered messages for all shards, and all messages that this node
// sends to entities from now on.
func (r *Region) close() {
	r.wanted = 0
	for s := range r.places {
		r.places[s] = place{mode: closed}
		r.do(Close{Shard: uint32(s)})
	}
}

// Want notifies the region that messages for shard are buffered. The region asks the coordinator
// for the shard's home until it is known.
func (r *Region) Want(now time.Time, shard uint32) {
	p := &r.places[shard]
	if p.mode == open || p.mode == closed || p.wanted {
		return
	}
	p.wanted = true
	r.wanted++
	if r.registered {
		if !now.Before(r.askAt) {
			r.askAt = now.Add(r.Retry)
		}
		r.ask([]uint32{shard})
	}
}

// maxAsk is the maximum number of shards in one [GetHomes] message.
const maxAsk = 10_000

func (r *Region) ask(shards []uint32) {
	r.do(Send{To: r.coordinator, Msg: GetHomes{Header: r.header(), Shards: shards}})
}

// Tick repeats the registration and unanswered requests for homes when they are due, and continues
// leaving if the node is leaving.
func (r *Region) Tick(now time.Time) {
	if r.ended {
		return
	}
	if r.leaving && !r.left {
		r.withdraw()
		r.leaveIfEmpty()
	}
	if r.left && r.wanted > 0 {
		r.seekSuccessor()
	}
	if !now.Before(r.registerAt) {
		r.register(now)
	}
	if r.registered && !now.Before(r.askAt) {
		var shards []uint32
		for s := 0; r.wanted > 0 && s < len(r.places); s++ {
			if r.places[s].wanted {
				shards = append(shards, uint32(s))
			}
		}
		r.askAt = now.Add(r.Retry)
		for some := range slices.Chunk(shards, maxAsk) {
			r.ask(some)
		}
	}
}

// register sends the region's registration to the coordinator or, if that is unknown, to
// all nodes that may run it.
func (r *Region) register(now time.Time) {
	switch {
	case !r.registered:
		again := actor.Backoff{Min: min(minRegister, r.Retry), Max: r.Retry}
		r.registerAt = now.Add(again.Delay(r.unanswered, nil))
		r.unanswered++
	case r.leaving && !r.left, r.awaitsDeadHost():
		r.registerAt = now.Add(r.Retry)
	default:
		r.registerAt = now.Add(r.Refresh)
	}
	to := []Node{r.coordinator}
	if r.coordinator == (Node{}) {
		to = r.roster.Candidates()
	}
	for _, n := range to {
		r.do(Send{To: n, Msg: r.registration()})
	}
	if len(to) > 0 && r.coordinator == (Node{}) && !now.Before(r.warnAt) {
		if !r.warnAt.IsZero() {
			r.do(Note{Warn: true, Shard: -1, Node: to[len(to)-1],
				Text: "no shard coordinator has answered yet; messages to entities wait. Is sharding of this name started on every node of its role?"})
		}
		r.warnAt = now.Add(10 * time.Second)
	}
}

// RegisterSoon makes the next tick repeat the registration, because its content has changed.
func (r *Region) RegisterSoon(now time.Time) { r.registerAt = now }

// seekSuccessor sends this region's registration to the nodes on which a new coordinator may have
// started. A new coordinator doesn't contact a region that has already handed off its shards. Such
// a region may still have buffered messages, so it must find the coordinator itself to learn where
// to send them.
func (r *Region) seekSuccessor() {
	for _, n := range r.roster.Candidates() {
		if n != r.coordinator {
			r.do(Send{To: n, Msg: r.registration()})
		}
	}
}

func (r *Region) registration() Register {
	r.saidProxy = r.proxy()
	hosted := r.Hosted()
	return Register{
		Header: r.header(), Shards: r.Shards, Proxy: r.proxy(), Leaving: r.leaving, Draining: r.draining || r.lacksLease(), Hosted: hosted,
		Session: r.session, Failover: r.Failover,
		Weight: r.Weight, NeverReady: r.NeverReady, Warming: r.warmUp.warming, Recovers: r.warmUp.costly || r.entities > 0,
		LingerGroups: r.LingerGroups(), Awaits: r.awaited(), Loads: r.loads(hosted), Entities: r.entitiesToPace(), Journal: r.Journal, Busy: r.busy,
	}
}

// proxy reports whether the region never hosts anything.
func (r *Region) proxy() bool { return r.Proxy || !r.roster.Self().HasRole(r.roster.Role()) }

// Leave starts handing off all shards, because the node is leaving. The region emits [LeaveDone]
// when it has finished.
func (r *Region) Leave(now time.Time) {
	if r.ended || r.left {
		r.do(LeaveDone{})
		return
	}
	if r.leaving {
		return
	}
	r.leaving = true
	r.hurryAll(Soon)
	r.registerAt = now
	r.Tick(now)
}

// Drain starts handing off all shards if on is true, and makes the region accept shards again if on
// is false. A draining region still routes messages to entities.
func (r *Region) Drain(now time.Time, on bool) {
	if on {
		r.hurryAll(Soon)
	}
	if r.draining != on {
		r.draining, r.registerAt = on, now
		r.Tick(now)
	}
}

// Drained reports whether the region is draining and hosts nothing any more.
func (r *Region) Drained() bool { return r.draining && r.isEmpty() }

func (r *Region) isEmpty() bool { return len(r.hosted) == 0 && len(r.lingerGroups) == 0 }

// Force immediately stops all remaining shards and linger groups, because the time for handing them
// off has run out.
func (r *Region) Force() {
	for _, s := range slices.Sorted(maps.Keys(r.hosted)) {
		r.stop(s, Forced)
	}
	r.hurryAll(Forced)
}

// withdraw stops a leaving region's shards without a hand-off if no other host could accept them,
// or if the whole cluster is shutting down, which makes moving them pointless.
func (r *Region) withdraw() {
	for _, m := range r.roster.Hosts() {
		if m.Node != r.Self && m.Status.IsUp() && !m.Status.Closing() {
			return
		}
	}
	if !r.withdrawn {
		// If a new host does appear, messages buffered here could arrive there after newer messages
		// from other nodes. So make them dead letters.
		r.withdrawn = true
		r.close()
	}
	for _, s := range slices.Sorted(maps.Keys(r.hosted)) {
		r.stop(s, Soon)
	}
}

// leaveIfEmpty completes the departure of a leaving region once it has no shards, lingering
// entities or buffered messages. It promises the other hosts, with [Retired], never to host a shard
// again, and emits [LeaveDone]. It doesn't wait for buffered messages that no other node can
// accept.
func (r *Region) leaveIfEmpty() {
	if r.left || !r.withdrawn && !r.released && !r.mismatch || !r.isEmpty() {
		return
	}
	if !r.withdrawn && !r.mismatch && r.wanted > 0 {
		return
	}
	r.left = true
	for _, m := range r.roster.Hosts() {
		if m.Node != r.Self && m.Status.IsUp() {
			r.do(Send{To: m.Node, Msg: Retired{From: r.Self}})
		}
	}
	r.do(LeaveDone{})
}

// answer sends msg to the coordinator, or drops it if no coordinator is known.
func (r *Region) answer(msg any) {
	if r.coordinator != (Node{}) {
		r.do(Send{To: r.coordinator, Msg: msg})
	}
}

func (r *Region) hold(shard uint32, why mode) {
	p := &r.places[shard]
	if p.mode == closed {
		return
	}
	if p.mode == open {
		r.do(Hold{Shard: shard})
	}
	p.mode = why
}

func (r *Region) open(shard uint32, at Node) {
	p := &r.places[shard]
	if home, is := r.Home(shard); p.mode == closed || is && home == at {
		return
	}
	if p.wanted {
		r.wanted--
	}
	*p = place{mode: open, home: r.nodeIndex(at)}
	r.do(Open{Shard: shard, Node: at})
}

// acceptHeader reports whether the coordinator's message with header h should be handled. It rejects
// messages from a replaced coordinator, and those that arrive out of order. If h is from a newer
// coordinator, the region switches to it and registers again.
func (r *Region) acceptHeader(h Header) bool {
	switch c := h.Term.Compare(r.term); {
	case r.ended || c < 0:
		return false
	case c > 0:
		r.term, r.termSeq, r.registered = h.Term, 0, false
		r.registerAt, r.unanswered = time.Time{}, 0
	}
	if h.Seq <= r.termSeq {
		return false
	}
	r.termSeq, r.coordinator = h.Seq, h.From
	return true
}

// Receive handles a message from a coordinator or from another region.
func (r *Region) Receive(now time.Time, msg any) {
	switch m := msg.(type) {
	case Query:
		if r.acceptHeader(m.Header) {
			r.answer(r.registration())
		} else if m.Term.Older(r.term) && !r.ended {
			// The registration has the newer term, which tells the sender that it was
			// replaced.
			r.do(Send{To: m.From, Msg: r.registration()})
		}
	case Registered:
		if r.acceptHeader(m.Header) {
			r.acknowledged(now)
		}
	case Homes:
		if r.acceptHeader(m.Header) {
			for _, h := range m.Homes {
				r.learn(h)
			}
			r.leaveIfEmpty()
		}
	case HostShard:
		if r.acceptHeader(m.Header) && r.valid(m.Grant.Shard) {
			r.grantedInSession(now, m)
		}
	case BeginHandOff:
		if r.acceptHeader(m.Header) {
			r.beginHandOff(m)
		}
	case HandOff:
		if r.acceptHeader(m.Header) && r.valid(m.Grant.Shard) {
			r.handOff(m)
		}
	case LingerGroupsOver:
		if r.acceptHeader(m.Header) {
			for _, over := range m.LingerGroups {
				r.lingerGroupOver(over)
			}
		}
	case LastSent:
		if m.Term == r.term && !r.ended {
			r.answer(Held{Header: r.header(), HandOff: m.HandOff, Region: m.From})
		}
	case Refused:
		if r.acceptHeader(m.Header) {
			r.refused(m)
		}
	case Released:
		if r.acceptHeader(m.Header) && r.leaving {
			r.released = true
			r.leaveIfEmpty()
		}
	}
}

// acknowledged handles the coordinator's answer to a registration.
func (r *Region) acknowledged(now time.Time) {
	if r.registered {
		return
	}
	r.registered, r.unanswered, r.warnAt = true, 0, time.Time{}
	if r.mismatch {
		r.mismatch = false
		r.do(ShardCountMismatch{})
	}
	r.registerAt, r.askAt = now.Add(r.Refresh), now
	r.Tick(now)
}

// valid reports whether the shard exists. Nodes with other numbers of shards are refused
// when they register, but input from the wire is checked anyway.
func (r *Region) valid(shard uint32) bool { return shard < r.Shards }

// learn updates the route to a shard with the home that the coordinator has announced. If this
// region hosts the shard but another node has a newer grant, learn stops the local shard. If the
// home is this node, which doesn't host the shard, learn refuses the grant.
func (r *Region) learn(home Home) {
	if !r.valid(home.Shard) {
		return
	}
	h := r.hosted[home.Shard]
	switch {
	case home.Node == r.Self && h == nil:
		// The grant was sent before this message, so it has already been dealt with or
		// never will be: this region doesn't host the shard.
		r.refuse(Grant{Shard: home.Shard, Epoch: home.Epoch})
	case home.Node == r.Self:
		if h.epoch == home.Epoch && !h.stopping {
			h.kept = false
			r.open(home.Shard, r.Self)
		}
	case h != nil:
		// If the other region's grant is newer, the local grant is no longer valid.
		if h.epoch.Older(home.Epoch) {
			h.next, h.must = nil, true
			r.hold(home.Shard, unknown)
			r.stop(home.Shard, Soon)
		}
	case serving(r.roster.Status(home.Node)):
		r.open(home.Shard, home.Node)
	}
}

// refused handles the coordinator's refusal of this region, whose configured number of shards
// differs from the others'.
func (r *Region) refused(m Refused) {
	if r.mismatch {
		return
	}
	r.mismatch = true
	r.do(ShardCountMismatch{Shards: m.Shards})
	r.do(Note{Warn: true, Node: m.From, Shard: -1, Text: fmt.Sprintf(
		"this node takes no part, and sends nothing to entities: it has %d Shards where the others have %d; start it with their number", r.Shards, m.Shards)})
}
