package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
	"github.com/troupe-go/troupe/internal/testing/coresim"
)

const (
	simShards = 12
	simMargin = 3 * time.Second
	simRetry  = 2 * time.Second
)

// userMsg is a message from one sender to the one entity of a shard.
type userMsg struct {
	sender string
	n      int
	shard  uint32
	hops   int
}

// simSlot is the state that a region's actor keeps for each shard: the route for messages from its own
// node, and the entity if the shard is hosted here.
type simSlot struct {
	open   bool
	closed bool
	target Node
	held   []userMsg

	hosted    bool
	accepting bool
	resumed   bool
	epoch     actor.Epoch
	stop      int // number of the latest order to stop
	session   uint64
	awaits    []Home
}

type simNode struct {
	node   Node
	proxy  bool
	up     uint64
	alive  bool
	left   bool
	going  bool
	seen   int
	roster *roster.Roster
	region *Region
	slots  [simShards]simSlot
	quit   []Node
	coord  *Coordinator
	zombie *Coordinator // a replaced coordinator that doesn't know it was replaced
	starts uint64
	count  uint64

	lingerGroups map[Grant]*simLingerGroup

	tenant // used only with leases
}

// sim is a cluster of regions and a coordinator in which messages are late or lost and nodes
// die, at random. At every step it checks hosts, epochs and the order of messages.
type sim struct {
	*coresim.Loop
	stops    int       // number of orders to stop an entity so far
	apart    time.Time // until then, a leave may have to wait for the lease of a node that was cut off
	t        *testing.T
	seed     uint64
	versions [][]membership.Member
	nodes    []*simNode
	ups      uint64

	sent, handled map[string]int // per sender and shard: the last number
	lost          int
	lingered      int
	done          int
	total         int
	newest        [simShards]actor.Epoch
	upTo          uint64 // how far the last coordinator that left had seen
	log           []string
	quiet         bool // if set, no more traffic is sent
	heard         int  // number of messages that coordinators have received
	fatal         int  // the coordinator's node crashes just before it handles the message with this number

	leased bool // regions have leases, and there is no margin
	// failover is set if the nodes with leases use failover. mixed is set if the other nodes have no leases.
	failover, mixed bool
	store           []lease.Record
}

func newSim(t *testing.T, seed uint64) *sim {
	return &sim{t: t, seed: seed, Loop: coresim.NewLoop(seed, 2), versions: [][]membership.Member{nil},
		sent: map[string]int{}, handled: map[string]int{}}
}

func (s *sim) note(format string, args ...any) {
	s.log = append(s.log, fmt.Sprintf("%8.3f ", s.Now.Sub(time.Unix(1000, 0)).Seconds())+fmt.Sprintf(format, args...))
}

func (s *sim) require(ok bool, format string, args ...any) {
	if !ok {
		s.t.Helper()
		from := max(0, len(s.log)-400)
		for _, l := range s.log[from:] {
			s.t.Log(l)
		}
		require.FailNow(s.t, fmt.Sprintf(format, args...))
	}
}

// ---- membership

func (s *sim) publish(change func([]membership.Member) []membership.Member) {
	s.versions = append(s.versions, change(slices.Clone(s.versions[len(s.versions)-1])))
	at := len(s.versions) - 1
	for _, n := range s.nodes {
		s.After(s.Jitter(time.Second), func() { s.awake(n, func() { s.see(n, at) }) })
	}
}

func (s *sim) see(n *simNode, version int) {
	if !n.alive || version <= n.seen {
		return
	}
	n.seen = version
	n.roster.Update(s.Now, s.versions[version])
	n.region.Members(s.Now, n.roster)
	if n.coord != nil {
		n.coord.Members(s.Now, n.roster, nil)
	}
	s.carryOut(n)
}

func (s *sim) set(node Node, status membership.Status) {
	s.publish(func(ms []membership.Member) []membership.Member {
		i := slices.IndexFunc(ms, func(m membership.Member) bool { return m.Node == node })
		switch {
		case i < 0:
		case status == membership.Removed:
			return slices.Delete(ms, i, i+1)
		default:
			ms[i].Status = max(ms[i].Status, status)
		}
		return ms
	})
	s.note("%v is %v", node.Addr, status)
}

func (s *sim) remove(node Node) {
	want := len(s.versions) - 1
	var try func()
	try = func() {
		for _, n := range s.nodes {
			if n.alive && !n.apart && n.node != node && n.seen < want {
				s.After(200*time.Millisecond, try)
				return
			}
		}
		s.set(node, membership.Removed)
	}
	try()
}

func (s *sim) join(proxy bool) *simNode {
	s.ups++
	n := &simNode{node: Node{Addr: fmt.Sprintf("n%d:1", s.ups), UID: s.ups}, up: s.ups, proxy: proxy, alive: true, lingerGroups: map[Grant]*simLingerGroup{}}
	role := []string{"host"}
	if proxy {
		role = []string{"web"}
	}
	n.roster = roster.New("host", n.node)
	n.unleased = !s.leased || s.mixed && s.Random.IntN(2) == 0
	n.region = NewRegion(RegionSettings{
		Self: n.node, Shards: simShards, Proxy: proxy, Retry: simRetry, Refresh: 8 * time.Second,
		Leased: !n.unleased, Failover: s.failover && !n.unleased, Margin: simMargin,
	})
	s.nodes = append(s.nodes, n)
	up := s.ups
	s.note("%v joins, proxy %v", n.node.Addr, proxy)
	s.publish(func(ms []membership.Member) []membership.Member {
		return append(ms, membership.Member{Node: n.node, Status: membership.Up, UpNumber: up, Roles: role})
	})
	s.every(n, 250*time.Millisecond, func() {
		n.region.Observe(s.Now, Starts{})
		n.region.Tick(s.Now)
		for _, c := range s.coordinators(n) {
			c.Tick(s.Now)
		}
		s.carryOut(n)
	})
	s.rent(n)
	return n
}

func (s *sim) every(n *simNode, d time.Duration, f func()) {
	var tick func()
	tick = func() {
		s.awake(n, func() {
			if n.alive {
				f()
				s.After(d, tick)
			}
		})
	}
	s.After(s.Jitter(d), tick)
}

func (s *sim) leave(n *simNode) {
	if n.going {
		return
	}
	n.going = true
	s.set(n.node, membership.Leaving)
	s.After(s.Jitter(2*time.Second), func() {
		if n.alive {
			n.region.Leave(s.Now)
			s.carryOut(n)
		}
	})
	deadline := s.Now.Add(60 * time.Second)
	var poll func()
	poll = func() {
		switch {
		case !n.alive:
		case !n.left:
			s.require(s.Now.Before(deadline) || s.Now.Before(s.apart), "seed %d: %v can't leave", s.seed, n.node)
			s.After(100*time.Millisecond, poll)
		default:
			if n.coord != nil { // the hand-over of the singleton
				n.count, n.coord = n.coord.LastCount(), nil
				s.upTo = max(s.upTo, n.roster.UpTo())
			}
			s.set(n.node, membership.Exiting)
			s.remove(n.node)
			// It keeps running for a while, and forwards messages that arrive late.
			s.After(8*time.Second, func() { s.die(n) })
		}
	}
	s.After(100*time.Millisecond, poll)
}

func (s *sim) crash(n *simNode) {
	if n.going {
		return
	}
	n.going = true
	s.note("%v crashes", n.node.Addr)
	s.die(n)
	s.After(s.Jitter(3*time.Second), func() {
		s.set(n.node, membership.Down)
		s.remove(n.node)
	})
}

// cut declares a living node dead. The node finds out before the removal margin has passed.
func (s *sim) cut(n *simNode) {
	if n.going {
		return
	}
	n.going = true
	s.set(n.node, membership.Down)
	down := len(s.versions) - 1
	s.After(s.Jitter(1500*time.Millisecond), func() { s.see(n, down) })
	s.remove(n.node)
}

func (s *sim) die(n *simNode) {
	if !n.alive {
		return
	}
	n.alive = false
	n.coord, n.zombie = nil, nil
	for i := range n.slots {
		if held := n.slots[i].held; len(held) > 0 {
			s.lost += len(held)
			s.note("lost: %d at %v for %d; %+v", len(held), n.node, i, n.region.places[i])
		}
		n.slots[i] = simSlot{}
	}
}

// watchSingleton simulates the singleton that runs the coordinator on the oldest living host that is
// Up. The next instance starts when the previous host has left, or has been dead for the removal
// margin.
func (s *sim) watchSingleton() {
	s.After(300*time.Millisecond, s.watchSingleton)
	for _, n := range s.nodes {
		if n.apart {
			continue
		}
		if n.coord != nil && (!n.going || n.roster.Self().Status != membership.Down && n.roster.Self().Status != membership.Removed && n.alive) {
			return
		}
		if n.coord != nil && n.alive { // it knows that it is down
			n.coord = nil
		}
	}
	for _, n := range s.nodes {
		if !n.proxy && n.alive && !n.going && n.roster.UpTo() >= s.upTo && n.roster.Self().Status == membership.Up {
			for _, o := range n.roster.Hosts() {
				if o.Older(n.roster.Self()) && o.Status != membership.Exiting && o.Status != membership.Leaving {
					return
				}
			}
			for _, g := range n.roster.Gone(s.Now, n.singletonMargin()) {
				if g.Older(n.roster.Self()) && !slices.Contains(n.quit, g.Node) {
					return
				}
			}
			s.startCoordinator(n)
			return
		}
	}
}

func (s *sim) startCoordinator(n *simNode) {
	n.starts++
	term := actor.Epoch{Cluster: 7, Node: n.up, Count: n.starts}
	s.note("coordinator %v at %v", term, n.node.Addr)
	n.acting = 0
	n.coord = NewCoordinator(s.Now, CoordinatorSettings{
		Self: n.node, Term: term, Shards: simShards, Margin: simMargin, Leased: n.region.Leased, Failover: n.region.Failover, Retry: simRetry,
		RebalanceEvery: 5 * time.Second, HoldMax: 60 * time.Second, Settle: 8 * time.Second, HandOffsMin: 4, Count: n.count,
	}, n.roster, n.quit)
	n.coord.Tick(s.Now)
	s.carryOut(n)
}

// restartCoordinator replaces the coordinator by a new one on the same node. In half of the
// cases the old one keeps running, because it doesn't know.
func (s *sim) restartCoordinator() {
	for _, n := range s.nodes {
		if n.coord != nil && !n.going {
			n.count = n.coord.LastCount()
			if s.Random.IntN(2) == 0 {
				n.zombie, n.formerly = n.coord, n.acting
			}
			s.startCoordinator(n)
			return
		}
	}
}

// ---- messages

func (s *sim) carryOut(n *simNode) {
	for _, c := range s.coordinators(n) {
		for _, e := range c.Take() {
			s.effect(n, e)
		}
	}
	for _, e := range n.region.Take() {
		s.effect(n, e)
	}
}

func (s *sim) effect(n *simNode, e Effect) {
	switch e := e.(type) {
	case Send:
		s.send(n, e.To, e.Msg)
	case Probe:
		s.After(s.Jitter(150*time.Millisecond), func() {
			for _, c := range s.coordinators(n) {
				if slices.ContainsFunc(s.nodes, func(o *simNode) bool { return o.node == e.Node && o.alive }) {
					c.Found(e.Node)
				}
			}
			s.carryOut(n)
		})
	case Hold:
		n.slots[e.Shard].open = false
	case Open:
		slot := &n.slots[e.Shard]
		slot.open, slot.target = true, e.Node
		slot.accepting = slot.accepting || slot.resumed && e.Node == n.node
		slot.resumed = false
		held := slot.held
		slot.held = nil
		for _, m := range held {
			s.straight(n, m)
		}
	case Close:
		n.slots[e.Shard].closed, n.slots[e.Shard].open, n.slots[e.Shard].held = true, false, nil
	case StartShard:
		s.started(n, e.Grant)
		n.slots[e.Grant.Shard].awaits = e.LingerGroups
		s.checkBusyEntity(n, e.Grant.Shard)
		s.After(time.Second, func() { s.awake(n, func() { s.collect(n, e.Grant) }) })
	case HurryLingerGroup:
		s.hurried(n, e)
	case ReleaseLingerGroup:
		s.released(n, e.LingerGroup)
	case StopShard:
		slot := &n.slots[e.Shard]
		slot.accepting, slot.resumed = false, false
		s.stops++
		stop := s.stops
		slot.stop = stop
		d := s.Jitter(600 * time.Millisecond)
		if e.Now {
			d = 0
		} else if s.Random.IntN(12) == 0 { // one of its entities never returns
			d = 3 * time.Second
			s.After(time.Second, func() {
				if n.alive && slot.hosted && slot.stop == stop && !slot.accepting && !slot.resumed {
					n.region.ShardStuck(Grant{Shard: e.Shard, Epoch: slot.epoch})
					s.carryOut(n)
				}
			})
		}
		s.After(d, func() {
			s.awake(n, func() {
				if n.alive && slot.hosted && slot.stop == stop && !slot.accepting && !slot.resumed {
					slot.hosted = false
					if e.ByEntity && len(slot.awaits) == 0 && s.Random.IntN(2) == 0 {
						s.linger(n, e.Shard)
					} else {
						n.region.ShardStopped(s.Now, e.Shard)
					}
					s.carryOut(n)
				}
			})
		})
	case ResumeShard: // held messages come first, so it accepts others only when it is opened
		s.note("%v goes on with %d", n.node.Addr, e.Shard)
		n.slots[e.Shard].resumed = true
	case LeaveDone:
		n.left = true
	case Note:
		s.note("%v: %s (%v %d)", n.node.Addr, e.Text, e.Node.Addr, e.Shard)
	}
}

// started checks that the shard has one host, and that its epochs grow.
func (s *sim) started(n *simNode, g Grant) {
	s.note("%v hosts %d under %v", n.node.Addr, g.Shard, g.Epoch)
	slot := &n.slots[g.Shard]
	if !s.during(n, n.session) { // it has woken with a late grant, and starts no entity
		slot.hosted, slot.accepting, slot.epoch, slot.session = true, true, g.Epoch, n.session
		return
	}
	for _, o := range s.nodes {
		s.require(!o.alive || !s.runs(o, g.Shard), "seed %d: %v hosts shard %d while %v begins to", s.seed, o.node, g.Shard, n.node)
	}
	s.require(s.leased && !s.mixed || s.newest[g.Shard].Older(g.Epoch), "seed %d: shard %d under %v after %v", s.seed, g.Shard, g.Epoch, s.newest[g.Shard])
	s.newest[g.Shard] = g.Epoch
	slot.hosted, slot.accepting, slot.epoch, slot.session = true, true, g.Epoch, n.session
}

// send delivers a protocol message. Control messages may get lost, come late or twice. Markers
// travel in order with the messages of users.
func (s *sim) send(n *simNode, to Node, msg any) {
	deliver := func() {
		for _, o := range s.nodes {
			if o.node == to {
				s.awake(o, func() {
					if o.alive {
						s.receive(o, msg)
					}
				})
			}
		}
	}
	if !s.reaches(n, to) {
		return
	}
	if _, marker := msg.(LastSent); marker {
		s.SendInOrder(n.node.Addr+">"+to.Addr, 150*time.Millisecond, deliver)
		return
	}
	s.Send("control "+n.node.Addr+">"+to.Addr, 80*time.Millisecond, deliver)
}

func (s *sim) receive(o *simNode, msg any) {
	switch m := msg.(type) {
	case Register, GetHomes, Started, Stopped, Kept, Held:
		if o.coord != nil {
			s.heard++
			if s.heard == s.fatal {
				s.crash(o)
				return
			}
		}
		for _, c := range s.coordinators(o) {
			c.Receive(s.Now, msg)
		}
	case Retired:
		o.quit = append(o.quit, m.From)
		if o.coord != nil {
			o.coord.Retire(s.Now, m.From)
		}
	default:
		o.region.Receive(s.Now, msg)
	}
	s.carryOut(o)
}
