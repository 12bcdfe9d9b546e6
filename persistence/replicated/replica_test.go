package replicated_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// places holds the replicas of one auction, each with its own journal, and the network between them.
type places struct {
	t      *testing.T
	sys    *actor.System
	names  []string
	stores map[string]*persistencetest.Faulty

	mu     sync.Mutex
	refs   map[string]actor.Ref[Command]
	random *rand.Rand
	loss   float64 // the share of messages that are lost
	sent   int

	catchUpFirst bool
	older        atomic.Bool // messages have only the fields that the previous release knows
}

func newPlaces(t *testing.T, names ...string) *places {
	p := &places{
		t: t, sys: testkit.New(t), names: names, stores: map[string]*persistencetest.Faulty{}, refs: map[string]actor.Ref[Command]{},
		random: rand.New(rand.NewPCG(1, 2)),
	}
	require.NoError(t, register(p.sys.Registry()))
	require.NoError(t, codec.Register[replicated.State[Best]](p.sys.Registry(), "auction.State.v1"))
	for _, name := range names {
		p.stores[name] = persistencetest.NewFaulty(persistence.NewMemory(), nil)
		p.start(name)
	}
	return p
}

// start starts or restarts a replica.
func (p *places) start(name string) {
	cfg := p.config(name)
	p.mu.Lock() // lock before the spawn, or the answers to the first pulls could go to the predecessor
	defer p.mu.Unlock()
	ref, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return replicated.New(Auction{}, cfg) },
		actor.Supervise{Backoff: actor.Backoff{Min: time.Second, Max: time.Second}})
	require.NoError(p.t, err)
	p.refs[name] = ref
}

func (p *places) config(name string) replicated.Config[Best, Command] {
	store := p.stores[name]
	return replicated.Config[Best, Command]{
		Replica: name, Others: slices.DeleteFunc(slices.Clone(p.names), func(n string) bool { return n == name }), Ref: p.ref, CatchUpFirst: p.catchUpFirst,
		Message: func(m replicated.Message) Command { return Replication{p.onWire(m)} },
		Store: persistence.Config[replicated.State[Best]]{
			ID: "auction/1@" + name, Journal: store, Snapshots: store, SnapshotEvery: 20,
		},
	}
}

func (p *places) ref(name string) actor.Ref[Command] {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent++
	if p.random.Float64() < p.loss {
		return actor.Ref[Command]{}
	}
	return p.refs[name]
}

func (p *places) lose(share float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.loss = share
}

func (p *places) ask(name string, c actor.Request[Best]) (Best, error) {
	p.mu.Lock()
	ref := p.refs[name]
	p.mu.Unlock()
	return actor.Ask(p.t.Context(), ref, c)
}

// agree waits until all replicas have seen the same bids, and returns the best one.
func (p *places) agree(bids int) Best {
	var all []Best
	for range 600 { // if half of the messages are lost, three of four pulls fail
		time.Sleep(time.Second)
		all = nil
		for _, name := range p.names {
			best, err := p.ask(name, Show{})
			require.NoError(p.t, err)
			all = append(all, best)
		}
		if all[0].Bids == bids && len(slices.Compact(slices.Clone(all))) == 1 {
			return all[0]
		}
	}
	require.Fail(p.t, "the replicas don't agree", "want %d bids: %+v", bids, all)
	return Best{}
}

func TestABidReachesAllAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlaces(t, "eu", "us", "asia")
		_, err := p.ask("eu", Bid{Bidder: "ada", Amount: 5})
		require.NoError(t, err)
		synctest.Wait()
		for _, name := range p.names {
			best, err := p.ask(name, Show{})
			require.NoError(t, err)
			require.Equal(t, Best{Bidder: "ada", Amount: 5, Bids: 1}, best)
		}
		require.NoError(t, p.sys.Stop(t.Context()))
	})
}

// Replicas accept bids while most messages are lost, replicas restart and writes are in doubt.
func TestReplicasAgreeAfterAllTroubles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlaces(t, "eu", "us", "asia")
		p.lose(0.7)
		taken, highest := 0, 0
		for i := range 300 {
			name := p.names[i%3]
			if i%50 == 10 {
				p.stores[name].FailNext(1, persistencetest.OpAppend, persistencetest.DoubtLost())
			}
			amount := 1 + 7919*i%1000
			if _, err := p.ask(name, Bid{Bidder: name, Amount: amount}); err == nil {
				taken, highest = taken+1, max(highest, amount)
			}
			time.Sleep(100 * time.Millisecond)
			if i%70 == 50 {
				p.sys.StopActor(p.refs[name])
				require.NoError(t, actor.AwaitTermination(t.Context(), p.refs[name]))
				p.start(name)
			}
		}
		require.Greater(t, taken, 200)
		p.lose(1)
		for _, name := range p.names { // more than fits into a message
			for range 150 {
				_, err := p.ask(name, Bid{Bidder: name, Amount: 1})
				require.NoError(t, err)
				taken++
			}
		}
		p.lose(0)
		require.Equal(t, highest, p.agree(taken).Amount)
		require.NoError(t, p.sys.Stop(t.Context()))
	})
}

// hermit is an auction that deletes all its data at any command.
type hermit struct{ Auction }

func (h hermit) Decide(Best, Command) persistence.Effect[Best, Offered] { return h.Delete() }

func TestAReplicaKeepsItsEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlaces(t, "a")
		_, err := p.ask("a", Bid{Bidder: "ann", Amount: 1})
		require.NoError(t, err)
		require.NoError(t, actor.GracefulStop(t.Context(), p.refs["a"]))
		ref, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return replicated.New(hermit{}, p.config("a")) })
		require.NoError(t, err)
		_, err = actor.Ask(t.Context(), ref, Show{})
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, "others may need them")
	})
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	p := &places{names: []string{"a", "b"}, stores: map[string]*persistencetest.Faulty{"a": persistencetest.NewFaulty(persistence.NewMemory(), nil)}}
	for text, spoil := range map[string]func(cfg *replicated.Config[Best, Command]){
		"no name":            func(cfg *replicated.Config[Best, Command]) { cfg.Replica = "" },
		"this replica":       func(cfg *replicated.Config[Best, Command]) { cfg.Others = []string{"a"} },
		"Ref is missing":     func(cfg *replicated.Config[Best, Command]) { cfg.Ref = nil },
		"Message is missing": func(cfg *replicated.Config[Best, Command]) { cfg.Message = nil },
		"PullEvery is -1s":   func(cfg *replicated.Config[Best, Command]) { cfg.PullEvery = -time.Second },
		"DeleteEvents":       func(cfg *replicated.Config[Best, Command]) { cfg.Store.DeleteEvents = true },
		"Adapters":           func(cfg *replicated.Config[Best, Command]) { cfg.Store.Adapters = &persistence.Adapters{} },
		"RememberCommands":   func(cfg *replicated.Config[Best, Command]) { cfg.Store.RememberCommands = 1 },
		"CommandsPerAppend":  func(cfg *replicated.Config[Best, Command]) { cfg.Store.CommandsPerAppend = 2 },
		"RecoverTo":          func(cfg *replicated.Config[Best, Command]) { cfg.Store.RecoverTo = 1 },
		"SkipRecovery":       func(cfg *replicated.Config[Best, Command]) { cfg.Store.SkipRecovery = true },
		"no journal":         func(cfg *replicated.Config[Best, Command]) { cfg.Store.Journal = nil },
	} {
		cfg := p.config("a")
		require.NoError(t, cfg.Validate())
		spoil(&cfg)
		require.ErrorIs(t, cfg.Validate(), persistence.ErrInvalid)
		require.ErrorContains(t, cfg.Validate(), text)
		sys := testkit.New(t)
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[Command] { return replicated.New(Auction{}, cfg) })
		require.NoError(t, err)
		_, err = actor.Ask(t.Context(), ref, Show{})
		require.ErrorContains(t, err, text)
	}
}

// regional is an auction whose offers are tagged according to the state of the replica that accepted them.
type regional struct{ Auction }

func (r regional) Decide(best Best, c Command) persistence.Effect[Best, Offered] {
	effect := r.Auction.Decide(best, c)
	if best.Bids > 0 {
		return effect.Tag("contested", "offer")
	}
	return effect
}

func (regional) Tags(Offered) []string { return []string{"offer"} }

// An event has the same tags in all replicas. Each replica publishes it when it has stored it, so a
// program can act on the events of the others.
func TestEveryReplicaPublishesAnEventWithTheSameTags(t *testing.T) {
	sys := testkit.New(t)
	require.NoError(t, register(sys.Registry()))
	p := &places{t: t, sys: sys, names: []string{"eu", "us"}, stores: map[string]*persistencetest.Faulty{}, refs: map[string]actor.Ref[Command]{},
		random: rand.New(rand.NewPCG(1, 2))}
	for _, name := range p.names {
		p.stores[name] = persistencetest.NewFaulty(persistence.NewMemory(), nil)
	}
	probe := testkit.NewEventProbe[persistence.Stored[replicated.Entry]](t, sys)
	for _, name := range []string{"us", "eu"} {
		cfg := p.config(name)
		cfg.Store.Publish, cfg.Store.Snapshots, cfg.Store.SnapshotEvery = name == "us", nil, 0
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[Command] { return replicated.New(regional{}, cfg) })
		require.NoError(t, err)
		p.mu.Lock()
		p.refs[name] = ref
		p.mu.Unlock()
	}
	for i, want := range [][]string{{"offer"}, {"contested", "offer"}} {
		_, err := p.ask("eu", Bid{Bidder: "ada", Amount: i + 1})
		require.NoError(t, err)
		stored := testkit.ExpectAs[persistence.Stored[replicated.Entry]](probe)
		require.Equal(t, "auction/1@us", stored.ID)
		require.Equal(t, "eu", stored.Events[0].Origin)
		require.Equal(t, Offered{"ada", i + 1}, stored.Events[0].Event)
		for _, name := range p.names {
			for e, err := range p.stores[name].Replay(t.Context(), "auction/1@"+name, uint64(i)+1, persistence.SeqMax) {
				require.NoError(t, err)
				require.Equal(t, want, e.Tags, name)
			}
		}
	}
}

// An event that fits into the journal, but not into a message, would block all later events.
func TestAnEventThatNoMessageCanCarryIsRefused(t *testing.T) {
	inPlaces(t, "every stored event arrives", func(t *testing.T, p *places) {
		stored := 0
		for _, spare := range []int{8 << 10, 2 << 10, 200} {
			_, err := actor.Ask(t.Context(), p.ref("eu"), Bid{Bidder: strings.Repeat("x", persistence.PayloadMax-spare), Amount: 1})
			if spare > 4<<10 {
				require.NoError(t, err)
				stored++
			} else {
				require.ErrorIs(t, err, codec.ErrTooLarge)
			}
		}
		time.Sleep(time.Minute)
		best, err := actor.Ask(t.Context(), p.ref("us"), Show{})
		require.NoError(t, err)
		require.Equal(t, stored, best.Bids)
	})
}
