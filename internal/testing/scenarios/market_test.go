package scenarios_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// market is a service that uses all components at once. A lighthouse runs none of them. Two front
// ends have the routers, the producers and the gateways, and three back ends of different sizes
// host the actors. A customer outside the cluster uses a client.
type market struct {
	w *simtest.World
	r *rand.Rand

	lighthouse, customer *simtest.Node
	fronts, backs        []*simtest.Node
	servers, members     []*simtest.Node       // servers are the fronts and backs; members also include the lighthouse
	weight               map[*simtest.Node]int // the weight of each back end
	release              map[*simtest.Node]int // the release that each node's next process runs
	stalls               map[*simtest.Node]*stall

	jobs              *jobLog
	ledger            *ledger
	orders            *trade
	orderedBy         map[uint64]*simtest.Node
	owners            *simtest.Instances
	alarms, sweepers  residents
	armed             map[string]bool // omits the alarms whose state is uncertain
	sweeperCounts     []int           // the numbers of workers that the daemon may have now
	states            map[string]warmState
	warm              bool // a graceful move must pass the state on
	coordinatorLeaves bool // whether the coordinator leaves during the current fault
	lastWrite         uint64
	kept, local       []uint64 // elements that must stay; elements that only their writer has acknowledged

	calls               int // blocking calls in progress that the script waits for
	stashed, warmStarts int
	bursting, stopped   bool
}

// maxRecovery bounds each wait of the script.
const maxRecovery = time.Minute

func newMarket(w *simtest.World) *market {
	m := &market{
		w: w, r: w.Rand("market"), weight: map[*simtest.Node]int{}, release: map[*simtest.Node]int{}, stalls: map[*simtest.Node]*stall{},
		jobs: &jobLog{w: w}, ledger: newLedger(w), orders: &trade{w: w, sent: map[uint64]string{}}, orderedBy: map[uint64]*simtest.Node{},
		owners: simtest.NewInstances(w, "entity, worker or singleton", w.Members()),
		armed:  map[string]bool{}, sweeperCounts: []int{sweepersOf(1)}, states: map[string]warmState{},
	}
	m.owners.Strict, m.ledger.exact = true, true
	seeds, relaunch := []string{"light", "front1", "back1"}, simtest.Relaunch(time.Duration(1+m.r.IntN(500))*time.Millisecond)
	m.lighthouse = w.Node("light", simtest.Clustered{Seeds: seeds, Roles: []string{"lighthouse"}}, relaunch)
	server := func(name, role string) *simtest.Node {
		c := simtest.Clustered{Seeds: seeds, Roles: []string{role}, Adjust: m.configure, Then: m.open}
		if m.r.IntN(2) == 0 {
			c.Open, c.Then = m.open, nil // starts its components before it has joined
		}
		n := w.Node(name, c, relaunch)
		m.release[n] = 1
		return n
	}
	m.fronts = []*simtest.Node{server("front1", frontRole), server("front2", frontRole)}
	for i, weight := range m.r.Perm(3) {
		n := server(fmt.Sprint("back", i+1), backRole)
		m.backs, m.weight[n] = append(m.backs, n), 1+weight
	}
	m.servers = slices.Concat(m.fronts, m.backs)
	m.members = append(slices.Clone(m.servers), m.lighthouse)
	m.customer = w.Node("customer", simtest.Boot(m.startCustomer))
	return m
}

func (m *market) configure(n *simtest.Node, cfg *cluster.Config) {
	cfg.AppVersion = fmt.Sprintf("%d.0.0", m.release[n])
	cfg.Remote.Access.Spawn = []remote.Class{remote.Member}
	t, reg := m.w.T(), n.System().Registry()
	require.NoError(t, m.jobs.followDeadLetters(n.System()))
	if m.release[n] == 1 {
		require.NoError(t, registerMarket[job](reg))
		return
	}
	require.NoError(t, registerMarket[renamedJob](reg))
	require.NoError(t, codec.Register[voucher](reg, "simtest.voucher.v1"))
}

func (m *market) open(n *simtest.Node, cl *cluster.Cluster) error {
	if m.release[n] == 1 {
		return startMarket[job](m, n, cl)
	}
	return startMarket[renamedJob](m, n, cl)
}

// The mean times between two jobs of a process. The load is high only around a fault, to keep a
// world cheap.
const (
	calmPause = 500 * time.Millisecond
	rushPause = 40 * time.Millisecond
	rushFor   = 600 * time.Millisecond
)

// load uses all components of a process until the given time, or until the process begins to stop.
func (m *market) load(s *stall, pause, until time.Duration) {
	repeat := func(pause time.Duration, f func()) {
		s.n.Go(func() {
			for s.running() && !m.stopped && m.w.Elapsed() < until {
				f()
				sleep(s.n, time.Duration(s.r.Int64N(int64(2*pause))))
			}
		})
	}
	repeat(pause, func() { m.send(s, s.routes[s.r.IntN(len(s.routes))]) })
	if s.write != nil {
		repeat(8*pause, func() { _ = m.write(s, s.r.IntN(2) == 0) }) // a failed write guarantees nothing
	}
	if s.order != nil {
		repeat(4*pause, func() { m.order(s) })
	}
	if s.put != nil {
		repeat(2*pause, s.put)
	}
	if s.coupons != nil {
		repeat(8*pause, func() { _ = redeem(s) }) // fails until the oldest back end has the type
	}
}

// order sends an order by reliable delivery. Calls that overlap would have no defined order.
func (m *market) order(s *stall) {
	if s.ordering {
		return
	}
	m.orders.last++
	id := m.orders.last
	m.orderedBy[id], s.ordering = s.n, true
	if s.order(id) == nil {
		m.orders.sent[id] = bookID(id)
	}
	s.ordering = false
}

func (m *market) send(s *stall, route jobRoute) uint64 {
	id := m.jobs.accept(s, route.name, route.lossless)
	route.send(id)
	return id
}

// write adds a new element to the replicated set.
func (m *market) write(s *stall, majority bool) error {
	m.lastWrite++
	id, level, acknowledged := m.lastWrite, ddata.Local, &m.local
	if majority {
		level, acknowledged = ddata.Majority, &m.kept
	}
	err := s.write(id, level)
	if err == nil {
		*acknowledged = append(*acknowledged, id)
	}
	return err
}

func redeem(s *stall) error {
	code := s.r.Uint64N(6)
	_, err := actor.AskAs[voucher](context.Background(), s.coupons.Ref(fmt.Sprint(code)), voucher{code})
	return err
}

// poll is World.Until for conditions that are expensive or run the world themselves.
func (m *market) poll(why string, cond simtest.Cond) {
	for deadline := m.w.Elapsed() + maxRecovery; ; m.w.Run(100 * time.Millisecond) {
		pending := cond()
		if pending == "" {
			return
		}
		if m.w.Elapsed() > deadline {
			m.w.Failf("not within %v of virtual time: %s: pending: %s", maxRecovery, why, pending)
		}
	}
}

// everywhere is the condition that a call succeeds on each server.
func (m *market) everywhere(call func(s *stall) error) simtest.Cond {
	return func() string {
		for _, n := range m.servers {
			var err error
			n.Do(func() { err = call(m.stalls[n]) })
			if err != nil {
				return fmt.Sprintf("on %v: %v", n, err)
			}
		}
		return ""
	}
}

// routesWork returns the condition that a new job has been finished on each route of each node.
func (m *market) routesWork() simtest.Cond {
	type probe struct {
		s     *stall
		route jobRoute
		ids   []uint64
		again time.Duration // when the next job is due
	}
	var probes []*probe
	for _, n := range append(slices.Clone(m.servers), m.customer) {
		for _, route := range m.stalls[n].routes {
			probes = append(probes, &probe{s: m.stalls[n], route: route})
		}
	}
	return func() (pending string) {
		for _, p := range probes {
			if slices.ContainsFunc(p.ids, func(id uint64) bool { return m.jobs.all[id-1].finished }) {
				continue
			}
			if m.w.Elapsed() >= p.again {
				p.s.n.Do(func() { p.ids = append(p.ids, m.send(p.s, p.route)) })
				p.again = m.w.Elapsed() + 2*time.Second
			}
			pending = fmt.Sprintf("%s from %v", p.route.name, p.s.n)
		}
		return pending
	}
}

// recovered requires that the cluster has all its members again, that each component works, and that no
// data that had to be kept was lost.
func (m *market) recovered(crashed bool) {
	m.poll("all are up", m.w.AllUp(m.members...))
	m.poll("all are ready", m.ready)
	m.poll("the daemon has its workers", m.swept)
	m.poll("all find the services", m.listed)
	m.poll("a majority takes writes", m.everywhere(func(s *stall) error { return m.write(s, true) }))
	m.poll("each route works", m.routesWork())
	m.calls++
	m.customer.Go(func() { m.stalls[m.customer].put(); m.calls-- })
	m.poll("each call has returned", simtest.That(func() bool { return m.calls == 0 }))
	m.poll("exactly the armed alarms run", m.remembered)
	if crashed {
		m.jobs.excuse()
		m.local = nil
	}
	m.poll("accepted work is finished or counted", m.jobs.accounted())
	m.kept, m.local = append(m.kept, m.local...), nil
	kept := m.kept
	m.poll("acknowledged data stays", func() string { return m.replicated(kept) })
}

// disturb causes a fault under high load, while an alarm is armed or passivated on another node.
func (m *market) disturb(crash bool, victims []*simtest.Node, fault func()) {
	for _, n := range append(slices.Clone(m.servers), m.customer) {
		m.load(m.stalls[n], rushPause, m.w.Elapsed()+rushFor)
	}
	others := slices.DeleteFunc(slices.Clone(m.servers), func(n *simtest.Node) bool { return slices.Contains(victims, n) })
	s, id, on := m.stalls[m.pick(others)], fmt.Sprint(m.r.IntN(6)), m.r.IntN(3) > 0
	m.calls++
	s.n.Go(func() {
		sleep(s.n, time.Duration(s.r.Int64N(int64(rushFor/2))))
		delete(m.armed, id)
		_, err := actor.AskAs[arm](context.Background(), s.alarms.Ref(id), arm{on})
		if !crash && !m.bursting {
			require.NoError(m.w.T(), err, "alarm %s", id)
		}
		if err == nil && (on || !crash) { // a crash may come before the store knows of a passivation
			m.armed[id] = on
		}
		m.calls--
	})
	m.w.Run(rushFor / 4)
	m.warm = !crash && len(victims) < 2
	coordinator, _ := s.carts.Coordinator()
	m.coordinatorLeaves = slices.ContainsFunc(victims, func(n *simtest.Node) bool { return n.Addr() == coordinator.Addr })
	for id, state := range m.states {
		state.due = state.due && m.warm
		m.states[id] = state
	}
	fault()
	m.recovered(crash)
}

func (m *market) pick(nodes []*simtest.Node) *simtest.Node { return nodes[m.r.IntN(len(nodes))] }

// beginStop stops a node gracefully, right after a write that only this node has acknowledged.
func (m *market) beginStop(n *simtest.Node) {
	m.w.Note("%v is asked to leave", n)
	n.Go(func() {
		if s := m.stalls[n]; s != nil {
			require.NoError(m.w.T(), m.write(s, false))
		}
		n.System().BeginStop("it was asked to leave")
	})
}

// leave stops nodes gracefully, all at once. They are launched again.
func (m *market) leave(nodes ...*simtest.Node) {
	m.disturb(false, nodes, func() {
		var leaving []*cluster.Cluster
		for _, n := range nodes {
			leaving = append(leaving, n.Cluster())
			m.beginStop(n)
		}
		for _, cl := range leaving {
			m.w.Until("the node has stopped", maxRecovery, simtest.That(cl.System().Stopped().IsOpen))
			require.ErrorIs(m.w.T(), cl.Err(), cluster.ErrLeft)
		}
	})
}

// crash kills a process or its machine, sometimes in the middle of a leave, and restarts it before or
// after the others have removed it.
func (m *market) crash(n *simtest.Node) {
	m.disturb(true, []*simtest.Node{n}, func() {
		if m.r.IntN(3) == 0 {
			m.beginStop(n)
			m.w.Run(time.Duration(m.r.IntN(100_000)) * time.Microsecond)
		}
		if m.r.IntN(2) == 0 {
			m.w.Crash(n)
		} else {
			m.w.PowerOff(n)
		}
		away := time.Second
		if m.r.IntN(3) == 0 {
			away = 14 * time.Second
		}
		m.w.Run(time.Duration(m.r.Int64N(int64(away))))
		m.w.Restart(n)
	})
}

func (m *market) rescale() {
	m.disturb(false, nil, func() {
		n, count := m.pick(m.servers), minSweepers+m.r.IntN(4)
		m.w.Note("%v rescales the daemon to %d", n, count)
		n.Do(func() { require.NoError(m.w.T(), m.stalls[n].rescale(context.Background(), count)) })
		m.sweeperCounts = []int{count}
	})
}

// burst sends many jobs at once on one route, while a flood fills the memory of a node. Sometimes another node leaves
// meanwhile, so that shards, singletons and workers move to the flooded node or are placed by it.
func (m *market) burst() {
	order := m.r.Perm(len(m.members))
	flooded, other := m.members[order[0]], m.members[order[1]]
	d, leaving := time.Duration(1+m.r.Int64N(int64(min(m.w.Swarm().BurstMax, 15*time.Second)))), []*simtest.Node(nil)
	if m.r.IntN(3) == 0 {
		leaving = append(leaving, other)
	}
	m.bursting = true
	m.disturb(false, leaving, func() {
		m.w.Burst(flooded, d)
		s := m.stalls[m.pick(m.servers)]
		route, count := s.routes[m.r.IntN(len(s.routes))], m.r.IntN(100)
		s.n.Go(func() {
			for range count {
				m.send(s, route)
			}
		})
		for _, n := range leaving {
			m.w.Note("%v is asked to leave", n)
			sys := n.System()
			n.Go(func() { sys.BeginStop("it was asked to leave") })
			m.w.Until("the node has stopped", 2*maxRecovery, simtest.That(sys.Stopped().IsOpen))
		}
		m.w.Run(d + shortageLingers)
	})
	m.bursting = false
}

// shortageLingers is how long a node may keep refusing messages after its memory is free again.
const shortageLingers = 1500 * time.Millisecond

// incident causes one random fault.
func (m *market) incident() {
	order := m.r.Perm(len(m.members))
	a, b := m.members[order[0]], m.members[order[1]]
	switch m.r.IntN(6) {
	case 0:
		m.leave(a)
	case 1, 2:
		m.leave(a, b)
	case 3:
		m.rescale()
	default:
		m.crash(a)
	}
}

// rollOut replaces the servers in random order, each when all members are ready. One server crashes
// instead of leaving, and in some worlds one is rolled back and updated again.
func (m *market) rollOut() {
	m.sweeperCounts = append(m.sweeperCounts, sweepersOf(1), sweepersOf(2))
	crashes, returns := m.r.IntN(len(m.servers)), m.r.IntN(4*len(m.servers))
	for i, k := range m.r.Perm(len(m.servers)) {
		n := m.servers[k]
		m.w.Note("%v gets release 2", n)
		m.release[n] = 2
		if i == crashes {
			m.crash(n)
		} else {
			m.leave(n)
		}
		if i == returns {
			for _, release := range []int{1, 2} {
				m.w.Note("%v gets release %d", n, release)
				m.release[n] = release
				m.leave(n)
			}
		}
	}
	m.sweeperCounts = []int{sweepersOf(2)}
	m.poll("the daemon has the count of the new release", m.swept)
	m.poll("the new entity type answers", m.everywhere(redeem))
}

// All components run together, beside a lighthouse and on two roles, through leaves, crashes and a
// rolling update that adds an entity type and a message type, renames a Go type and changes the
// count of a daemon. Nothing ever has two owners. After each fault every member becomes ready, each
// component works again, and acknowledged data is still there. Without a crash, accepted work is
// finished or counted, and successors start with the state of their predecessors. The swarm varies the sizes of
// messages, the links and the limits, and every component works again after a burst.
func TestAllComponentsSurviveFaultsAndARollingUpdate(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		drawn, swarm := simtest.DrawSwarm(w.Rand("swarm")), w.Swarm()
		swarm.LatencyBase, swarm.LatencyTail, swarm.Split = drawn.LatencyBase, drawn.LatencyTail, drawn.Split
		swarm.TurnMax, swarm.SkewMax, swarm.DiskLatency = drawn.TurnMax, drawn.SkewMax, drawn.DiskLatency
		w.SetSwarm(swarm.WithOverload(w.Rand("overload")))
		w.StaysBusy() // each server follows a key until its end
		m := newMarket(w)
		m.poll("all are ready", m.ready)
		first := m.pick(m.servers)
		first.Do(func() { require.NoError(w.T(), m.stalls[first].subscribe()) }) // once, by a process that will end
		m.recovered(false)
		m.jobs.formed = true

		m.incident()
		m.burst()
		m.rollOut()
		m.incident()

		m.poll("shards follow the weights", m.weighted)
		m.stopped = true
		w.Run(time.Second)
		m.poll("accepted work is finished or counted", m.jobs.accounted())
		m.poll("accepted orders have arrived", m.orders.complete)
		m.poll("each wait has ended", m.idle)
		m.auditOrders()
		m.ledger.audit()
		w.Sometimes("a job was stashed", m.stashed)
		w.Sometimes("an actor started warm", m.warmStarts)
		w.Sometimes("an order was accepted", len(m.orders.sent))
		w.Sometimes("a job was sent", len(m.jobs.all))
	})
}
