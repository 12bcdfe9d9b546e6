package replicated_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/testkit"
)

func inPlaces(t *testing.T, title string, f func(t *testing.T, p *places)) {
	t.Run(title, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPlaces(t, "eu", "us", "asia")
			defer func() { require.NoError(t, p.sys.Stop(t.Context())) }()
			f(t, p)
		})
	})
}

func (p *places) bid(name string, times int) {
	for range times {
		_, err := p.ask(name, Bid{Bidder: name, Amount: 1})
		require.NoError(p.t, err)
	}
	synctest.Wait()
}

// restore starts a replica again with only the first events of its journal.
func (p *places) restore(name string, events uint64) {
	ctx, id, restored := p.t.Context(), "auction/1@"+name, persistence.NewMemory()
	require.NoError(p.t, actor.GracefulStop(ctx, p.refs[name]))
	for e, err := range p.stores[name].Replay(ctx, id, 1, events) {
		require.NoError(p.t, err)
		require.NoError(p.t, restored.Append(ctx, id, actor.Epoch{}, []persistence.Event{e}))
	}
	p.stores[name] = persistencetest.NewFaulty(restored, nil)
	p.start(name)
}

func (p *places) messages() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent
}

func TestARestoredReplicaThatWritesFirstIsStopped(t *testing.T) {
	for _, kept := range []uint64{0, 2} {
		for _, more := range []int{-1, 0, 1} { // number of new events minus number of lost ones
			inPlaces(t, fmt.Sprintf("%d events kept, %+d", kept, more), func(t *testing.T, p *places) {
				p.bid("eu", 5)
				p.lose(1)
				p.restore("eu", kept)
				p.bid("eu", 5-int(kept)+more)
				p.lose(0)
				for range 2 {
					before := p.messages()
					time.Sleep(time.Minute)
					_, err := p.ask("eu", Bid{Bidder: "eu", Amount: 1})
					require.ErrorIs(t, err, replicated.ErrDiverged)
					require.Less(t, p.messages()-before, 100, "no busy loop")
					p.restore("eu", persistence.SeqMax)
				}

				p.catchUpFirst = true // the repair
				p.restore("eu", 0)
				p.bid("eu", 1)
				p.bid("us", 1)
				p.agree(7)
			})
		}
	}
}

func TestALateReportOfADivergenceSparesTheRepairedReplica(t *testing.T) {
	inPlaces(t, "the report was delayed", func(t *testing.T, p *places) {
		p.bid("eu", 5)
		p.lose(1)
		p.restore("eu", 2)
		p.bid("eu", 3)
		reports := make(chan replicated.Message, 100)
		delay, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return listener(reports) })
		require.NoError(t, err)
		p.mu.Lock()
		diverged := p.refs["eu"]
		p.refs["eu"], p.loss = delay, 0
		p.mu.Unlock()
		report := <-reports
		for !report.Diverged {
			report = <-reports
		}

		p.lose(1)
		p.mu.Lock()
		p.refs["eu"], p.catchUpFirst = diverged, true
		p.mu.Unlock()
		p.restore("eu", 0)
		p.lose(0)
		p.agree(5)
		p.refs["eu"].Tell(Replication{report})
		p.bid("eu", 1)
		p.agree(6)
	})
}

func TestARestoredReplicaGetsItsEventsBack(t *testing.T) {
	inPlaces(t, "commands wait with CatchUpFirst", func(t *testing.T, p *places) {
		p.bid("eu", 250)
		p.lose(1)
		p.catchUpFirst = true
		p.restore("eu", 2)
		best, err := p.ask("eu", Show{})
		require.NoError(t, err, "a query needn't wait")
		require.Equal(t, 2, best.Bids)
		p.refs["eu"].Tell(Bid{Bidder: "ada", Amount: 9})
		time.Sleep(time.Minute)
		p.lose(0)
		require.Equal(t, "ada", p.agree(251).Bidder)
	})
	inPlaces(t, "commands wait once it knows of the loss", func(t *testing.T, p *places) {
		p.bid("eu", 5)
		p.lose(1)
		p.restore("eu", 2)
		p.refs["eu"].Tell(Replication{replicated.Message{From: "us", Pull: true, Seen: replicated.Version{"eu": 5}}})
		p.refs["eu"].Tell(Bid{Bidder: "ada", Amount: 9})
		time.Sleep(time.Minute)
		p.lose(0)
		p.agree(6)
	})
	// The others have read eu's journal up to a position that then holds different, new events.
	inPlaces(t, "positions in the lost journal aren't trusted", func(t *testing.T, p *places) {
		p.bid("us", 5)
		time.Sleep(time.Minute)
		p.lose(1)
		p.restore("eu", 0)
		p.bid("eu", 2)
		p.lose(0)
		p.agree(7)
	})
}

func TestReplicasThatAgreeAreSilent(t *testing.T) {
	inPlaces(t, "until an event is lost", func(t *testing.T, p *places) {
		for bids := range 3 {
			p.agree(bids)
			time.Sleep(20 * time.Second)
			before := p.messages()
			time.Sleep(time.Hour)
			require.Equal(t, before, p.messages())
			p.lose(1)
			p.bid("eu", 1)
			time.Sleep(time.Minute)
			p.lose(0)
		}
	})
	inPlaces(t, "but a new replica polls those that don't list it yet", func(t *testing.T, p *places) {
		p.names = append(p.names, "new")
		p.stores["new"] = persistencetest.NewFaulty(persistence.NewMemory(), nil)
		p.start("new")
		time.Sleep(time.Minute)
		p.bid("eu", 1)
		p.agree(1)
	})
}

func TestAnswersAreLimitedInBytes(t *testing.T) {
	inPlaces(t, "a large event travels alone", func(t *testing.T, p *places) {
		p.lose(1)
		for _, size := range []int{100 << 10, 100 << 10, 900 << 10} {
			_, err := p.ask("eu", Bid{Bidder: strings.Repeat("x", size), Amount: 1})
			require.NoError(t, err)
		}
		answers := make(chan replicated.Message, 10)
		ref, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return listener(answers) })
		require.NoError(t, err)
		p.mu.Lock()
		p.refs["listener"], p.loss = ref, 0
		p.mu.Unlock()
		p.refs["eu"].Tell(Replication{replicated.Message{From: "listener", Pull: true}})
		m := <-answers
		require.Equal(t, []any{2, uint64(2), true}, []any{len(m.Entries), m.Position, m.More})
		p.agree(3)
	})
}

type listener chan<- replicated.Message

func (l listener) Receive(_ *actor.Context, c Command) { l <- c.(Replication).Message }

// These are the types of the release that didn't record writers yet.
type (
	olderEntry struct {
		Origin   string
		Version  replicated.Version
		Event    any
		Tags     []string `msgpack:",omitempty"`
		From     string
		Position uint64
	}
	olderMessage struct {
		From         string
		Pull         bool
		Position     uint64
		Seen         replicated.Version
		Entries      []olderEntry
		Answer, More bool
	}
)

// onWire passes a message through the codec of the older release, if p.older is set.
func (p *places) onWire(m replicated.Message) replicated.Message {
	if !p.older.Load() {
		return m
	}
	older := codec.NewRegistry()
	require.NoError(p.t, codec.Register[olderMessage](older, "troupe.replicated.Message.v1"))
	event, _, err := p.sys.Registry().Encode(p.sys.Scope(), nil, Offered{})
	require.NoError(p.t, err)
	require.NoError(p.t, codec.Register[Offered](older, event))
	var msg any = m
	for _, hop := range [][2]*codec.Registry{{p.sys.Registry(), older}, {older, p.sys.Registry()}} {
		name, payload, err := hop[0].Encode(codec.Scope{Registry: hop[0]}, nil, msg)
		require.NoError(p.t, err)
		msg, err = hop[1].Decode(codec.Scope{Registry: hop[1]}, name, payload)
		require.NoError(p.t, err)
	}
	m = msg.(replicated.Message)
	if m.Answer {
		m.Seen = nil
	}
	return m
}

func TestReplicasWorkWithTheMessagesOfTheOlderRelease(t *testing.T) {
	inPlaces(t, "replicas agree across updates and rollbacks", func(t *testing.T, p *places) {
		for round := range 4 {
			p.older.Store(round%2 == 0)
			p.lose(0.5)
			for _, name := range p.names {
				p.bid(name, 5)
			}
			p.agree(15 * (round + 1))
			p.restore(p.names[round%3], persistence.SeqMax)
		}
	})
	inPlaces(t, "a replica that has written notices that it had lost events", func(t *testing.T, p *places) {
		p.older.Store(true)
		p.bid("eu", 5)
		p.lose(1)
		p.restore("eu", 2)
		p.bid("eu", 1)
		p.lose(0)
		time.Sleep(time.Minute)
		_, err := p.ask("eu", Bid{Bidder: "eu", Amount: 1})
		require.ErrorIs(t, err, replicated.ErrDiverged)
	})
}

func TestSnapshotsKeepWhatShowsADivergence(t *testing.T) {
	inPlaces(t, "the others restart from snapshots", func(t *testing.T, p *places) {
		p.bid("eu", 20)
		p.lose(1)
		for _, name := range []string{"us", "asia"} {
			require.NoError(t, actor.GracefulStop(t.Context(), p.refs[name]))
			p.start(name)
		}
		p.restore("eu", 19)
		p.bid("eu", 1)
		p.lose(0)
		time.Sleep(time.Minute)
		_, err := p.ask("eu", Bid{Bidder: "eu", Amount: 1})
		require.ErrorIs(t, err, replicated.ErrDiverged)
	})
}

func TestAPoisonPillWaitsForTheCommandsThatTheCatchUpHasStashed(t *testing.T) {
	for title, c := range map[string]struct {
		catchUpFirst bool
		stored       int
	}{"they are stored": {false, 3}, "but not for ever": {true, 0}} {
		inPlaces(t, title, func(t *testing.T, p *places) {
			silent, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return listener(make(chan replicated.Message, 100)) })
			require.NoError(t, err)
			cfg := p.config("eu")
			cfg.Others, cfg.Store.ID, cfg.Ref = []string{"mars"}, "new", func(string) actor.Ref[Command] { return silent }
			cfg.CatchUpFirst = c.catchUpFirst
			ref, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return replicated.New(Auction{}, cfg) })
			require.NoError(t, err)
			for range 3 {
				ref.Tell(Bid{Amount: 1})
			}
			require.NoError(t, actor.GracefulStop(t.Context(), ref))
			stored, err := cfg.Store.Journal.HighestSeq(t.Context(), "new")
			require.NoError(t, err)
			require.EqualValues(t, c.stored, stored)
		})
	}
}

func TestTheStopOfItsParentWaitsForTheCommandsThatAReplicaHasStashed(t *testing.T) {
	for title, c := range map[string]struct {
		catchUpFirst, parentFails bool
		stored                    int
	}{"they are stored": {stored: 3}, "also if the parent fails": {parentFails: true, stored: 3}, "but not for ever": {catchUpFirst: true}} {
		inPlaces(t, title, func(t *testing.T, p *places) {
			silent, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[Command] { return listener(make(chan replicated.Message, 100)) })
			require.NoError(t, err)
			cfg := p.config("eu")
			cfg.Others, cfg.Store.ID, cfg.Ref = []string{"mars"}, "new", func(string) actor.Ref[Command] { return silent }
			cfg.CatchUpFirst = c.catchUpFirst
			var replica actor.Ref[Command]
			parent, err := p.sys.Spawn("", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					if err, fails := ctx.Message().(error); fails {
						ctx.Fail(err)
						return
					}
					replica = testkit.Must(actor.SpawnTyped(ctx, "", func() actor.Receiver[Command] { return replicated.New(Auction{}, cfg) }))
					for range 3 {
						replica.Tell(Bid{Amount: 1})
					}
				})
			})
			require.NoError(t, err)
			parent.Tell("start")
			time.Sleep(time.Second)
			synctest.Wait() // unlike the sleep, this orders the actor's write of replica before the read below
			if c.parentFails {
				parent.Tell(errors.New("out of order"))
			} else {
				p.sys.StopActor(replica) // the parent's later request must not cut the wait short
			}
			require.NoError(t, actor.GracefulStop(t.Context(), parent))
			stored, err := cfg.Store.Journal.HighestSeq(t.Context(), "new")
			require.NoError(t, err)
			require.EqualValues(t, c.stored, stored)
		})
	}
}
