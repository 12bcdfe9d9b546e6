package gossip

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// seeding tracks a node's progress in joining a cluster through the seeds.
type seeding struct {
	phase  joinPhase
	seeds  int      // number of seeds, this node included if it is one
	first  bool     // this node is the first seed and may form the cluster
	others []string // addresses of all seeds other than this node
	begun  time.Time
	since  time.Time
	ask    time.Time // when to send the next InitJoin or Join request
	idle   []idleSeed
	// enough is the time since which a quorum of seeds has been answering that they are in no
	// cluster, or zero.
	enough time.Time
	target membership.Node
	// referred is true if the join request has been redirected to another member, which happens at
	// most once per attempt.
	referred bool
	// toldToForm is true if this node was told to join its own address while forming was held. It
	// then doesn't wait for Config.ListenFor.
	toldToForm bool

	answers  []answer  // latest answer of each other seed, in the configured order
	inviters []inviter // members that have invited this node to join, newest last
}

// idleSeed is a seed that is known not to be in a cluster.
type idleSeed struct {
	addr string
	at   time.Time // when the seed was last found to be in no cluster
	// answeredItself is true if the seed has replied that it is in no cluster, and false if that
	// was inferred from a refused connection.
	answeredItself bool
}

type joinPhase uint8

const (
	joinIdle    joinPhase = iota // the node hasn't been told to join yet
	joinAsking                   // the node is asking the seeds whether they are in a cluster
	joinWaiting                  // the node is waiting for a chosen member to admit it
	joinDone
)

func newSeeding(self membership.Node, seeds []string) seeding {
	s := seeding{seeds: len(seeds), first: len(seeds) > 0 && seeds[0] == self.Addr}
	for _, addr := range seeds {
		if addr != self.Addr {
			s.others = append(s.others, addr)
			s.answers = append(s.answers, answer{addr: addr, text: noAnswer})
		}
	}
	return s
}

// next returns when the next retry or timeout of the join attempt is due, or the zero time if no
// attempt is running.
func (s seeding) next(cfg membership.Config, now time.Time) time.Time {
	if s.phase != joinAsking && s.phase != joinWaiting {
		return time.Time{}
	}
	next := s.ask
	if deadline := s.enough.Add(cfg.SeedTimeout); s.phase == joinAsking && !s.enough.IsZero() && deadline.After(now) {
		next = earliest(next, deadline)
	}
	if heard := s.since.Add(cfg.ListenFor); s.phase == joinAsking && s.first && heard.After(now) {
		next = earliest(next, heard)
	}
	if limit := s.begun.Add(cfg.GiveUpAfter); cfg.GiveUpAfter > 0 && limit.After(now) {
		next = earliest(next, limit)
	}
	return next
}

func (c *Core) startSeeding() {
	if c.joined() || c.seeding.seeds == 0 || c.seeding.phase == joinAsking {
		return
	}
	c.begin()
	c.seeding.phase = joinAsking
	c.seeding.since, c.seeding.ask = c.now, c.now
	inviters := c.seeding.inviters
	c.seeding.idle, c.seeding.enough, c.seeding.inviters = nil, time.Time{}, nil
	// The first seed asks the members that have invited it, however long ago. As long as one answers,
	// a cluster exists and it must not form another, and their next invitation may be many seconds
	// away. Any other node joins through its seeds, which may belong to a different cluster.
	if c.seeding.first {
		for _, i := range inviters {
			c.invitedBy(i.by)
		}
	}
}

// begin records the time of the first join attempt, from which GiveUpAfter is measured.
func (c *Core) begin() {
	if c.seeding.begun.IsZero() {
		c.seeding.begun = c.now
	}
}

// joinSeeds joins through seeds other than the configured ones. It does nothing if this
// node is already joining through the same seeds.
func (c *Core) joinSeeds(seeds []string) {
	next := newSeeding(c.me.Node, seeds)
	if c.joined() || c.seeding.phase != joinIdle && next.first == c.seeding.first && slices.Equal(next.others, c.seeding.others) {
		return
	}
	if err := ValidSeeds(seeds); err != nil {
		c.warn("join: %v", err)
		return
	}
	next.begun, next.inviters = c.seeding.begun, c.seeding.inviters
	c.seeding = next
	c.cfg.Seeds = slices.Clone(seeds)
	c.startSeeding()
}

// joinNode joins through the member at addr. If that is this node's own address, it forms
// a cluster.
func (c *Core) joinNode(addr string) {
	switch {
	case addr != c.me.Addr || c.joined():
		c.joinSeeds([]string{addr})
	case !c.hold.Held:
		c.form()
	case !c.seeding.toldToForm:
		// Wait as the only seed would, so that a member's invitation can still be accepted.
		next := newSeeding(c.me.Node, []string{addr})
		next.begun, next.inviters, next.toldToForm = c.seeding.begun, c.seeding.inviters, true
		c.seeding = next
		c.startSeeding()
	}
}

// setVersion sets the version of the application, which this node announces when it joins.
func (c *Core) setVersion(v string) {
	if err := memberdata.ValidVersion(v); err != nil {
		c.warn("application: %v", err)
		return
	}
	if c.seeding.phase != joinIdle {
		c.warn("application version %q comes too late: this node joins with %q", v, c.me.AppVersion)
		return
	}
	c.me.AppVersion = v
}

func (c *Core) addSetting(s membership.Setting) {
	next := c.cfg
	next.Settings = slices.DeleteFunc(slices.Clone(next.Settings), func(old membership.Setting) bool { return old.Key == s.Key })
	next.Settings = append(next.Settings, s)
	if err := errors.Join(settingErrors(next)...); err != nil {
		c.warn("setting %.100q isn't compared with other nodes: %v", s.Key, err)
		return
	}
	slices.SortFunc(next.Settings, compareSettings)
	c.cfg.Settings = next.Settings
}

func (c *Core) joinThrough(target membership.Node) {
	c.seeding.phase = joinWaiting
	c.seeding.target, c.seeding.referred = target, false
	c.seeding.since, c.seeding.ask = c.now, c.now
}

func (c *Core) referred(to membership.Node) {
	if c.seeding.phase != joinWaiting {
		return
	}
	if !c.seeding.referred && to != c.seeding.target {
		c.seeding.target, c.seeding.referred = to, true
	}
	c.seeding.ask = c.now
}

// reinvitedWithin is how long a node that relies on invitations waits for another one, after it has
// asked to be admitted and then lost contact. It may have been admitted and removed in the meantime.
// Members don't invite a removed node, and without seeds it has nobody to ask, so only a restart helps.
const reinvitedWithin = 30 * time.Second

// seed advances this node's attempt to join. Depending on what is due, it gives up, forms a new
// cluster, or repeats its requests to the seeds or to the chosen member.
func (c *Core) seed() {
	if c.joined() || c.ended {
		return
	}
	// A node that gave up during a hold would be held again after each restart, and never start.
	aboutToForm := c.WantsToForm() && !c.hold.Refused
	if aboutToForm && c.hold.AnyNode {
		// Nor does the hold count later, when another node has formed the cluster and invites this one.
		c.seeding.begun = c.now
	}
	if !aboutToForm && c.seeding.phase != joinIdle && c.cfg.GiveUpAfter > 0 && !c.now.Before(c.seeding.begun.Add(c.cfg.GiveUpAfter)) {
		c.end(membership.NotJoined, fmt.Sprintf("after %v: %s", c.cfg.GiveUpAfter, c.seeding.pending()))
		return
	}
	if c.seeding.phase == joinWaiting && !c.now.Before(c.seeding.since.Add(c.cfg.JoinTimeout)) {
		// The chosen member doesn't admit this node, or is gone. Keep asking it: as long as it
		// answers, a cluster exists and this node must not form another.
		c.startSeeding()
		c.invitedBy(c.seeding.target)
	}
	if s := c.seeding; c.hold.AnyNode && s.phase == joinAsking && !s.target.IsZero() && !c.now.Before(s.since.Add(reinvitedWithin)) {
		c.end(membership.Evicted, fmt.Sprintf("it asked %s to admit it, and no member has answered since, so it may have been declared dead", s.target.Addr))
		return
	}
	if c.WantsToForm() && !c.hold.Held {
		c.form()
		return
	}
	due := !c.now.Before(c.seeding.ask)
	switch {
	case !due:
	case c.seeding.phase == joinAsking:
		c.seeding.ask = c.now.Add(c.cfg.AskEvery)
		c.logSeedAnswers()
		for _, addr := range c.seeding.others {
			c.ask(membership.Node{Addr: addr})
		}
		for _, i := range c.freshInviters() {
			c.ask(i.by)
		}
	case c.seeding.phase == joinWaiting:
		c.seeding.ask = c.now.Add(c.cfg.AskEvery)
		c.send(c.seeding.target, Join{c.me.Node, c.cfg.Cluster, c.cfg.Roles, c.me.AppVersion})
	}
}

// WantsToForm reports whether only [HoldForming] kept the last step from forming a cluster.
func (c *Core) WantsToForm() bool { return !c.ended && c.seeding.phase == joinAsking && c.mayForm() }

// ask sends an [InitJoin] with this node's settings to the given node. The reply shows whether that
// node is in a cluster and, if so, includes its settings.
func (c *Core) ask(to membership.Node) {
	c.send(to, InitJoin{c.me.Node, c.cfg.Cluster, c.seeding.first, c.cfg.Settings})
}

// mayForm reports whether this node may form a new cluster. It must be the first seed, and one of
// two conditions must hold: all other seeds are known to be in no cluster, or FormQuorum seeds have
// been answering for SeedTimeout that they are in none.
//
// A seed that refuses the connection counts for the first condition, but not for the second. If
// another seed is silent, there may be a partition, with a running cluster on the other side.
// SeedTimeout is needed because, when such a partition heals, the first seeds to answer may not
// know of that cluster yet.
//
// In both cases, the node first waits for ListenFor, so that the members of an existing cluster can
// find it and invite it.
//
// With [HoldForming].AnyNode, the seeds only provide contacts, and have SeedTimeout to answer.
func (c *Core) mayForm() bool {
	listened := c.seeding.toldToForm || !c.now.Before(c.seeding.since.Add(c.cfg.ListenFor))
	if c.hold.AnyNode {
		asked := len(c.seeding.others) == 0 || !c.now.Before(c.seeding.since.Add(c.cfg.SeedTimeout))
		return asked && listened && len(c.freshInviters()) == 0
	}
	return c.seeding.first && c.enoughIdle() && listened && len(c.freshInviters()) == 0
}

// enoughIdle reports whether enough seeds are known to be in no cluster for this node to form one;
// see [Core.mayForm].
func (c *Core) enoughIdle() bool {
	idle, saySo := 0, 0
	for _, s := range c.seeding.idle {
		if c.now.Sub(s.at) > 3*c.cfg.AskEvery { // an older answer may be out of date
			continue
		}
		idle++
		if s.answeredItself {
			saySo++
		}
	}
	switch {
	case idle == len(c.seeding.others):
		return true
	case saySo+1 < c.formQuorum():
		c.seeding.enough = time.Time{}
		return false
	case c.seeding.enough.IsZero():
		c.seeding.enough = c.now
	}
	return !c.now.Before(c.seeding.enough.Add(c.cfg.SeedTimeout))
}

// formQuorum returns how many seeds, including this node, must answer that they are in no cluster
// before one is formed without the remaining seeds.
func (c *Core) formQuorum() int {
	if n := max(c.seeding.seeds, 1); c.cfg.FormQuorum == 0 || c.cfg.FormQuorum > n {
		return n
	}
	return c.cfg.FormQuorum
}

// maxCreated is the largest valid Config.CreatedAfter. It is below math.MaxInt64 so that computing
// a later stamp can't overflow.
const maxCreated = math.MaxInt64 - 1_000_000

// form forms a new cluster with this node as its only member.
func (c *Core) form() {
	stamp := c.now.UnixNano()
	// The random nanoseconds distinguish clusters that are formed at the same clock reading.
	stamp = max(stamp-stamp%1000, c.cfg.CreatedAfter+1, 1) + c.cfg.Rand.Int64N(1000)
	c.formed = c.now
	c.enter(formed(c.me, stamp))
}

// clockTolerance is how far this node's clock may be behind the cluster's creation time before a
// warning is logged. Clocks that are kept in sync differ by much less.
const clockTolerance = 10 * time.Second

// checkClock warns if this node's clock is behind created, the time at which the cluster was
// formed. That matters if this node later forms a new cluster, whose epochs are derived from its
// clock. Unless CreatedAfter is set, those epochs could be older than the ones in the journal,
// which would then refuse writes.
func (c *Core) checkClock(created int64) {
	if behind := time.Unix(0, created).Sub(c.now); behind > clockTolerance {
		c.out = append(c.out, Warning{fmt.Sprintf("the clock of this node is %v behind the stamp of the cluster: set it right; "+
			"a cluster that this node forms next would refuse writes until its clock has passed the stamp, unless CreatedAfter is set",
			behind.Round(time.Second))})
	}
}

// enter makes this node a member of the cluster with state s.
func (c *Core) enter(s State) {
	c.seeding = seeding{phase: joinDone}
	c.watchSeeds()
	c.round = c.now.Add(c.cfg.GossipEvery)
	c.out = append(c.out, Joined{})
	c.checkClock(s.Created)
	c.adopt(s)
}

func (c *Core) receiveInitJoin(m InitJoin) {
	if !c.joined() {
		// A node that has found a cluster and is about to join doesn't answer. A Nack could lead
		// the sender to form a second cluster.
		if m.Cluster == c.cfg.Cluster && c.seeding.phase != joinWaiting {
			c.send(m.From, InitJoinNack{c.me.Node, c.seeding.first})
		}
		return
	}
	if status := c.current().SelfMember().Status; status == membership.Down || status == membership.Exiting || c.state.Closing {
		return // this node admits nobody, so leave the answer to other members
	}
	if old, ok := c.state.At(m.From.Addr); ok && old.Node != m.From && !c.mayReplace() {
		return // only an active member may replace the sender's old incarnation
	}
	why := ""
	if m.Cluster == c.cfg.Cluster && c.cfg.Compatibility != membership.Ignore {
		why = settingConflict(c.cfg, c.cfg.Settings, m.Settings)
	}
	if why != "" {
		c.warn("%v doesn't suit this cluster: %s", m.From, why)
	}
	c.send(m.From, InitJoinAck{c.me.Node, c.cfg.Cluster, why, c.cfg.Settings})
	// A node that was downed before its Welcome arrived ignores gossip. It sends no further Join
	// either, because members don't answer its heartbeats. The InitJoinAck makes it trust this
	// node's Farewell.
	if known, _ := c.state.Member(m.From); known.Status == membership.Down || c.state.Buried(m.From) {
		c.send(m.From, Farewell{c.me.Node, m.From, c.state.Created})
	}
}

func (c *Core) receiveAck(m InitJoinAck) {
	if c.joined() {
		c.polled(m)
		return
	}
	if c.seeding.phase != joinAsking {
		return
	}
	if m.Cluster != c.cfg.Cluster {
		c.end(membership.Incompatible, fmt.Sprintf("%s belongs to cluster %q, this node to %q: give both the same name, or other addresses", m.From.Addr, m.Cluster, c.cfg.Cluster))
		return
	}
	// Check on this side too: each side may know settings that the other doesn't check.
	why := m.Clash
	if why == "" {
		why = settingConflict(c.cfg, m.Settings, c.cfg.Settings)
	}
	switch {
	case why == "" || c.cfg.Compatibility == membership.Ignore:
	case c.cfg.Compatibility == membership.Warn:
		c.warn("this node doesn't suit the cluster of %s but joins anyway: %s", m.From.Addr, why)
	default:
		c.end(membership.Incompatible, m.From.Addr+" says: "+why)
		return
	}
	c.recordSeedAnswer(m.From.Addr, inCluster)
	c.joinThrough(m.From)
}

func (c *Core) receiveNack(m InitJoinNack) {
	if c.seeding.first && m.First && memberdata.CompareAddr(m.From.Addr, c.me.Addr) < 0 {
		// Both nodes consider themselves the first seed: the lower address wins.
		c.recordSeedAnswer(m.From.Addr, "believes to be the first seed, too: all nodes must list the same seed first")
		return
	}
	c.recordSeedAnswer(m.From.Addr, idleToo)
	c.seedIsIdle(m.From.Addr, true)
}

func (c *Core) seedIsIdle(addr string, answeredItself bool) {
	if c.seeding.phase != joinAsking || !slices.Contains(c.seeding.others, addr) {
		return
	}
	c.seeding.idle = slices.DeleteFunc(c.seeding.idle, func(s idleSeed) bool { return s.addr == addr })
	c.seeding.idle = append(c.seeding.idle, idleSeed{addr, c.now, answeredItself})
}

// refusedForGood shuts down a joining node that a member has declared dead, for example because it
// was admitted, but downed before its Welcome arrived. This incarnation can never join. The refusing
// node, by, is only believed if it is a seed, the member that this node asked, or a member that this
// node is required to reach.
func (c *Core) refusedForGood(by membership.Node, required bool) {
	if required || by.Addr == c.seeding.target.Addr || slices.Contains(c.seeding.others, by.Addr) {
		c.end(membership.Evicted, by.Addr+" has declared this node dead before it could join")
	}
}

func (c *Core) receiveWelcome(m Welcome) {
	if c.joined() || c.seeding.phase != joinWaiting || m.To != c.me.Node || m.From.Addr != c.seeding.target.Addr {
		return
	}
	if !m.State.has(c.me.Node) || !m.State.has(m.From) {
		return
	}
	if m.Age > 0 {
		c.formed = c.now.Add(-m.Age)
	}
	c.enter(m.State.seenBy(c.me.Node))
	if !c.ended {
		c.sendSeen(m.From)
	}
}
