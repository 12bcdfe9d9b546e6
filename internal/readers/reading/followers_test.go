package reading_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

func TestAFollowerGetsTheCurrentStateAndThenLaterStates(t *testing.T) {
	bothKinds(t, func(t *testing.T, s *service) {
		f := s.follow(t, "a/1")
		require.Equal(t, troupe.State[tally]{ID: "a/1", Value: tally{Words: map[string]int{}}}, f.next())
		require.Zero(t, s.entities.Stats().Entities, "following starts no entity")

		began := time.Now()
		seq := s.send(t, "a/1", count{Words: []string{"x", "y"}, Key: "k"})
		first := f.next()
		require.Equal(t, troupe.State[tally]{ID: "a/1", Seq: seq, Value: tally{map[string]int{"x": 1, "y": 1}, 2}}, first)
		require.Less(t, time.Since(began), 50*time.Millisecond, "a commit wakes the follower")

		first.Value.Words["mine"] = 1
		for range 40 {
			s.count(t, "a/1", "x")
		}
		require.Equal(t, 41, s.follow(t, "a/1").next().Value.Words["x"], "a new follower sees all earlier writes")
		require.Equal(t, tally{map[string]int{"x": 41, "y": 1}, 42}, f.next().Value, "a slow follower skips states")
		require.Equal(t, 1, first.Value.Words["x"])

		s.send(t, "a/1", count{Delete: true, Key: "d"})
		deleted := f.next()
		require.True(t, deleted.Deleted)
		require.Empty(t, deleted.Value.Words)
		s.count(t, "a/1", "z")
		again := f.next()
		require.False(t, again.Deleted)
		require.Equal(t, 1, again.Value.Total)
	})
}

func TestAFollowerContinuesAtASnapshotIfItsNextEventsAreDeleted(t *testing.T) {
	s := &service{}
	s.cfg.Persistence = persistence.Config[tally]{SnapshotEvery: 2, SnapshotsKept: 1, DeleteEvents: true}
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x")
		f := s.follow(t, "a")
		f.next()
		for range 20 {
			s.count(t, "a", "x")
			synctest.Wait()
		}
		time.Sleep(time.Second)
		require.Equal(t, 21, f.next().Value.Total)

		reader, _ := states.Of(s.node.System(), "tally")
		for _, seq := range []uint64{3, 22} {
			_, err := reader.StateAt(t.Context(), "a", seq)
			require.ErrorIs(t, err, states.ErrGone)
		}
		past, err := reader.StateAt(t.Context(), "a", 20)
		require.NoError(t, err)
		require.Equal(t, 20, past.Value.(tally).Total)
	})
}

func TestFollowersOfOneEntityShareTheirReads(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x")
		var all []follower
		for range 100 {
			all = append(all, s.follow(t, "a"))
			all[len(all)-1].next()
		}
		time.Sleep(time.Second)
		journal.replays.Store(0) // the last event was checked once for each new follower
		s.count(t, "a", "x")
		for _, f := range all {
			require.Equal(t, 2, f.next().Value.Total)
		}
		require.EqualValues(t, 2, journal.replays.Load())
		require.EqualValues(t, 4, s.evolved.Load(), "the entity and the view apply each event once")
	})
}

func TestOneFollowerDoesNotReadTheEventsOfABusyType(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		f := s.follow(t, "a")
		f.next()
		time.Sleep(time.Second)
		s.count(t, "b", slices.Repeat([]string{"x"}, 5000)...)
		s.count(t, "a", "x")
		require.Equal(t, 1, f.next().Value.Total)
		require.Less(t, journal.searched.Load(), int64(100))
	})
}

func TestAJournalThatCannotBeSearchedIsPolled(t *testing.T) {
	s := &service{}
	s.cfg.Persistence.Journal = struct{ persistence.Journal }{persistence.NewMemory()}
	s.run(t, func(t *testing.T) {
		f := s.follow(t, "a")
		f.next()
		time.Sleep(time.Second)
		s.count(t, "a", "x")
		require.Equal(t, 1, f.next().Value.Total)
	})
}

func TestAFollowerAdvancesIfTheSearchMissesItsEvents(t *testing.T) {
	s := &service{}
	s.useSpy().prefix = "tenant/"
	s.run(t, func(t *testing.T) {
		f := s.follow(t, "a")
		f.next()
		time.Sleep(time.Second)
		s.count(t, "a", "x")
		require.Equal(t, 1, f.next().Value.Total)
	})
}

func TestAFollowerThatIsSlowerThanTheDeletionsAdvances(t *testing.T) {
	s := &service{}
	s.cfg.Persistence = persistence.Config[tally]{SnapshotEvery: 1, DeleteEvents: true}
	journal := s.useSpy()
	s.cfg.Persistence.Snapshots = journal
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x")
		f := s.follow(t, "a")
		f.next()
		journal.latency.Store(int64(20 * time.Millisecond))
		for range 500 {
			s.count(t, "a", "x")
			time.Sleep(2 * time.Millisecond)
		}
		began := time.Now()
		require.Greater(t, f.next().Value.Total, 400)
		require.Zero(t, time.Since(began), "the follower has advanced during the writes")
		time.Sleep(time.Second) // lets the read in progress finish
	})
}

func TestAFollowerOutlastsAShortOutageAndReportsALongOutage(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		f := s.follow(t, "a")
		f.next()
		journal.down.Store(true)
		s.count(t, "a", "x")
		time.Sleep(50 * time.Second)
		journal.down.Store(false)
		require.Equal(t, 1, f.next().Value.Total)

		journal.down.Store(true)
		s.count(t, "a", "x")
		began := time.Now()
		require.ErrorIs(t, f.end(), errDown)
		require.InDelta(t, 60, time.Since(began).Seconds(), 1)
	})
}

func TestAnEventThatCannotBeAppliedEndsOnlyTheFollowersOfItsEntity(t *testing.T) {
	s := &service{}
	s.run(t, func(t *testing.T) {
		poisoned, unknown, healthy := s.follow(t, "a"), s.follow(t, "b"), s.follow(t, "c")
		for _, f := range []follower{poisoned, unknown, healthy} {
			f.next()
		}
		scope, store, began := s.node.System().Scope(), s.node.Backend().Store, time.Now()
		name, payload, err := scope.Registry.Encode(scope, nil, counted{"poison"})
		require.NoError(t, err)
		require.NoError(t, store.Append(t.Context(), "tally/a", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: name, Payload: payload}}))
		require.NoError(t, store.Append(t.Context(), "tally/b", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: "t.Newer", Payload: payload}}))
		s.count(t, "c", "x")
		require.ErrorContains(t, poisoned.end(), "unknown word")
		require.ErrorContains(t, unknown.end(), "t.Newer")
		require.Equal(t, 1, healthy.next().Value.Total)
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestAFollowerNeverGoesBackAfterARestore(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x", "y")
		f := s.follow(t, "a")
		f.next()
		require.NoError(t, journal.SetHead(t.Context(), "tally/a", persistence.Head{Highest: 1}))
		require.EqualValues(t, 1, s.follow(t, "a").next().Seq)
		require.ErrorIs(t, f.end(), persistence.ErrOffsetAhead)
	})
}

func TestFollowingEndsWithItsCause(t *testing.T) {
	bothKinds(t, func(t *testing.T, s *service) {
		require.ErrorIs(t, s.follow(t, "").end(), sharding.ErrInvalidID)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var errs []error
		for _, err := range s.reader.Follow(ctx, "a") {
			errs = append(errs, err)
		}
		require.Len(t, errs, 2)
		require.ErrorIs(t, errs[1], context.DeadlineExceeded)

		f := s.follow(t, "a")
		f.next()
		time.AfterFunc(time.Second, func() { s.node.System().BeginStop("test") })
		require.ErrorIs(t, f.end(), actor.ErrStopped)
		require.NoError(t, s.node.System().Wait(t.Context(), s.node.System().Stopped()))
		require.ErrorIs(t, s.follow(t, "a").end(), actor.ErrStopped)
	})
}

func historyOf(t *testing.T, s *service, id string) (words []string) {
	t.Helper()
	for e, err := range s.reader.History(t.Context(), id) {
		require.NoError(t, err)
		require.False(t, e.Time.IsZero())
		words = append(words, e.Value.(counted).Word)
	}
	return words
}

func TestTheHistoryHasTheEventsSinceTheLastDeletion(t *testing.T) {
	s := &service{}
	s.more = func(n *troupe.Node) error { // a stuck projection postpones the erasure
		stuck := func(context.Context, troupe.State[tally], projectionEvent) error { return errDown }
		_, err := troupe.StateProjection(n, "stuck", s.entities, stuck)
		return err
	}
	s.run(t, func(t *testing.T) {
		require.Empty(t, historyOf(t, s, "a"))
		var want []string
		for i := range 600 {
			want = append(want, fmt.Sprint(i))
			s.send(t, "a", count{Words: want[i:], Key: want[i]})
		}
		require.Equal(t, want, historyOf(t, s, "a"))

		s.send(t, "a", count{Delete: true})
		s.count(t, "a", "new")
		offset, err := s.node.Backend().Store.OffsetOf(t.Context(), "tally/a", 2)
		require.NoError(t, err)
		require.NotZero(t, offset, "the deleted events are still stored")
		require.Equal(t, []string{"new"}, historyOf(t, s, "a"))
	})
}

func TestMistakesAreNamed(t *testing.T) {
	s := &service{durable: true}
	s.run(t, func(t *testing.T) {
		var errs []error
		for _, err := range s.reader.History(t.Context(), "a") {
			errs = append(errs, err)
		}
		require.Len(t, errs, 1)
		require.ErrorContains(t, errs[0], "keep no history")

		_, err := troupe.NewReader[*tally, tally](s.node.Node, s.entities)
		require.ErrorContains(t, err, "is a reading_test.tally, not a *reading_test.tally")
		_, err = troupe.NewReader[tally, counted](s.node.Node, s.entities)
		require.ErrorContains(t, err, "not a reading_test.counted")
		_, err = troupe.NewReader[tally, tally](s.node.Node, (*troupe.Entities[count])(nil))
		require.ErrorContains(t, err, "the entities are nil")
	})
}
