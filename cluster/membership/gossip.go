package membership

import "time"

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
			c.refusedForGood(m.From)
		}
		// Only believe a member: a node that was removed here may claim anything.
		if from, ok := c.state.Member(m.From); c.isForUs(m.From, m.To, m.Created) && ok && from.Status != Down {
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

// isForUs reports whether a message between members is meant for this incarnation in this
// cluster.
func (c *Core) isForUs(from, to Node, created int64) bool {
	if !c.joined() || to != c.me.Node || from == c.me.Node {
		return false
	}
	if created != c.state.Created {
		c.contact(from, created)
		return false
	}
	return true
}

// knows reports whether this node listens to from: it must be a member, or its state must
// prove that it has become one. A removed node that doesn't know of its removal is told.
func (c *Core) knows(from Node, theirs State) bool {
	if c.state.has(from) {
		// Ignore what other members report about it. Otherwise two nodes that can talk
		// again might stay apart forever.
		return c.state.reach.Status(c.me.Node, from) == Reachable
	}
	if c.state.Buried(from) {
		c.send(from, Farewell{c.me.Node, from, c.state.Created})
		return false
	}
	if theirs.IsZero() {
		return false
	}
	// If from had been removed and its tombstone cleared, this node's horizon would lie
	// after the removal, and from's horizon before it. A new member has the newest horizon.
	// Accept it: all members that this node knows may be gone by now.
	if theirs.has(from) && theirs.Horizon >= c.state.Horizon {
		return true
	}
	if c.coversJoinOf(from, theirs) {
		c.send(from, Farewell{c.me.Node, from, c.state.Created})
	}
	return false
}

// coversJoinOf reports whether this node has seen every change in theirs that was made by
// members other than from. If so, it has seen from join, and since from isn't a member
// here, it was removed later. This distinguishes a removed node without a tombstone from a
// new member that this node hasn't heard of yet.
func (c *Core) coversJoinOf(from Node, theirs State) bool {
	for _, e := range theirs.clock.entries {
		if e.node != from && (!c.state.has(e.node) || c.state.clock.Count(e.node) < e.count) {
			return false
		}
	}
	return true
}

// knowsOrAsks is like knows, for messages that don't contain a state. It asks an unknown
// sender for its whole state, which shows whether the sender is a member.
func (c *Core) knowsOrAsks(from Node) bool {
	if c.knows(from, State{}) {
		return true
	}
	if !c.state.has(from) && !c.state.Buried(from) {
		c.send(from, Recent{From: c.me.Node, To: from, Created: c.state.Created})
	}
	return false
}

// receiveState merges the state of another member. hash is its digest, or 0 if unknown.
func (c *Core) receiveState(from Node, theirs State, hash uint64) {
	if theirs.Buried(c.me.Node) {
		c.evicted()
		return
	}
	if !theirs.has(c.me.Node) {
		return // older than this node's admission
	}
	merged := Merge(c.state, theirs)
	news := !merged.equalValue(c.state)
	tellAll := !merged.equalValue(theirs)
	tellSeen := news || !theirs.Seen(c.me.Node)
	if !news && c.pushesLeft > 0 {
		c.pushesLeft-- // the news spreads without this node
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

// receiveDelta rebuilds the sender's state and merges it.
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
		c.warn("%v sends changes that don't lead to the value it names", m.From)
		if c.knowsOrAsks(m.From) {
			c.send(m.From, Recent{From: c.me.Node, To: m.From, Created: c.state.Created})
		}
		return
	}
	if c.knows(m.From, theirs) {
		c.receiveState(m.From, theirs, m.Value)
	}
}

// value returns the state with this digest, if it is the current one or still in the
// trail.
func (c *Core) value(hash uint64) (State, bool) {
	if hash == c.valueHash() {
		return c.state, true
	}
	if i := c.past.find(hash); i >= 0 {
		return c.past.values[i].state, true
	}
	return State{}, false
}

// receiveDigest sends what the sender lacks. If this node doesn't know the sender's value,
// it sends its recent digests to find a value that both know.
func (c *Core) receiveDigest(m Digest) {
	switch i := c.past.find(m.Value); {
	case m.Value == c.valueHash():
		c.adopt(c.state.seenBy(m.From)) // the sender has this value, so it has seen it
		if m.SeenBy != c.state.seenDigest() {
			c.sendWitnesses(m.From)
		}
	case i >= 0:
		c.past.held(m.Value, m.From)
		c.send(m.From, c.deltaSince(c.past.values[i], m.From, c.state, c.valueHash()))
	default:
		c.sendRecent(m.From)
	}
}

// receiveRecent brings the sender up to date, starting from the newest value that both
// know. If there is none, it sends the whole state.
func (c *Core) receiveRecent(m Recent) {
	for i, hash := range m.Values {
		if hash == c.valueHash() {
			if i == 0 {
				c.adopt(c.state.seenBy(m.From))
				return
			}
			c.sendDigest(m.From) // the sender is ahead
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

// receiveSeen records that the sender has seen the current value, an earlier one, or one
// that hasn't reached this node yet.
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
		c.sendWitnesses(m.From)
	}
}

// early lists the members that saw a value before this node had it. Members tell the
// leader what they have seen, and the leader may be the last to receive the news.
type early struct {
	value uint64
	nodes []Node
}

func (c *Core) seenEarly(m Seen) {
	if c.early.value != m.Value {
		c.early = early{value: m.Value}
		c.sendDigest(m.From) // the sender is ahead
	}
	if len(c.early.nodes) <= len(c.state.members) {
		c.early.nodes = append(c.early.nodes, m.From)
	}
}

// takeEarly adds the members in early to the seen table once this node has the value.
func (c *Core) takeEarly() {
	if c.early.value == 0 || c.early.value != c.valueHash() {
		return
	}
	for _, n := range c.early.nodes {
		c.state, c.view = c.state.seenBy(n), nil
	}
	c.early = early{}
}

func (c *Core) tell(to Node) { c.tellOf(to, c.state, c.valueHash()) }

// tellOf sends a member the state s in the cheapest way: as changes since a value that the
// member had, or whole if s is small or isn't the current state. Otherwise it starts with
// a digest, to find a value that both know.
func (c *Core) tellOf(to Node, s State, hash uint64) {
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

// maxWhole is the number of members up to which a state is sent whole to a member that may
// need less. Such a state fits into one packet.
const maxWhole = 16

// deltaSince returns the message that brings a member from base to s.
func (c *Core) deltaSince(base past, to Node, s State, hash uint64) Message {
	part, gone := s.since(base.state)
	if len(part.members) > (len(s.members)+1)/2 {
		return Gossip{c.me.Node, to, s}
	}
	return Delta{From: c.me.Node, To: to, Created: s.Created, Base: base.hash, Value: hash, Seen: s.bits(), Gone: gone, Part: part}
}

func (c *Core) sendDigest(to Node) {
	c.send(to, Digest{c.me.Node, to, c.state.Created, c.valueHash(), c.state.seenDigest()})
}

// sendRecent sends the digests of the values that this node knows, the current one first.
func (c *Core) sendRecent(to Node) {
	values := []uint64{c.valueHash()}
	for i := len(c.past.values) - 1; i >= 0; i-- {
		values = append(values, c.past.values[i].hash)
	}
	c.send(to, Recent{c.me.Node, to, c.state.Created, values})
}

// sendWitnesses tells a member who has seen the current value, to this node's knowledge.
func (c *Core) sendWitnesses(to Node) {
	c.send(to, Seen{c.me.Node, to, c.state.Created, c.valueHash(), c.state.bits()})
}

func (c *Core) sendSeen(to Node) {
	c.send(to, Seen{From: c.me.Node, To: to, Created: c.state.Created, Value: c.valueHash()})
	leader, ok := c.View().Leader()
	if ok && leader.Node == to {
		c.acked, c.ackHash = to, c.valueHash()
	}
}

// acknowledge tells the leader, once per value, that this node has seen it. The leader
// waits for that, and the periodic gossip would take longer.
func (c *Core) acknowledge() {
	leader, ok := c.View().Leader()
	if !ok || leader.Node == c.me.Node || c.state.reach.Status(c.me.Node, leader.Node) != Reachable {
		return
	}
	if !c.state.Seen(c.me.Node) || c.acked == leader.Node && c.ackHash == c.valueHash() {
		return
	}
	c.sendSeen(leader.Node)
}

// push sends news to members that haven't seen it, at most once every PushEvery. When all
// have seen it, it spreads that fact as well.
func (c *Core) push() {
	if c.pushesLeft == 0 || !c.pushed.IsZero() && c.now.Before(c.pushed.Add(c.cfg.PushEvery)) {
		return
	}
	view := c.View()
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
			c.sendWitnesses(m.Node)
		}
	}
}

// gossipRound is the periodic exchange that repairs lost messages.
func (c *Core) gossipRound() {
	if !c.round.IsZero() && c.now.Before(c.round) {
		return
	}
	view := c.View()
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

// roundInterval is shorter while most members haven't seen the state or a downed member
// may not know its status, and longer when all have seen it.
func (c *Core) roundInterval(v View) time.Duration {
	hurry := len(v.seen) < (len(v.members)+1)/2
	for _, m := range v.members {
		hurry = hurry || m.Status == Down
	}
	switch {
	case hurry:
		return c.cfg.GossipEvery / 3
	case len(v.seen) == len(v.members):
		return 2 * c.cfg.GossipEvery
	}
	return c.cfg.GossipEvery
}
