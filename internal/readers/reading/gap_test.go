package reading_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// settled returns the status once the projection has caught up or is stuck.
func (p *table) settled(t *testing.T) projection.Status {
	t.Helper()
	time.Sleep(time.Minute)
	status, err := actor.Ask(t.Context(), p.ref, projection.GetStatus{})
	require.NoError(t, err)
	return status
}

// totals returns the totals that the handler has seen for the entity "a", by the event's number.
func (p *table) totals() map[uint64]int {
	totals := map[uint64]int{}
	for seq := range uint64(100) {
		if state, ok := p.row("a", seq); ok {
			totals[state.Seq] = state.Value.Total
		}
	}
	return totals
}

// countSlowly stores single events, and gives each snapshot the time to be saved.
func (s *service) countSlowly(t *testing.T, events int) {
	for range events {
		s.count(t, "a", "x")
		s.count(t, "b", "x")
		synctest.Wait()
	}
}

func TestDamageToAnOutdatedDurableStateFailsNoRead(t *testing.T) {
	s := &service{durable: true}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.countSlowly(t, 3)
		want := s.get(t, "a")
		journal.damaged.Store(want.Seq-1, true)
		require.Equal(t, want, s.get(t, "a"))
	})
}

func TestOneSkipLeadsToTheNextSnapshot(t *testing.T) {
	for _, stateBytes := range []int{0, 1} {
		s := &service{}
		s.cfg.Persistence.SnapshotEvery = 10
		p := s.project(troupe.ProjectionConfig{StateBytes: stateBytes, Projection: projection.Config{SkipAfter: 1, BatchMax: 3}})
		s.run(t, func(t *testing.T) {
			p.do(t, projection.Pause{})
			s.count(t, "a", "x", "fragile")
			s.countSlowly(t, 9)
			s.broken.Store(true)
			p.do(t, projection.Resume{})
			require.EqualValues(t, 1, p.settled(t).Skipped)
			require.Equal(t, map[uint64]int{1: 1, 10: 10, 11: 11}, p.totals())

			s.broken.Store(false)
			p.do(t, projection.Rewind{}, projection.CatchUp{})
			require.Len(t, p.totals(), 11, "after a repair, a rewind delivers every state")
		})
	}
}

func TestARestartedProjectionPassesOnlyDamageThatASnapshotReplaces(t *testing.T) {
	for name, c := range map[string]struct {
		events int
		panics bool
		want   map[uint64]int
	}{
		"damage before two snapshots": {events: 9, want: map[uint64]int{1: 1, 5: 5, 6: 6, 7: 7, 8: 8, 9: 9, 10: 10}},
		"damage without a snapshot":   {events: 2},
		"a panic that nobody skipped": {events: 9, panics: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			journal := s.useSpy()
			s.cfg.Persistence.Snapshots, s.cfg.Persistence.SnapshotEvery = journal, 5
			p := s.project(troupe.ProjectionConfig{Projection: projection.Config{StopAfter: 1}})
			s.run(t, func(t *testing.T) {
				s.count(t, "a", "fragile")
				p.do(t, projection.CatchUp{}, projection.Pause{})
				s.countSlowly(t, c.events)
				s.node.Restart()
				s.broken.Store(c.panics)
				if !c.panics {
					journal.damaged.Store(uint64(1), true)
				}
				p.do(t, projection.Resume{})
				status := p.settled(t)
				if c.want == nil {
					require.True(t, status.Stopped)
					require.Equal(t, persistence.Position{ID: "tally/a", Seq: 2}, status.Failing)
				} else {
					require.Equal(t, c.want, p.totals())
				}
			})
		})
	}
}

func TestASnapshotAtARecordSuppliesTheStateOfTheEventBefore(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.cfg.Persistence.Snapshots = journal
	p := s.project(troupe.ProjectionConfig{Projection: projection.Config{SkipAfter: 1}})
	s.run(t, func(t *testing.T) {
		p.do(t, projection.Pause{})
		replace(t, s, 0, "poison", "x", "x")
		records := []persistence.Event{{Seq: 4, Name: journals.HandledName}, {Seq: 5, Name: journals.HandledName}}
		require.NoError(t, journal.Append(t.Context(), "tally/a", actor.Epoch{}, records))
		scope := s.node.System().Scope()
		name, payload, err := scope.Registry.Encode(scope, nil, tally{Total: 3})
		require.NoError(t, err)
		require.NoError(t, journal.SaveSnapshot(t.Context(), persistence.Snapshot{PersistenceID: "tally/a", Seq: 5, Name: name, Payload: payload}))
		p.do(t, projection.Resume{}, projection.CatchUp{})
		require.Equal(t, map[uint64]int{3: 3}, p.totals())
	})
}
