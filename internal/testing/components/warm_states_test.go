package components_test

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/testing/logbuffer"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// stock asks a depot for the checksum of its goods. Afterwards the depot adds Bytes to them, and
// works for Work.
type stock struct {
	actor.MessageOf[stock]
	actor.Returns[int64]
	Bytes int
	Work  time.Duration
}

// goods is the warm state of a depot.
type goods struct {
	Data []byte
	// Label holds a value of an unregistered type if the state must not be encodable.
	Label any
}

type depot struct{ goods goods }

func (d *depot) WarmState() handoff.State { return handoff.Of(&d.goods) }

func (d *depot) Receive(ctx *actor.Context, m stock) {
	actor.Reply(ctx, m, int64(crc32.ChecksumIEEE(d.goods.Data)))
	switch {
	case m.Bytes < 0:
		d.goods.Label = depot{}
	case m.Bytes > 0:
		d.goods.Data = make([]byte, m.Bytes)
		_, _ = rand.NewChaCha8([32]byte{}).Read(d.goods.Data) // random, so that it can't be compressed
	}
	if m.Work > 0 {
		var over actor.Latch
		ctx.System().Clock().AfterFunc(m.Work, func() { over.Open() })
		_ = ctx.System().Wait(context.Background(), &over)
	}
}

// depotKind is a way to run depots. Each has its own path for warm states.
type depotKind struct {
	name  string
	count int           // number of depots
	work  time.Duration // how long the depots are busy when their host leaves
	start func(cl *cluster.Cluster, leases lease.Store) (ref func(i int) actor.Ref[stock], err error)
}

func shardedDepots(change func(c *sharding.Config[stock], leases lease.Store)) func(*cluster.Cluster, lease.Store) (func(int) actor.Ref[stock], error) {
	return func(cl *cluster.Cluster, leases lease.Store) (func(int) actor.Ref[stock], error) {
		c := sharding.Config[stock]{Name: "depot", Role: "back", Shards: 2, RebalanceEvery: time.Hour, New: func(*sharding.Entity) actor.Receiver[stock] { return &depot{} }}
		change(&c, leases)
		sh, err := sharding.Start(cl, c)
		return func(i int) actor.Ref[stock] { return sh.Ref(fmt.Sprint(i)) }, err
	}
}

func singleDepot(leased bool) func(*cluster.Cluster, lease.Store) (func(int) actor.Ref[stock], error) {
	return func(cl *cluster.Cluster, leases lease.Store) (func(int) actor.Ref[stock], error) {
		c := singleton.Config[stock]{Name: "depot", Role: "back", New: func() actor.Receiver[stock] { return &depot{} }}
		if leased {
			c.Lease = leases
		}
		ref, err := singleton.Start(cl, c)
		return func(int) actor.Ref[stock] { return ref }, err
	}
}

// depotKinds begins with the three kinds that run under -short.
var depotKinds = []depotKind{
	{"entities", 4, 0, shardedDepots(func(*sharding.Config[stock], lease.Store) {})},
	{"lingering entities", 4, time.Second, shardedDepots(func(*sharding.Config[stock], lease.Store) {})},
	{"a singleton", 1, 0, singleDepot(false)},
	{"whole shards", 4, time.Second, shardedDepots(func(c *sharding.Config[stock], _ lease.Store) { c.WholeShards = true })},
	{"lingering entities with a lease", 4, time.Second, shardedDepots(func(c *sharding.Config[stock], s lease.Store) { c.Leases = s })},
	{"shards with leases", 4, 0, shardedDepots(func(c *sharding.Config[stock], s lease.Store) { c.Leases, c.LeasePerShard = s, true })},
	{"workers", 2, 0, func(cl *cluster.Cluster, _ lease.Store) (func(int) actor.Ref[stock], error) {
		d, err := sharding.StartDaemon(cl, sharding.DaemonConfig[stock]{Name: "depot", Role: "back", Count: 2, New: func(sharding.Worker) actor.Receiver[stock] { return &depot{} }})
		return d.Ref, err
	}},
	{"a singleton with a lease", 1, 0, singleDepot(true)},
}

// depots is a simulated cluster. The node old runs all depots, and front sends the requests.
type depots struct {
	*simtest.World
	depotKind
	stateName  string // wire name of the state's type on the nodes that are added
	budget     time.Duration
	remote     remote.Config // connection settings of the nodes that are added
	leases     lease.Store
	log        logbuffer.Buffer
	systems    map[*simtest.Node]*actor.System
	ref        func(i int) actor.Ref[stock] // the refs of front
	front, old *simtest.Node
	next       *simtest.Node
	checksum   int64 // checksum of each depot's goods
}

// withDepots runs test for each kind of depot. All states together have the given size.
func withDepots(t *testing.T, bytes int, budget time.Duration, test func(d *depots)) {
	kinds := depotKinds
	if testing.Short() {
		kinds = kinds[:3]
	}
	for _, kind := range kinds {
		t.Run(kind.name, func(t *testing.T) { kind.run(t, bytes, budget, test) })
	}
}

func (k depotKind) run(t *testing.T, bytes int, budget time.Duration, test func(d *depots)) {
	simtest.Run(t, 1, func(w *simtest.World) {
		w.StaysBusy()
		d := &depots{World: w, depotKind: k, stateName: "test.Goods", budget: budget, leases: lease.NewMemory(), systems: map[*simtest.Node]*actor.System{}}
		d.front, d.old = d.add("front", "front"), d.add("old", "back")
		d.askAll(stock{Bytes: bytes / k.count})
		d.checksum = d.askAll(stock{})[0]
		test(d)
	})
}

func (d *depots) add(name, role string) *simtest.Node {
	started := false
	n := d.Node(name, simtest.Boot(func(n *simtest.Node) error {
		config, logger := n.Config(), zerolog.New(&d.log).Level(zerolog.InfoLevel)
		config.StopBudget, config.Registry, config.Logger = d.budget, codec.NewRegistry(), &logger
		sys, err := actor.NewSystem("test", config)
		if err != nil {
			return err
		}
		d.systems[n] = sys
		members := cluster.Config{Listen: n.Addr(), Advertise: n.Addr(), Seeds: []string{d.Nodes()[0].Addr()}, Roles: []string{role}}
		members.Remote = d.remote
		members.Remote.Transport = n.Transport()
		if err := errors.Join(codec.Register[stock](sys.Registry(), "test.Stock"), codec.Register[goods](sys.Registry(), d.stateName)); err != nil {
			return err
		}
		cl, err := cluster.Start(context.Background(), sys, members)
		if err != nil {
			return err
		}
		ref, err := d.start(cl, d.leases)
		if role == "front" {
			d.ref = ref
		}
		cl.Up().Notify(func() { started = true })
		return err
	}))
	d.Until(name+" is up", time.Minute, simtest.That(func() bool { return started }))
	return n
}

// spawn runs f on a node, where it may block.
func (d *depots) spawn(n *simtest.Node, f func()) (returned simtest.Cond) {
	done := false
	n.Go(func() { f(); done = true })
	return simtest.That(func() bool { return done })
}

// askAll returns the answers of all depots. It repeats requests that fail while the depots move.
func (d *depots) askAll(m stock) (checksums []int64) {
	for len(checksums) < d.count {
		require.Less(d.T(), d.Elapsed(), 20*time.Minute, "a depot doesn't answer")
		d.Until("the ask has ended", time.Minute, d.spawn(d.front, func() {
			if sum, err := actor.Call(context.Background(), d.ref(len(checksums)), m); err == nil {
				checksums = append(checksums, sum)
			}
		}))
		d.Run(10 * time.Millisecond)
	}
	return checksums
}

// replace starts another host, limits the network to rate bytes per second, and stops the old host.
// It calls meanwhile, and returns how long the stop took.
func (d *depots) replace(rate int, meanwhile func()) time.Duration {
	d.limitRate(rate)
	d.next = d.add("next", "back")
	d.Run(time.Second)
	if d.work > 0 {
		d.askAll(stock{Work: d.work})
	}
	return d.stopOld(meanwhile)
}

func (d *depots) limitRate(bytesPerSecond int) {
	network := d.Swarm()
	network.Rate = bytesPerSecond
	d.SetSwarm(network)
}

func (d *depots) stopOld(meanwhile func()) time.Duration {
	began := d.Elapsed()
	stopped := d.stop(d.old)
	meanwhile()
	d.Until("the old host has stopped", 15*time.Minute, stopped)
	return d.Elapsed() - began
}

// cold returns how many depots have lost their goods.
func (d *depots) cold() int {
	return len(slices.DeleteFunc(d.askAll(stock{}), func(sum int64) bool {
		require.Contains(d.T(), []int64{0, d.checksum}, sum, "a state is damaged")
		return sum == d.checksum
	}))
}

// dropped returns the nonzero counts of the states that a node has dropped.
func (d *depots) dropped(n *simtest.Node) map[warm.Reason]int {
	counts := map[warm.Reason]int{}
	for r := range warm.Reasons {
		if count := warm.Dropped(d.systems[n], r); count > 0 {
			counts[r] = int(count)
		}
	}
	return counts
}

func (d *depots) requireWarm() {
	require.Zero(d.T(), d.cold(), d.log.String())
	require.Empty(d.T(), d.dropped(d.old))
	require.Empty(d.T(), d.dropped(d.next))
	require.NotContains(d.T(), d.log.String(), " cold")
}

func TestWarmStatesBeyondTheSizeOfAMessageMove(t *testing.T) {
	withDepots(t, 20<<20, 0, func(d *depots) {
		require.Less(d.T(), d.replace(0, func() {}), 5*time.Second)
		d.requireWarm()
	})
}

func TestWarmStatesAreSentAgainAfterABrokenConnection(t *testing.T) {
	for title, bytes := range map[string]int{"small": 800 << 10, "large": 6 << 20} {
		t.Run(title, func(t *testing.T) {
			withDepots(t, bytes, 0, func(d *depots) {
				d.replace(bytes/4, func() {
					for range 3 {
						d.Run(1100 * time.Millisecond)
						d.Sever(d.old, d.next)
					}
				})
				d.requireWarm()
			})
		})
	}
}

func TestAStopWaitsForWarmStatesAsLongAsItsBudgetAllows(t *testing.T) {
	withDepots(t, 5<<20, 10*time.Minute, func(d *depots) {
		require.Greater(d.T(), d.replace(30<<10, func() {}), 150*time.Second)
		d.requireWarm()
	})
}

func TestAStopKeepsItsBudgetAndReportsTheWarmStatesThatItDrops(t *testing.T) {
	const budget = 30 * time.Second
	withDepots(t, 8<<20, budget, func(d *depots) {
		require.LessOrEqual(d.T(), d.replace(100<<10, func() {}), budget)
		cold, counted := d.cold(), 0
		for _, count := range d.dropped(d.old) {
			counted += count
		}
		require.Positive(d.T(), cold)
		require.Equal(d.T(), cold, counted, d.log.String())
		require.Contains(d.T(), d.log.String(), "warm states are dropped")
	})
}

func TestAHostThatRarelyRunsKeepsItsWarmStates(t *testing.T) {
	withDepots(t, 8<<20, 0, func(d *depots) {
		d.replace(4<<20, func() {
			for range 60 {
				d.Pause(d.old, 900*time.Millisecond)
				d.Run(920 * time.Millisecond)
			}
		})
		d.requireWarm()
	})
}

func TestADeadNextHostDoesNotHoldTheFormerHost(t *testing.T) {
	withDepots(t, 8<<20, 0, func(d *depots) {
		took := d.replace(1<<20, func() {
			d.Run(3 * time.Second)
			d.PowerOff(d.next)
		})
		require.Less(d.T(), took, 40*time.Second)
		require.NotEmpty(d.T(), d.dropped(d.old))
		require.NotContains(d.T(), d.dropped(d.old), warm.TooLarge)
	})
}

func TestTheNextHostCountsTheWarmStatesThatADeadHostHasOnlyBegunToSend(t *testing.T) {
	withDepots(t, 16<<20, 0, func(d *depots) {
		d.limitRate(1 << 20)
		d.next = d.add("next", "back")
		d.spawn(d.old, func() { _ = d.systems[d.old].Stop(context.Background()) })
		d.Run(3 * time.Second)
		d.PowerOff(d.old)
		require.Equal(d.T(), d.count, d.cold())
		require.Positive(d.T(), d.dropped(d.next)[warm.Incomplete])
	})
}

func TestWarmStatesThatCannotBeEncodedAreReported(t *testing.T) {
	withDepots(t, 1000, 0, func(d *depots) {
		d.askAll(stock{Bytes: -1})
		d.replace(0, func() {})
		require.Equal(d.T(), d.count, d.cold())
		require.Equal(d.T(), map[warm.Reason]int{warm.NotEncodable: d.count}, d.dropped(d.old))
		require.LessOrEqual(d.T(), strings.Count(d.log.String(), "can't be encoded; register"), 2)
	})
}

func TestTheLastHostCountsItsWarmStatesWithoutAWarning(t *testing.T) {
	withDepots(t, 1000, 0, func(d *depots) {
		d.stopOld(func() {})
		require.Equal(d.T(), map[warm.Reason]int{warm.NoSuccessor: d.count}, d.dropped(d.old))
		require.NotContains(d.T(), d.log.String(), " cold")
	})
}

func TestWarmStatesThatCannotBeDecodedAreReported(t *testing.T) {
	withDepots(t, 1000, 0, func(d *depots) {
		d.stateName = "test.Renamed"
		d.replace(0, func() {})
		require.Equal(d.T(), d.count, d.cold())
		require.Equal(d.T(), map[warm.Reason]int{warm.NotDecodable: d.count}, d.dropped(d.next))
	})
}

func TestAHostThatIsCutOffReportsItsWarmStates(t *testing.T) {
	withDepots(t, 1000, 0, func(d *depots) {
		d.next = d.add("next", "back")
		d.Partition(d.Side(d.old), d.Side(d.front, d.next))
		d.Run(time.Minute)
		dropped := d.dropped(d.old)
		require.Equal(d.T(), d.cold(), dropped[warm.Forced]+dropped[warm.LeaseGap], "%v", dropped)
		require.Contains(d.T(), d.log.String(), "warm states are dropped")
	})
}

func TestWarmStatesLeaveCapacityOnTheConnectionForOtherMessages(t *testing.T) {
	kind := depotKind{"entities", 64, 0, shardedDepots(func(c *sharding.Config[stock], _ lease.Store) { c.Shards = 64 })}
	kind.run(t, 32<<20, 0, func(d *depots) {
		d.replace(8<<20, func() {
			d.Run(time.Second)
			from := d.systems[d.old]
			to := from.RefAt(d.next.Addr(), "/user/nobody")
			for range 20 {
				d.Until("the message is sent", time.Second, d.spawn(d.old, func() { _ = to.TryTell(make([]byte, 200<<10)) }))
				d.Run(100 * time.Millisecond)
			}
			require.Zero(d.T(), from.Dropped(actor.DropBackpressure))
		})
		d.requireWarm()
	})
}
