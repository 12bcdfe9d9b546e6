package reading_test

import (
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

func repeated(word string, times int) []string { return slices.Repeat([]string{word}, times) }

// replace makes the journal lose the events of the entity "a" that follow the number after, and store
// other events in their place. A string stands for a counted word.
func replace[E any](t *testing.T, s *service, after uint64, values ...E) {
	t.Helper()
	journal, scope := s.cfg.Persistence.Journal.(*spy), s.node.System().Scope()
	synctest.Wait()
	head, err := journal.ReadHead(t.Context(), "tally/a")
	require.NoError(t, err)
	head.Highest, head.DeletedTo = after, min(after, head.DeletedTo)
	require.NoError(t, journal.SetHead(t.Context(), "tally/a", head))
	var events []persistence.Event
	for i := range values {
		var value any = values[i]
		if word, ok := value.(string); ok {
			value = counted{word}
		}
		e := persistence.Event{Seq: after + uint64(i) + 1, Time: time.Now().Add(time.Nanosecond)}
		e.Name, e.Payload, err = scope.Registry.Encode(scope, nil, value)
		require.NoError(t, err)
		events = append(events, e)
	}
	require.NoError(t, journal.Append(t.Context(), "tally/a", head.Fence, events))
}

func (s *service) get(t *testing.T, id string) troupe.State[tally] {
	t.Helper()
	state, err := s.reader.Get(t.Context(), id)
	require.NoError(t, err)
	return state
}

func TestAFollowerKeepsNoLostEvent(t *testing.T) {
	for name, c := range map[string]struct {
		words     []string
		continues bool
	}{
		"nothing replaces the events": {},
		"as many events replace them": {words: []string{"new", "last"}},
		"more events replace them":    {words: []string{"new", "last", "more"}, continues: true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, snapshotEvery := range []int{0, 1} {
				s := &service{}
				s.cfg.Persistence.Snapshots, s.cfg.Persistence.SnapshotEvery = s.useSpy(), snapshotEvery
				s.run(t, func(t *testing.T) {
					s.count(t, "a", "kept", "lost", "last")
					synctest.Wait()
					f := s.follow(t, "a")
					f.next()
					replace(t, s, 1, c.words...)
					stored := s.get(t, "a")
					require.NotContains(t, stored.Value.Words, "lost")
					if c.continues {
						require.Equal(t, stored, f.next())
					} else {
						require.ErrorIs(t, f.end(), persistence.ErrOffsetAhead)
						require.Equal(t, 1, s.metric(t, "follower_lost_states_total"))
					}
					require.Equal(t, stored, s.follow(t, "a").next())
				})
			}
		})
	}
}

func TestAFollowerNoticesALostStateOrDeletionThatTheSearchMisses(t *testing.T) {
	for _, lost := range []count{{Words: []string{"lost"}}, {Delete: true}} {
		s := &service{durable: true}
		s.useSpy().prefix = "tenant/"
		s.run(t, func(t *testing.T) {
			s.count(t, "a", "x")
			s.send(t, "a", lost)
			f := s.follow(t, "a")
			replace(t, s, f.next().Seq-1, tally{Total: 7})
			require.ErrorIs(t, f.end(), persistence.ErrOffsetAhead)
		})
	}
}

func TestALargeIdleStateIsReadOnlyOnceAMinute(t *testing.T) {
	s := &service{durable: true}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "a", strings.Repeat("x", 100_000))
		s.follow(t, "a").next()
		time.Sleep(20 * time.Second) // after its start, the node reads its list of postponed erasures once
		before := journal.replays.Load()
		time.Sleep(90 * time.Second)
		require.EqualValues(t, 1, journal.replays.Load()-before)
	})
}

func TestAStateWithoutEventsIsComparedWithItsSnapshot(t *testing.T) {
	s := &service{}
	s.cfg.Persistence = persistence.Config[tally]{SnapshotEvery: 1}
	journal := s.useSpy()
	s.cfg.Persistence.Snapshots = journal
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "lost")
		synctest.Wait()
		head, err := journal.ReadHead(t.Context(), "tally/a")
		require.NoError(t, err)
		require.NoError(t, journal.DeleteTo(t.Context(), "tally/a", head.Fence, 1))
		f := s.follow(t, "a")
		f.next()
		time.Sleep(time.Minute)
		require.Zero(t, s.metric(t, "follower_lost_states_total"))
		replace(t, s, 0, "new")
		require.ErrorIs(t, f.end(), persistence.ErrOffsetAhead)
	})
}

func TestAReadDoesNotJoinALostSnapshotToNewEvents(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.cfg.Persistence.Snapshots, s.cfg.Persistence.SnapshotEvery = journal, 2
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "lost", "lost")
		s.count(t, "a", "lost")
		synctest.Wait()
		afterTheSnapshot := func() { replace(t, s, 0, repeated("new", 3)...) }
		journal.beforeReplay.Store(new(func() { journal.beforeReplay.Store(&afterTheSnapshot) }))
		require.Equal(t, map[string]int{"new": 3}, s.get(t, "a").Value.Words)
	})
}

func TestAHistoryInProgressEndsAtALossOrAPostponedErasure(t *testing.T) {
	const length = 2000
	for _, erases := range []bool{false, true} {
		s := &service{}
		s.useSpy()
		p := s.project(troupe.ProjectionConfig{})
		s.run(t, func(t *testing.T) {
			p.do(t, projection.Pause{})
			s.count(t, "a", repeated("old", length)...)
			next, stop := iter.Pull2(s.reader.History(t.Context(), "a"))
			defer stop()
			_, err, more := next()
			require.NoError(t, err)
			if erases {
				s.send(t, "a", count{Delete: true})
				require.True(t, s.get(t, "a").Deleted)
			} else {
				replace(t, s, 0, repeated("new", length)...)
			}
			for more && err == nil {
				_, err, more = next()
			}
			require.ErrorIs(t, err, persistence.ErrUnavailable)
		})
	}
}

// The record of a remembered command takes the number of the lost event, so the projection sees no
// number twice.
func TestAProjectionKeepsNoLostEvent(t *testing.T) {
	for name, stateBytes := range map[string]int{"in memory": 0, "in a checkpoint": 1} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			s.useSpy()
			p := s.project(troupe.ProjectionConfig{StateBytes: stateBytes})
			s.run(t, func(t *testing.T) {
				kept := s.count(t, "a", repeated("x", 150)...)
				s.count(t, "a", "lost")
				s.count(t, "b", "x")
				p.do(t, projection.CatchUp{})
				replace[string](t, s, kept)
				_, err := actor.Call(t.Context(), s.entities.Ref("a"), count{Words: []string{"refused"}})
				require.Error(t, err, "the entity notices the loss, and recovers")
				time.Sleep(time.Minute)
				seq := s.send(t, "a", count{Words: []string{"new"}, Key: "k"})
				require.Equal(t, kept+2, seq)
				p.do(t, projection.CatchUp{})
				state, _ := p.row("a", seq)
				require.Equal(t, map[string]int{"x": 150, "new": 1}, state.Value.Words)
			})
		})
	}
}
