package replicated_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/sharding"
)

// zones runs sharded auctions with a replica in each zone.
type zones struct {
	*clustertest.World
	t        *testing.T
	names    []string
	nodes    map[string][]*host
	journals map[string]*watchedJournal
	// factory, if not nil, is called at the beginning of the entities' factory.
	factory func(id string)
}

type host struct {
	*cluster.Cluster
	auctions *sharding.Sharding[Command]
}

// watchedJournal counts the recoveries of auctions, and can refuse appends. It has only the methods
// that every journal has.
type watchedJournal struct {
	persistence.Journal
	memory     *persistence.Memory
	recoveries atomic.Int64
	reads      atomic.Int64
	refuses    atomic.Pointer[string] // prefix of the persistence ids whose appends fail
}

func newJournal() *watchedJournal {
	memory := persistence.NewMemory()
	return &watchedJournal{Journal: memory, memory: memory}
}

func (j *watchedJournal) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	j.recoveries.Add(1)
	return j.Journal.Claim(ctx, id, epoch)
}

func (j *watchedJournal) HighestSeq(ctx context.Context, id string) (uint64, error) {
	j.reads.Add(1)
	return j.Journal.HighestSeq(ctx, id)
}

func (j *watchedJournal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if prefix := j.refuses.Load(); prefix != nil && strings.HasPrefix(id, *prefix) {
		return persistence.ErrUnavailable
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

// inZones runs f with zones of the given size that know each other.
func inZones(t *testing.T, title string, size int, names []string, f func(t *testing.T, z *zones)) {
	t.Run(title, func(t *testing.T) {
		clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
			w.CutOff = true
			z := &zones{World: w, t: t, names: names, nodes: map[string][]*host{}, journals: map[string]*watchedJournal{}}
			for _, name := range names {
				z.journals[name] = newJournal()
				z.start(name, size)
			}
			time.Sleep(15 * time.Second)
			f(t, z)
		})
	})
}

func euAndUS() []string { return []string{"eu", "us"} }

// start starts the nodes of a zone, and waits until they are Up.
func (z *zones) start(zone string, size int) {
	z.nodes[zone] = nil
	for i := range size {
		z.nodes[zone] = append(z.nodes[zone], z.open(zone, i+1))
	}
	z.Until("the zone is Up", time.Minute, func() bool {
		return !slices.ContainsFunc(z.nodes[zone], func(h *host) bool { return h.Status() != membership.Up })
	})
}

func (z *zones) open(zone string, number int) *host {
	others := slices.DeleteFunc(slices.Clone(z.names), func(name string) bool { return name == zone })
	h := &host{Cluster: z.Open(fmt.Sprint(zone, number, ":1"), func(c *clustertest.Config) {
		c.Zone, c.Seeds, c.OtherZones = zone, []string{zone + "1:1"}, nil
		for _, other := range others {
			c.OtherZones = append(c.OtherZones, other+"1:1")
		}
		c.Prepare = func(sys *actor.System) { require.NoError(z.t, register(sys.Registry())) }
	})}
	journal, factory := z.journals[zone], z.factory
	var started sync.WaitGroup
	started.Add(1)
	defer started.Done()
	var err error
	h.auctions, err = sharding.Start(h.Cluster, sharding.Config[Command]{Name: "auction", Shards: 4, New: func(e *sharding.Entity) actor.Receiver[Command] {
		started.Wait()
		if factory != nil {
			factory(e.ID())
		}
		return replicated.New(Auction{}, replicated.Config[Best, Command]{
			Replica: zone, Others: others,
			Ref:     func(other string) actor.Ref[Command] { return h.auctions.RefIn(other, e.ID()) },
			Message: func(m replicated.Message) Command { return Replication{m} },
			Store:   persistence.Config[replicated.State[Best]]{ID: "auction/" + e.ID(), Journal: journal, Epoch: e.Epoch()},
		})
	}})
	require.NoError(z.t, err)
	return h
}

// link applies a change of the network to all links between two zones.
func (z *zones) link(change func(a, b string), from, to string) {
	for _, a := range z.nodes[from] {
		for _, b := range z.nodes[to] {
			change(a.Self().Addr, b.Self().Addr)
		}
	}
}

func (z *zones) crash(zone string) {
	for _, h := range z.nodes[zone] {
		z.Crash(h.Cluster)
	}
}

// bid places a bid, and returns the number of bids that the zone then knows, and how long it took.
func (z *zones) bid(zone, id string) (bids int, took time.Duration) {
	began := time.Now()
	best, err := actor.Ask(z.t.Context(), z.nodes[zone][0].auctions.Ref(id), Bid{Bidder: zone, Amount: 1})
	require.NoError(z.t, err)
	return best.Bids, time.Since(began)
}

func (z *zones) show(zone, id string) int {
	best, err := actor.Ask(z.t.Context(), z.nodes[zone][0].auctions.Ref(id), Show{})
	require.NoError(z.t, err)
	return best.Bids
}

// stored counts the events under a prefix of persistence ids in a zone's journal. It starts no entity.
func (z *zones) stored(zone, prefix string) (n int) {
	for e, err := range z.journals[zone].memory.Events(z.t.Context(), persistence.Filter{}, persistence.Offset{}) {
		require.NoError(z.t, err)
		if strings.HasPrefix(e.PersistenceID, prefix) {
			n++
		}
	}
	return n
}

func (z *zones) awaitStored(zone, prefix string, want int, limit time.Duration) {
	z.t.Helper()
	for end := time.Now().Add(limit); z.stored(zone, prefix) != want && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	require.Equal(z.t, want, z.stored(zone, prefix), "events under %s in %s", prefix, zone)
}

const backlogs = "troupe.replication/"

func TestEventsOfIdleReplicasReachTheOtherZone(t *testing.T) {
	for title, meanwhile := range map[string]func(z *zones){
		"they were passivated": func(*zones) { time.Sleep(4 * time.Minute) },
		"the zone has crashed": func(z *zones) { z.crash("eu"); z.start("eu", 2) },
		"a node has crashed":   func(z *zones) { z.Crash(z.nodes["eu"][1].Cluster); time.Sleep(4 * time.Minute) },
		"a node has left":      func(z *zones) { z.Stop(z.nodes["eu"][1].Cluster); time.Sleep(4 * time.Minute) },
	} {
		inZones(t, title, 2, euAndUS(), func(t *testing.T, z *zones) {
			z.link(z.Net.Cut, "eu", "us")
			time.Sleep(15 * time.Second)
			for i := range 12 {
				z.bid("eu", "a/b %"+strconv.Itoa(i))
			}
			meanwhile(z)
			z.link(z.Net.Heal, "eu", "us")
			z.awaitStored("us", "auction/", 12, time.Minute)
			z.awaitStored("eu", backlogs, 0, time.Minute)
		})
	}
}

func TestAZoneThatIsGoneCausesNoWork(t *testing.T) {
	short.Skip(t, "it covers more than an hour")
	inZones(t, "until it returns", 1, euAndUS(), func(t *testing.T, z *zones) {
		const auctions = 1200 // several pages of records
		z.crash("us")
		time.Sleep(15 * time.Second)
		for i := range auctions {
			z.bid("eu", strconv.Itoa(i))
		}
		journal := z.journals["eu"]
		recoveries, reads := journal.recoveries.Load(), journal.reads.Load()
		time.Sleep(70 * time.Minute)
		require.Equal(t, []int64{recoveries, reads}, []int64{journal.recoveries.Load(), journal.reads.Load()})
		z.show("eu", "0")
		require.Equal(t, recoveries+1, journal.recoveries.Load(), "the replica was passivated")

		z.start("us", 1)
		z.awaitStored("us", "auction/", auctions, time.Minute)
		z.awaitStored("eu", backlogs, 0, time.Minute)
	})
}

func TestAnEntityThatCannotDeliverDelaysNoOther(t *testing.T) {
	inZones(t, "and is tried again", 1, euAndUS(), func(t *testing.T, z *zones) {
		z.journals["us"].refuses.Store(new("auction/stuck"))
		z.bid("eu", "stuck")
		time.Sleep(5 * time.Minute)
		z.link(z.Net.Cut, "eu", "us")
		time.Sleep(15 * time.Second)
		z.bid("eu", "sound")
		z.crash("eu")
		z.start("eu", 1)
		z.link(z.Net.Heal, "eu", "us")
		z.awaitStored("us", "auction/sound", 1, time.Minute)
		z.awaitStored("eu", backlogs, 1, time.Minute)

		z.journals["us"].refuses.Store(nil)
		z.awaitStored("us", "auction/stuck", 1, 11*time.Minute)
		z.awaitStored("eu", backlogs, 0, 11*time.Minute)
	})
}

func TestAZonePassesOnTheEventsOfALostZone(t *testing.T) {
	inZones(t, "to a third one", 1, []string{"eu", "us", "asia"}, func(t *testing.T, z *zones) {
		z.crash("asia")
		time.Sleep(15 * time.Second)
		z.bid("eu", "1")
		z.awaitStored("us", "auction/", 1, time.Minute)
		z.crash("eu")
		time.Sleep(4 * time.Minute)
		z.start("asia", 1)
		z.awaitStored("asia", "auction/", 1, time.Minute)
	})
}

func TestAnEventIsStoredOnlyAfterItsRecordInTheBacklog(t *testing.T) {
	inZones(t, "one record covers many events", 1, euAndUS(), func(t *testing.T, z *zones) {
		z.journals["eu"].refuses.Store(new(backlogs))
		_, err := actor.Ask(t.Context(), z.nodes["eu"][0].auctions.Ref("1"), Bid{})
		require.ErrorIs(t, err, persistence.ErrUnavailable)
		require.Zero(t, z.stored("eu", "auction/"))

		z.journals["eu"].refuses.Store(nil)
		for range 10 {
			z.bid("eu", "1")
		}
		require.Equal(t, []int{1, 0}, []int{z.stored("eu", backlogs), z.stored("us", backlogs)})
		z.awaitStored("eu", backlogs, 0, time.Minute)
		z.bid("eu", "1")
		require.Equal(t, 1, z.stored("eu", backlogs), "the running replica is listed again")
	})
}

func TestAFactoryMayRejectThePlaceholderID(t *testing.T) {
	inZones(t, "any replica then resumes the replication", 1, euAndUS(), func(t *testing.T, z *zones) {
		z.link(z.Net.Cut, "eu", "us")
		z.bid("eu", "1")
		z.crash("eu")
		z.factory = func(id string) {
			if len(id) > 1 {
				panic("no such auction")
			}
		}
		z.start("eu", 1)
		z.link(z.Net.Heal, "eu", "us")
		z.show("eu", "2")
		z.awaitStored("us", "auction/1", 1, time.Minute)
	})
}

func TestOnlyTheFactoriesOfPossibleReplicasSeeThePlaceholderID(t *testing.T) {
	inZones(t, "another command type", 1, []string{"eu"}, func(t *testing.T, z *zones) {
		var calls atomic.Int64
		_, err := sharding.Start(z.nodes["eu"][0].Cluster, sharding.Config[Bid]{Name: "other", New: func(*sharding.Entity) actor.Receiver[Bid] {
			calls.Add(1)
			return nil
		}})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Zero(t, calls.Load())
	})
}

// The id and the bytes below are the stored format, as commit 6bded9390 first wrote it. Don't change them.
func TestTheStoredFormat(t *testing.T) {
	inZones(t, "of a backlog", 1, euAndUS(), func(t *testing.T, z *zones) {
		z.link(z.Net.Cut, "eu", "us")
		z.bid("eu", "listed")
		z.bid("eu", "of another service")
		z.crash("eu")
		service, old := z.nodes["eu"][0].System().Name(), z.journals["eu"].memory
		z.journals["eu"] = newJournal()
		for _, id := range []string{"auction/listed", "auction/of another service"} {
			for e, err := range old.Replay(t.Context(), id, 1, 1) {
				require.NoError(t, err)
				require.NoError(t, z.journals["eu"].Append(t.Context(), id, actor.Epoch{}, []persistence.Event{e}))
			}
		}
		for id, payload := range map[string]string{
			"troupe.replication/" + service + "/auction/eu/us/16": "\x06listed\x01",
			"troupe.replication/other/auction/eu/us/0":            "\x12of another service\x00",
		} {
			record := persistence.Event{Seq: 1, Name: "troupe.persistence.Handled.v1", Time: time.Now(), Payload: []byte(payload)}
			require.NoError(t, z.journals["eu"].Append(t.Context(), id, actor.Epoch{}, []persistence.Event{record}))
		}
		z.start("eu", 1)
		z.link(z.Net.Heal, "eu", "us")
		z.awaitStored("us", "auction/listed", 1, 2*time.Minute)
		z.awaitStored("eu", backlogs+service, 0, time.Minute)
		require.Equal(t, []int{1, 1}, []int{z.stored("eu", backlogs+"other/"), z.stored("us", "auction/")})
	})
}

func TestAReplicaInUseAsksForEvents(t *testing.T) {
	inPlaces(t, "although the others have promised to announce them", func(t *testing.T, p *places) {
		p.bid("eu", 1)
		time.Sleep(time.Minute)
		p.lose(1)
		p.bid("eu", 1)
		require.NoError(t, actor.GracefulStop(t.Context(), p.refs["eu"]))
		p.lose(0)
		// The new incarnation can't send before it is asked, like a passivated entity.
		cfg, asked := p.config("eu"), new(atomic.Bool)
		cfg.Others = nil
		cfg.Ref = func(name string) actor.Ref[Command] { asked.Store(true); return p.ref(name) }
		ref, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return replicated.New(Auction{}, cfg) })
		require.NoError(t, err)
		p.mu.Lock()
		p.refs["eu"] = ref
		p.mu.Unlock()
		time.Sleep(time.Hour)
		require.False(t, asked.Load(), "idle replicas don't ask")

		var best Best
		for range 2 {
			best, err = p.ask("us", Show{})
			require.NoError(t, err)
			time.Sleep(time.Second)
		}
		require.Equal(t, 2, best.Bids)
	})
}

func TestAZoneThatHasLostItsJournalCatchesUpBeforeItWrites(t *testing.T) {
	for _, down := range []time.Duration{0, time.Minute} {
		inZones(t, fmt.Sprint("it was down for ", down), 1, euAndUS(), func(t *testing.T, z *zones) {
			const earlier = 250 // several pages of events
			for range earlier {
				z.bid("eu", "1")
			}
			z.awaitStored("us", "auction/", earlier, time.Minute)
			z.crash("eu")
			time.Sleep(down)
			z.journals["eu"] = newJournal()
			z.start("eu", 1)
			bids, _ := z.bid("eu", "1")
			require.Equal(t, earlier+1, bids)
			z.awaitStored("us", "auction/", earlier+1, time.Minute)
		})
	}
}

func TestTheFirstEventWaitsOnlyBrieflyAndOnlyForReachableZones(t *testing.T) {
	inZones(t, "in zones", 1, euAndUS(), func(t *testing.T, z *zones) {
		took := func(id string) time.Duration { _, d := z.bid("eu", id); return d }
		require.Zero(t, took("old"))
		z.link(z.Net.Stall, "eu", "us")
		require.Equal(t, 2*time.Second, took("before the failure is detected"))
		require.Zero(t, took("before the failure is detected"))
		time.Sleep(15 * time.Second)
		require.Zero(t, took("after it"))
		z.link(z.Net.Heal, "eu", "us")
		time.Sleep(4 * time.Minute)
		z.link(z.Net.Stall, "eu", "us")
		require.Zero(t, took("old"), "a replica with events of its own doesn't wait")
		z.link(z.Net.Heal, "eu", "us")
	})
	inZones(t, "a burst larger than the stash loses nothing", 1, euAndUS(), func(t *testing.T, z *zones) {
		cfg := replicated.Config[Best, Command]{
			Replica: "eu", Others: []string{"us"},
			Ref:     func(other string) actor.Ref[Command] { return z.nodes["eu"][0].auctions.RefIn(other, "1") },
			Message: func(m replicated.Message) Command { return Replication{m} },
			Store:   persistence.Config[replicated.State[Best]]{ID: "burst", Journal: persistence.NewMemory()},
		}
		z.link(z.Net.Cut, "eu", "us")
		ref, err := actor.SpawnTyped(z.nodes["eu"][0].System(), "", func() actor.Receiver[Command] { return replicated.New(Auction{}, cfg) }, actor.StashMax(5))
		require.NoError(t, err)
		for i := range 20 {
			ref.Tell(Bid{Amount: i})
		}
		for want := 21; want <= 22; want++ {
			best, err := actor.Ask(t.Context(), ref, Bid{})
			require.NoError(t, err)
			require.Equal(t, want, best.Bids)
		}
		for e, err := range cfg.Store.Journal.Replay(t.Context(), "burst", 1, 20) {
			require.NoError(t, err)
			entry, err := cfg.Store.Adapters.Decode(z.nodes["eu"][0].System().Scope(), e)
			require.NoError(t, err)
			require.Equal(t, Offered{Amount: int(e.Seq) - 1}, entry[0].(replicated.Entry).Event, "the order is kept")
		}
	})
	inPlaces(t, "without zones, only the first of many replicas waits for a silent one", func(t *testing.T, p *places) {
		silent, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return listener(make(chan replicated.Message, 100)) })
		require.NoError(t, err)
		for i, want := range []time.Duration{2 * time.Second, 0, 0} {
			cfg := p.config("eu")
			cfg.Others, cfg.Store.ID, cfg.Ref = []string{"mars"}, strconv.Itoa(i), func(string) actor.Ref[Command] { return silent }
			ref, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return replicated.New(Auction{}, cfg) })
			require.NoError(t, err)
			began := time.Now()
			_, err = actor.Ask(t.Context(), ref, Bid{})
			require.NoError(t, err)
			require.Equal(t, want, time.Since(began))
		}
	})
}

func TestAZoneThatStartsAloneWaitsOnlyInItsFirstSeconds(t *testing.T) {
	inZones(t, "the other zone is down", 1, euAndUS(), func(t *testing.T, z *zones) {
		z.crash("us")
		z.crash("eu")
		z.start("eu", 1)
		time.Sleep(3 * time.Second)
		_, took := z.bid("eu", "new")
		require.Zero(t, took)
	})
}

func TestANewEntityInARestartedZoneIsAnsweredAtOnce(t *testing.T) {
	inZones(t, "although the other zone doesn't route to it yet", 1, euAndUS(), func(t *testing.T, z *zones) {
		z.crash("eu")
		z.start("eu", 1)
		z.Until("eu knows us", time.Minute, func() bool { return len(z.nodes["eu"][0].State().Zones()) == 1 })
		_, took := z.bid("eu", "new")
		require.Less(t, took, time.Second)
	})
}

func TestCommandsThatWaitForTheCatchUpSurviveAMove(t *testing.T) {
	inZones(t, "their node leaves", 2, euAndUS(), func(t *testing.T, z *zones) {
		const auctions = 12
		for i := range auctions {
			z.show("eu", strconv.Itoa(i))
		}
		time.Sleep(4 * time.Minute) // the replicas are passivated, and their shards are on both nodes
		z.link(z.Net.Stall, "eu", "us")
		var bids sync.WaitGroup
		for i := range auctions {
			bids.Go(func() {
				_, err := actor.Ask(t.Context(), z.nodes["eu"][0].auctions.Ref(strconv.Itoa(i)), Bid{Amount: 1})
				assert.NoError(t, err)
			})
		}
		time.Sleep(100 * time.Millisecond)
		z.Stop(z.nodes["eu"][1].Cluster)
		bids.Wait()
		z.link(z.Net.Heal, "eu", "us")
		z.awaitStored("us", "auction/", auctions, 2*time.Minute)
	})
}

func TestCommandsThatWaitForTheCatchUpSurviveTheStopOfTheLastNode(t *testing.T) {
	inZones(t, "the other zone doesn't answer", 1, euAndUS(), func(t *testing.T, z *zones) {
		const auctions = 12
		for i := range auctions {
			z.show("eu", strconv.Itoa(i))
		}
		time.Sleep(4 * time.Minute) // the replicas are passivated
		z.link(z.Net.Stall, "eu", "us")
		for i := range auctions {
			z.nodes["eu"][0].auctions.Ref(strconv.Itoa(i)).Tell(Bid{Amount: 1})
		}
		z.Stop(z.nodes["eu"][0].Cluster)
		require.Equal(t, auctions, z.stored("eu", "auction/"))
		z.link(z.Net.Heal, "eu", "us")
	})
}
