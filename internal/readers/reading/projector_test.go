package reading_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

type projectionEvent = projection.Event

// table is a projection that keeps each state by the id and the number of its event.
type table struct {
	ref actor.Ref[projection.Command]

	mu     sync.Mutex
	rows   map[string]troupe.State[tally]
	failAt int // the handler fails once at a state with this total
}

func (s *service) project(cfg troupe.ProjectionConfig) *table {
	p := &table{rows: map[string]troupe.State[tally]{}}
	s.more = func(n *troupe.Node) (err error) {
		p.ref, err = troupe.StateProjection(n, "table", s.entities, p.handle, cfg)
		return err
	}
	return p
}

func (p *table) handle(_ context.Context, state troupe.State[tally], event projection.Event) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failAt > 0 && state.Value.Total == p.failAt {
		p.failAt = 0
		return errDown
	}
	p.rows[fmt.Sprint(state.ID, "@", event.Seq)] = state
	return nil
}

func (p *table) do(t *testing.T, commands ...projection.Command) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, command := range commands {
		_, err := actor.AskAs[any](ctx, p.ref, command)
		require.NoError(t, err)
	}
}

func (p *table) row(id string, seq uint64) (troupe.State[tally], bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	state, ok := p.rows[fmt.Sprint(id, "@", seq)]
	return state, ok
}

func TestAProjectionGetsTheStateAfterEachEvent(t *testing.T) {
	for _, durable := range []bool{false, true} {
		for _, stateBytes := range []int{0, 1} {
			s := &service{durable: durable}
			p := s.project(troupe.ProjectionConfig{StateBytes: stateBytes})
			p.failAt = 5
			s.run(t, func(t *testing.T) {
				seqs := map[string][]uint64{}
				for i := range 6 {
					for _, id := range []string{"a", "b"} {
						key := strings.Repeat(fmt.Sprint(i), i%2) // remembered commands add records
						seqs[id] = append(seqs[id], s.send(t, id, count{Words: []string{id}, Key: key}))
					}
					if i == 1 {
						p.do(t, projection.CatchUp{})
						s.node.Restart()
					}
				}
				p.do(t, projection.CatchUp{})
				for id, all := range seqs {
					for i, seq := range all {
						state, _ := p.row(id, seq)
						require.Equal(t, troupe.State[tally]{ID: id, Seq: seq, Value: tally{map[string]int{id: i + 1}, i + 1}}, state)
					}
				}
				deletion := s.send(t, "a", count{Delete: true})
				p.do(t, projection.CatchUp{})
				require.True(t, slices.ContainsFunc([]uint64{deletion, deletion - 1}, func(seq uint64) bool { // a record may follow
					state, _ := p.row("a", seq)
					return state.Deleted && state.Value.Total == 0
				}))
			})
		}
	}
}

func TestTheWorkForAnEventDoesNotGrowWithTheHistory(t *testing.T) {
	const rounds, perCommand = 100, 20
	s := &service{}
	p := s.project(troupe.ProjectionConfig{StateBytes: 1}) // each switch between the entities evicts a state
	s.run(t, func(t *testing.T) {
		p.do(t, projection.Pause{})
		for range rounds {
			s.count(t, "a", slices.Repeat([]string{"x"}, perCommand)...)
			s.count(t, "b", slices.Repeat([]string{"y"}, perCommand)...)
		}
		for _, start := range [][]projection.Command{{projection.Resume{}}, {projection.Rewind{}}} {
			s.evolved.Store(0)
			p.do(t, append(start, projection.CatchUp{})...)
			state, _ := p.row("b", rounds*perCommand)
			require.Equal(t, tally{map[string]int{"y": rounds * perCommand}, rounds * perCommand}, state.Value)
			require.GreaterOrEqual(t, s.evolved.Load(), int64(2*rounds*perCommand))
			require.Less(t, s.evolved.Load(), int64(2*rounds*(perCommand+100)), "a read begins at the checkpoint")
		}

		const checkpointOfA = "troupe.checkpoints/c77ecf065fc40daebe52991270626716"
		snap, err := s.node.Backend().Store.LoadSnapshot(t.Context(), checkpointOfA, persistence.SeqMax)
		require.NoError(t, err)
		require.NotZero(t, snap.Seq)
		require.NotContains(t, string(snap.Payload), "Words", "the checkpoint is encrypted")
		s.send(t, "a", count{Delete: true})
		p.do(t, projection.CatchUp{})
		snap, err = s.node.Backend().Store.LoadSnapshot(t.Context(), checkpointOfA, persistence.SeqMax)
		require.NoError(t, err)
		require.Zero(t, snap.Seq, "a deletion erases the checkpoint")
	})
}

func TestRetriesDoNotReplayTheHistoryAgainAndAgain(t *testing.T) {
	const history = 2000
	s := &service{}
	failures := 10
	p := &table{}
	s.more = func(n *troupe.Node) (err error) {
		p.ref, err = troupe.StateProjection(n, "table", s.entities, func(_ context.Context, state troupe.State[tally], _ projection.Event) error {
			if state.Value.Total > history && failures > 0 {
				failures--
				return errDown
			}
			return nil
		}, troupe.ProjectionConfig{Projection: projection.Config{Retry: actor.Backoff{Max: time.Second}}})
		return err
	}
	s.run(t, func(t *testing.T) {
		s.count(t, "a", slices.Repeat([]string{"x"}, history)...)
		p.do(t, projection.CatchUp{})
		s.evolved.Store(0)
		s.count(t, "a", "x")
		p.do(t, projection.CatchUp{})
		require.Zero(t, failures)
		require.Less(t, s.evolved.Load(), int64(history+100))
	})
}

func TestSlowOrFailingReadsNeitherStallAProjectionNorSkipAnEvent(t *testing.T) {
	for name, c := range map[string]struct {
		entities, stateBytes, failEvery int
		latency                         time.Duration
	}{
		"the reads of a batch outlast the timeout": {entities: 50, latency: 100 * time.Millisecond},
		"each batch has a read that fails":         {entities: 50, stateBytes: 1, failEvery: 20},
	} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			journal := s.useSpy()
			p := s.project(troupe.ProjectionConfig{StateBytes: c.stateBytes, Projection: projection.Config{HandleTimeout: time.Second, SkipAfter: 1}})
			s.run(t, func(t *testing.T) {
				for _, command := range []projection.Command{projection.CatchUp{}, projection.GetStatus{}} {
					for i := range c.entities {
						s.count(t, fmt.Sprint(i), "x")
					}
					p.do(t, command, projection.Pause{})
				}
				s.node.Restart()
				journal.latency.Store(int64(c.latency))
				journal.failEvery.Store(int64(c.failEvery))
				p.do(t, projection.Resume{}, projection.CatchUp{})
				for i := range c.entities {
					state, _ := p.row(fmt.Sprint(i), 2)
					require.Equal(t, 2, state.Value.Total)
				}
			})
		})
	}
}

func TestAReplayThatOutlastsTheTimeoutIsResumedAndDelaysNoStop(t *testing.T) {
	const history = 1000
	s := &service{}
	journal := s.useSpy()
	p := s.project(troupe.ProjectionConfig{Projection: projection.Config{HandleTimeout: 5 * time.Second, SkipAfter: 1}})
	s.run(t, func(t *testing.T) {
		s.count(t, "a", slices.Repeat([]string{"x"}, history)...)
		p.do(t, projection.CatchUp{}, projection.Pause{})
		s.count(t, "a", "x")
		s.node.Restart()
		journal.perEvent.Store(int64(20 * time.Millisecond))
		p.do(t, projection.Resume{})
		time.Sleep(time.Second)
		began := time.Now()
		s.node.Restart()
		require.Less(t, time.Since(began), 10*time.Second)

		s.evolved.Store(0)
		p.do(t, projection.CatchUp{})
		state, _ := p.row("a", history+1)
		require.Equal(t, history+1, state.Value.Total)
		require.LessOrEqual(t, s.evolved.Load(), int64(history+1))
	})
}

func TestTheStateHasTheEventsThatTheProjectionsAdaptersDrop(t *testing.T) {
	s := &service{}
	p := &table{rows: map[string]troupe.State[tally]{}}
	s.more = func(n *troupe.Node) (err error) {
		var cfg troupe.ProjectionConfig
		cfg.Projection.Adapters, err = persistence.NewAdapters(n.System().Registry(), persistence.FromJournal("t.Counted", func(e counted) []counted {
			return slices.Repeat([]counted{e}, len(e.Word))
		}))
		if err == nil {
			p.ref, err = troupe.StateProjection(n, "table", s.entities, p.handle, cfg)
		}
		return err
	}
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x", "", "split", "x")
		p.do(t, projection.CatchUp{})
		totals := map[string]int{}
		for key, state := range p.rows {
			totals[key] = state.Value.Total
		}
		require.Equal(t, map[string]int{"a@1": 1, "a@3": 3, "a@4": 4}, totals)
	})
}

func TestAProjectionLeavesOutTheEventsThatAreErasedDuringItsBatch(t *testing.T) {
	s := &service{}
	var seen []string
	s.more = func(n *troupe.Node) (err error) {
		_, err = troupe.StateProjection(n, "table", s.entities, func(ctx context.Context, state troupe.State[tally], _ projection.Event) (err error) {
			seen = append(seen, fmt.Sprint(state.ID, state.Value.Total, state.Deleted))
			if state.ID == "a" {
				_, err = actor.Call(ctx, s.entities.Ref("b"), count{Delete: true})
			}
			return err
		}, troupe.ProjectionConfig{
			MayMissDeleted: true, StateBytes: 1, // only "a" is read in advance
			Projection: projection.Config{StartAt: time.Now().Add(time.Minute)},
		})
		return err
	}
	s.run(t, func(t *testing.T) {
		s.count(t, "b", "x")
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		running := projection.Running(s.node.System())[0].Ref
		p := &table{ref: running}
		p.do(t, projection.Pause{})
		s.count(t, "a", "x")
		s.count(t, "b", "x")
		p.do(t, projection.Resume{}, projection.CatchUp{}, projection.CatchUp{})
		require.Equal(t, []string{"a1 false", "b0 true"}, seen)
	})
}

func TestAnEventWhoseHistoryIsErasedGetsNoStateFromTheDeletionInItsBatch(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	p := s.project(troupe.ProjectionConfig{})
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x")
		p.do(t, projection.CatchUp{}, projection.Pause{})
		s.count(t, "a", "x")
		s.node.Restart()
		head, err := journal.ReadHead(t.Context(), "tally/a")
		require.NoError(t, err)
		require.NoError(t, journal.Append(t.Context(), "tally/a", head.Fence, []persistence.Event{{Seq: 3, Name: persistence.DeletedName}}))
		erase := func() { err = journal.DeleteTo(t.Context(), "tally/a", head.Fence, 2) }
		journal.beforeReplay.Store(&erase)
		p.do(t, projection.Resume{}, projection.CatchUp{})
		require.NoError(t, err)
		state, shown := p.row("a", 2)
		require.False(t, shown, "%+v", state)
		state, _ = p.row("a", 3)
		require.True(t, state.Deleted)
	})
}

func TestAProjectionOfStatesRefusesEntitiesThatDeleteEvents(t *testing.T) {
	s := &service{}
	s.cfg.Persistence = persistence.Config[tally]{SnapshotEvery: 10, DeleteEvents: true}
	var refusal error
	s.more = func(n *troupe.Node) error {
		_, refusal = troupe.StateProjection(n, "table", s.entities, new(table).handle)
		return nil
	}
	s.run(t, func(t *testing.T) { require.ErrorContains(t, refusal, "DeleteEvents") })
}

func TestASlowReadLeavesTheHandlerItsTime(t *testing.T) {
	s, p := &service{}, &table{}
	journal := s.useSpy()
	s.more = func(n *troupe.Node) (err error) {
		p.ref, err = troupe.StateProjection(n, "table", s.entities, func(ctx context.Context, _ troupe.State[tally], _ projection.Event) error {
			time.Sleep(4 * time.Second)
			return ctx.Err()
		}, troupe.ProjectionConfig{Projection: projection.Config{HandleTimeout: 5 * time.Second, SkipAfter: 1}})
		return err
	}
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x")
		p.do(t, projection.CatchUp{})
		journal.latency.Store(int64(2 * time.Second))
		s.count(t, "a", "x")
		require.EqualValues(t, 2, p.settled(t).Handled)
	})
}

func TestAFailedReadAfterThePreparationSkipsNoEvent(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	p := s.project(troupe.ProjectionConfig{Projection: projection.Config{SkipAfter: 1}})
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x")
		p.do(t, projection.CatchUp{}, projection.Pause{})
		s.count(t, "a", "x")
		head, err := journal.ReadHead(t.Context(), "tally/a")
		require.NoError(t, err)
		// Prepare leaves an event without a history to Project, which looks for a later state.
		require.NoError(t, journal.DeleteTo(t.Context(), "tally/a", head.Fence, 1))
		journal.down.Store(true)
		p.do(t, projection.Resume{})
		status := p.settled(t)
		require.Zero(t, status.Skipped)
		require.Contains(t, status.Trouble, errDown.Error())
	})
}

func TestTheStatesOfABatchAreCheckedConcurrently(t *testing.T) {
	const entities, latency = 80, 100 * time.Millisecond
	s := &service{}
	journal := s.useSpy()
	p := s.project(troupe.ProjectionConfig{})
	s.run(t, func(t *testing.T) {
		for range 2 {
			p.do(t, projection.CatchUp{}, projection.Pause{})
			journal.latency.Store(0)
			for i := range entities {
				s.count(t, fmt.Sprint(i), "x", "y")
			}
			journal.replays.Store(0)
			journal.latency.Store(int64(latency))
			p.do(t, projection.Resume{})
		}
		began := time.Now()
		p.do(t, projection.CatchUp{})
		require.EqualValues(t, entities, journal.replays.Load())
		require.Less(t, time.Since(began), entities*latency/4)
	})
}

func TestAProjectionThatCatchesUpChecksManyEventsWithOneQuery(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	p := s.project(troupe.ProjectionConfig{Projection: projection.Config{BatchMax: 1}})
	s.run(t, func(t *testing.T) {
		s.count(t, "a", repeated("x", 60)...)
		p.do(t, projection.CatchUp{})
		require.Len(t, p.totals(), 60)
		require.EqualValues(t, 2, journal.replays.Load())
	})
}

func TestARepeatedBatchGetsTheSameStates(t *testing.T) {
	s := &service{}
	p := s.project(troupe.ProjectionConfig{})
	p.failAt = 3
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x", "y", "z")
		p.do(t, projection.CatchUp{})
		require.Equal(t, map[uint64]int{1: 1, 2: 2, 3: 3}, p.totals())
	})
}
