package gossip

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

func (c *Core) receive(m Message) {
	switch m := m.(type) {
	case InitJoin:
		c.receiveInitJoin(m)
	case InitJoinAck:
		c.receiveAck(m)
	case InitJoinNack:
		c.receiveNack(m)
	case Join:
		c.receiveJoin(m)
	case Welcome:
		c.receiveWelcome(m)
	case Gossip:
		if c.isForUs(m.From, m.To, m.State.Created) && c.knows(m.From, m.State) {
			c.receiveState(m.From, m.State, 0)
		}
	case Delta:
		c.receiveDelta(m)
	case Recent:
		if c.isForUs(m.From, m.To, m.Created) && c.knows(m.From, State{}) {
			c.receiveRecent(m)
		}
	case Digest:
		if c.isForUs(m.From, m.To, m.Created) && c.knowsOrAsks(m.From) {
			c.receiveDigest(m)
		}
	case Seen:
		if c.isForUs(m.From, m.To, m.Created) {
			c.receiveSeen(m)
		}
	case ExitingConfirmed:
		if c.isForUs(m.From, m.To, m.Created) && c.knows(m.From, State{}) {
			c.receiveExitingConfirmed(m)
		}
	case Farewell:
		if !c.joined() && m.To == c.me.Node {
			c.refusedForGood(m.From, false)
		}
		// Only trust a live member. A node that this side has downed or removed may have removed
		// this node in turn.
		if from, ok := c.state.Member(m.From); c.isForUs(m.From, m.To, m.Created) && ok && from.Status != membership.Down {
			c.evicted()
		}
	case Invite:
		c.receiveInvite(m)
	case MetOtherCluster:
		c.receiveMetOtherCluster(m)
	default:
		c.warn("message %T is unknown", m)
	}
}

// isForUs reports whether a message between members is meant for this incarnation in this cluster.
// created is the creation stamp of the sender's cluster. If it differs from this cluster's, isForUs
// also reports the second cluster; see [Core.contact].
func (c *Core) isForUs(from, to membership.Node, created int64) bool {
	if !c.joined() || to != c.me.Node || from == c.me.Node {
		return false
	}
	if created != c.state.Created {
		c.contact(from, created)
		return false
	}
	return true
}

// knows reports whether to accept gossip from a sender. The parameter from is that sender, and
// theirs is its state, or zero if the message has none. The sender must be a member that this node
// can reach, or theirs must prove that it has newly joined. A sender that has been removed is sent
// a [Farewell].
func (c *Core) knows(from membership.Node, theirs State) bool {
	if c.state.has(from) {
		// Consider only this node's own failure detector. If the reports of other members counted,
		// two nodes whose link has recovered might never exchange gossip again.
		return c.state.reach.Status(c.me.Node, from) == membership.Reachable
	}
	if c.state.Buried(from) {
		c.send(from, Farewell{c.me.Node, from, c.state.Created})
		return false
	}
	if theirs.IsZero() {
		return false
	}
	// The sender is either new, or was removed so long ago that its tombstone has been cleared. In
	// the second case, its Horizon would be older than this node's. A new member must be accepted,
	// because all members that this node knows may be gone by now.
	if theirs.has(from) && theirs.Horizon >= c.state.Horizon {
		return true
	}
	if c.coversJoinOf(from, theirs) {
		c.send(from, Farewell{c.me.Node, from, c.state.Created})
	}
	return false
}

// coversJoinOf reports whether this node must have seen the node from join the cluster. theirs is
// the state that from has sent. The result is true if this node's state includes every change in
// theirs that wasn't made by from itself, because one of those changes is the join.
//
// This matters when gossip arrives from a node that is neither a member nor has a tombstone. If
// this node has seen the join, the sender has been removed since. If not, the sender may be a new
// member.
func (c *Core) coversJoinOf(from membership.Node, theirs State) bool {
	for _, e := range theirs.clock.entries {
		if e.node != from && (!c.state.has(e.node) || c.state.clock.Count(e.node) < e.count) {
			return false
		}
	}
	return true
}

// knowsOrAsks reports whether to accept a gossip message that contains no state. If the sender is
// unknown, it returns false and requests the sender's whole state, which will show whether the
// sender is a member.
func (c *Core) knowsOrAsks(from membership.Node) bool {
	if c.knows(from, State{}) {
		return true
	}
	if !c.state.has(from) && !c.state.Buried(from) {
		c.send(from, Recent{From: c.me.Node, To: from, Created: c.state.Created})
	}
	return false
}

// receiveState merges the state that another member has sent into this node's state. from is the
// sender, theirs is its state, and hash is the digest of theirs, or 0 if unknown. receiveState
// replies with any changes that the sender lacks, or with an acknowledgement.
func (c *Core) receiveState(from membership.Node, theirs State, hash uint64) {
	if theirs.Buried(c.me.Node) {
		c.evicted()
		return
	}
	if !theirs.has(c.me.Node) {
		return // the sender's state predates this node's admission
	}
	merged := Merge(c.state, theirs)
	news := !merged.equalValue(c.state)
	tellAll := !merged.equalValue(theirs)
	tellSeen := news || !theirs.Seen(c.me.Node)
	if !news && c.pushesLeft > 0 {
		c.pushesLeft-- // the change is already spreading, so fewer pushes are needed
	}
	c.adopt(merged.seenBy(c.me.Node))
	if news && !tellAll {
		c.hash = hash
	}
	switch {
	case c.ended:
	case tellAll:
		if hash == 0 {
			hash = theirs.digest()
		}
		c.send(from, c.deltaSince(past{hash, theirs}, from, c.state, c.valueHash()))
	case tellSeen:
		c.sendSeen(from)
	}
}

// receiveDelta rebuilds the sender's membership state by applying the changes in m to an earlier
// state, and merges the result into this node's state. If it can't rebuild the state, it asks the
// sender for another delta or for the whole state.
func (c *Core) receiveDelta(m Delta) {
	if !c.isForUs(m.From, m.To, m.Created) {
		return
	}
	base, ok := c.value(m.Base)
	if !ok {
		if c.knowsOrAsks(m.From) {
			c.sendRecent(m.From)
		}
		return
	}
	theirs, ok := m.patched(base)
	if !ok {
		c.warn("%v sends a gossip delta that doesn't produce the expected membership state", m.From)
		if c.knowsOrAsks(m.From) {
			c.send(m.From, Recent{From: c.me.Node, To: m.From, Created: c.state.Created})
		}
		return
	}
	if c.knows(m.From, theirs) {
		c.receiveState(m.From, theirs, m.Value)
	}
}

// value returns the current or recent state whose digest is hash, or false if this node has no such
// state.
func (c *Core) value(hash uint64) (State, bool) {
	if hash == c.valueHash() {
		return c.state, true
	}
	if i := c.past.find(hash); i >= 0 {
		return c.past.values[i].state, true
	}
	return State{}, false
}

// receiveDigest compares the sender's state digest with this node's states, and replies with the
// changes that the sender lacks. If the digest is unknown, it replies with [Recent], in order to
// find a state that both nodes have.
func (c *Core) receiveDigest(m Digest) {
	switch i := c.past.find(m.Value); {
	case m.Value == c.valueHash():
		c.adopt(c.state.seenBy(m.From)) // equal digests show that the sender has seen this state
		if m.SeenBy != c.state.seenDigest() {
			c.sendSeenTable(m.From)
		}
	case i >= 0:
		c.past.held(m.Value, m.From)
		c.send(m.From, c.deltaSince(c.past.values[i], m.From, c.state, c.valueHash()))
	default:
		c.sendRecent(m.From)
	}
}

// receiveRecent brings the sender up to date with a delta from the newest state that both nodes
// have. If they have none in common, it sends the whole state.
func (c *Core) receiveRecent(m Recent) {
	for i, hash := range m.Values {
		if hash == c.valueHash() {
			if i == 0 {
				c.adopt(c.state.seenBy(m.From))
				return
			}
			c.sendDigest(m.From) // the sender has a newer state, and will reply with a delta
			return
		}
		if at := c.past.find(hash); at >= 0 {
			c.past.held(hash, m.From)
			c.send(m.From, c.deltaSince(c.past.values[at], m.From, c.state, c.valueHash()))
			return
		}
	}
	c.send(m.From, Gossip{c.me.Node, m.From, c.state})
}

// receiveSeen records a member's acknowledgement of a state. That may be this node's current state,
// an earlier one, or one that this node hasn't received yet.
func (c *Core) receiveSeen(m Seen) {
	if m.Value != c.valueHash() {
		if c.past.find(m.Value) >= 0 {
			c.past.held(m.Value, m.From)
		} else if c.knows(m.From, State{}) {
			c.seenEarly(m)
		}
		return
	}
	theirs := c.state
	theirs.seen = nil
	theirs = theirs.withBits(m.By).seenBy(m.From)
	next := c.state
	next.seen = mergeSorted(c.state.seen, theirs.seen, compareNodes, keepFirst)
	if len(m.By) > 0 && len(next.seen) == len(c.state.seen) && c.pushesLeft > 0 {
		c.pushesLeft--
	}
	c.adopt(next)
	if len(m.By) > 0 && len(next.seen) > len(theirs.seen) && !c.ended {
		c.sendSeenTable(m.From)
	}
}

// early buffers the acknowledgements of a state that this node hasn't received yet; value is that
// state's digest. Members acknowledge each state to the leader, which may itself be the last to
// receive it.
type early struct {
	value uint64
	nodes []membership.Node
}

func (c *Core) seenEarly(m Seen) {
	if c.early.value != m.Value {
		c.early = early{value: m.Value}
		c.sendDigest(m.From) // the sender has a newer state, and will reply with a delta
	}
	if len(c.early.nodes) <= len(c.state.members) {
		c.early.nodes = append(c.early.nodes, m.From)
	}
}

// takeEarly applies saved gossip acknowledgements. A member's acknowledgement of a membership state
// can arrive before this node has that state, and is then saved in c.early. If that state has
// become the current one, takeEarly marks it as seen by those members.
func (c *Core) takeEarly() {
	if c.early.value == 0 || c.early.value != c.valueHash() {
		return
	}
	for _, n := range c.early.nodes {
		c.state, c.view = c.state.seenBy(n), nil
	}
	c.early = early{}
}

// tell brings a member up to date with the current state.
func (c *Core) tell(to membership.Node) { c.tellOf(to, c.state, c.valueHash()) }

// tellOf sends the membership state s, whose digest is hash, to a member in the cheapest form. The
// first of these cases applies:
//
//   - If the member is known to have had a recent state, it is sent the changes since that state.
//   - If s is small, or isn't this node's current state, the member is sent all of s.
//   - Otherwise the member is sent a digest. That starts a search for a state that both nodes have,
//     so that only the changes since then need to be sent.
func (c *Core) tellOf(to membership.Node, s State, hash uint64) {
	if base, ok := c.past.latestOf(to); ok {
		c.send(to, c.deltaSince(base, to, s, hash))
		return
	}
	if len(s.members) <= maxWhole || !c.state.equalValue(s) {
		c.send(to, Gossip{c.me.Node, to, s})
		return
	}
	c.sendDigest(to)
}

// maxWhole is the largest number of members for which the whole state is sent without first
// searching for a common base for a delta. A state of that size fits into one packet.
const maxWhole = 16

// deltaSince returns the message that updates a member from the state base to s, whose digest is
// hash. That is a [Delta], or a full [Gossip] if more than half of the members have changed.
func (c *Core) deltaSince(base past, to membership.Node, s State, hash uint64) Message {
	part, gone := s.since(base.state)
	if len(part.members) > (len(s.members)+1)/2 {
		return Gossip{c.me.Node, to, s}
	}
	return Delta{From: c.me.Node, To: to, Created: s.Created, Base: base.hash, Value: hash, Seen: s.bits(), Gone: gone, Part: part}
}

func (c *Core) sendDigest(to membership.Node) {
	c.send(to, Digest{c.me.Node, to, c.state.Created, c.valueHash(), c.state.seenDigest()})
}

// sendRecent sends a member the digests of this node's current and recent states, newest first.
func (c *Core) sendRecent(to membership.Node) {
	values := []uint64{c.valueHash()}
	for i := len(c.past.values) - 1; i >= 0; i-- {
		values = append(values, c.past.values[i].hash)
	}
	c.send(to, Recent{c.me.Node, to, c.state.Created, values})
}

// sendSeenTable sends a member the set of members that are known to have seen the current state.
func (c *Core) sendSeenTable(to membership.Node) {
	c.send(to, Seen{c.me.Node, to, c.state.Created, c.valueHash(), c.state.bits()})
}

func (c *Core) sendSeen(to membership.Node) {
	c.send(to, Seen{From: c.me.Node, To: to, Created: c.state.Created, Value: c.valueHash()})
	leader, ok := c.current().Leader()
	if ok && leader.Node == to {
		c.acked, c.ackHash = to, c.valueHash()
	}
}

// acknowledge tells the leader that this node has seen the current state, once per state. The
// leader needs this information for convergence, and would learn it more slowly from periodic
// gossip.
func (c *Core) acknowledge() {
	leader, ok := c.current().Leader()
	if !ok || leader.Node == c.me.Node || c.state.reach.Status(c.me.Node, leader.Node) != membership.Reachable {
		return
	}
	if !c.state.Seen(c.me.Node) || c.acked == leader.Node && c.ackHash == c.valueHash() {
		return
	}
	c.sendSeen(leader.Node)
}

// push sends the latest state change to a few random members that haven't seen it, at most once per
// PushEvery. Once all members have seen the state, push spreads that fact instead.
func (c *Core) push() {
	if c.pushesLeft == 0 || !c.pushed.IsZero() && c.now.Before(c.pushed.Add(c.cfg.PushEvery)) {
		return
	}
	view := c.current()
	targets := gossipTargets(view)
	unseen := unseenTargets(view, targets)
	c.pushesLeft--
	c.pushed = c.now
	switch {
	case len(unseen) > 0:
		for _, m := range pick(c.cfg.Rand, unseen, pushFanout) {
			c.tell(m.Node)
		}
	case c.state.seenByAll():
		for _, m := range pick(c.cfg.Rand, targets, pushFanout) {
			c.sendSeenTable(m.Node)
		}
	}
}

// gossipRound gossips with one random member, if the periodic round is due. These rounds make up
// for lost messages. A node that has finished exiting also repeats its request to be removed.
func (c *Core) gossipRound() {
	if !c.round.IsZero() && c.now.Before(c.round) {
		return
	}
	view := c.current()
	c.round = c.now.Add(c.roundInterval(view))
	if c.exit == exitDone {
		c.confirmExit()
	}
	m, ok := roundTarget(c.cfg.Rand, view)
	switch {
	case !ok:
	case c.state.Seen(m.Node):
		c.sendDigest(m.Node)
	default:
		c.tell(m.Node)
	}
}

// roundInterval returns the time until the next periodic gossip round. It is shorter than
// GossipEvery while most members haven't seen the state, or while a member is Down and may not know
// it. It is longer once all members have seen the state.
func (c *Core) roundInterval(v View) time.Duration {
	hurry := len(v.seen) < (len(v.members)+1)/2
	for _, m := range v.members {
		hurry = hurry || m.Status == membership.Down
	}
	switch {
	case hurry:
		return c.cfg.GossipEvery / 3
	case len(v.seen) == len(v.members):
		return 2 * c.cfg.GossipEvery
	}
	return c.cfg.GossipEvery
}
