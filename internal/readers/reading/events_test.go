package reading_test

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// listener pulls the events of the entity "a".
type listener struct {
	t    *testing.T
	pull func() (troupe.Event[any], error, bool)
}

func (s *service) listen(t *testing.T, after uint64) listener {
	return s.listenUntil(t.Context(), t, after)
}

func (s *service) listenUntil(ctx context.Context, t *testing.T, after uint64) listener {
	pull, stop := iter.Pull2(s.reader.Events(ctx, "a", after))
	t.Cleanup(stop)
	return listener{t, pull}
}

// expect requires that the next events count the given words, and returns the last sequence number.
func (l listener) expect(words ...string) (seq uint64) {
	l.t.Helper()
	for _, word := range words {
		e, err, _ := l.pull()
		require.NoError(l.t, err)
		require.Equal(l.t, counted{word}, e.Value)
		require.False(l.t, e.Time.IsZero())
		seq = e.Seq
	}
	return seq
}

// end requires that the iteration yields no further event, and returns its error.
func (l listener) end() error {
	l.t.Helper()
	e, err, _ := l.pull()
	require.Error(l.t, err, "got %v", e)
	_, _, more := l.pull()
	require.False(l.t, more)
	return err
}

func numbered(count int) (words []string) {
	for i := range count {
		words = append(words, fmt.Sprint(i))
	}
	return words
}

func TestEventsYieldsStoredEventsAndThenWaitsForMore(t *testing.T) {
	for name, journal := range map[string]persistence.Journal{
		"searched": persistence.NewMemory(), "polled": struct{ persistence.Journal }{persistence.NewMemory()},
	} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			s.cfg.Persistence.Journal = journal
			s.run(t, func(t *testing.T) {
				first := s.listen(t, 0)
				time.AfterFunc(time.Minute, func() {
					require.Zero(t, s.entities.Stats().Entities, "waiting starts no entity")
					s.send(t, "a", count{Words: []string{"x", "y"}, Key: "1"})
				})
				began := time.Now()
				y := first.expect("x", "y")
				require.Less(t, time.Since(began), time.Minute+time.Second)

				last := s.send(t, "a", count{Words: []string{"z"}, Key: "2"})
				require.EqualValues(t, 5, last, "bookkeeping records use numbers too")
				first.expect("z")
				s.listen(t, 0).expect("x", "y", "z")
				s.listen(t, y).expect("z")
				time.AfterFunc(time.Second, func() { s.count(t, "a", "new") })
				s.listen(t, last).expect("new")
				require.EqualValues(t, 4, s.evolved.Load(), "only the entity calls Evolve")
			})
		})
	}
}

func TestASlowListenerMissesNothingAndDelaysNobody(t *testing.T) {
	for name, words := range map[string][]string{"many": numbered(1500), "large": append(repeated(strings.Repeat("x", 50_000), 15), "last")} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			journal := s.useSpy()
			s.run(t, func(t *testing.T) {
				s.count(t, "a", "first")
				slow, fast := s.listen(t, 0), s.listen(t, 0)
				slow.expect("first")
				fast.expect("first")
				for _, word := range words {
					s.count(t, "a", word)
					fast.expect(word)
				}
				slow.expect(words[:10]...)
				time.Sleep(10 * time.Minute) // longer than any timeout of a read
				synctest.Wait()
				require.Zero(t, journal.open.Load(), "no query stays open while the caller works")
				s.count(t, "a", words...)
				slow.expect(words[10:]...)
				slow.expect(words...)
				fast.expect(words...)
			})
		})
	}
}

func TestAThousandListenersMakeTheQueriesOfOne(t *testing.T) {
	type calls struct{ reads, searches int64 }
	measure := func(listeners, entities int) (idle, busy calls) {
		s := &service{}
		journal := s.useSpy()
		during := func(work func()) calls {
			reads, searches := journal.replays.Load()+journal.heads.Load(), journal.searches.Load()
			work()
			return calls{journal.replays.Load() + journal.heads.Load() - reads, journal.searches.Load() - searches}
		}
		s.run(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			var received atomic.Int64
			for i := range listeners {
				all.Go(func() {
					for _, err := range s.reader.Events(ctx, fmt.Sprint(i%entities), 0) {
						if err == nil {
							received.Add(1)
						}
					}
				})
			}
			s.count(t, "0", "x")
			time.Sleep(22 * time.Second)
			idle = during(func() { time.Sleep(time.Minute) })
			busy = during(func() {
				for range 20 {
					s.count(t, "0", "x")
					time.Sleep(50 * time.Millisecond)
				}
			})
			require.EqualValues(t, 21*listeners/entities, received.Load())
			cancel()
			all.Wait()
			require.Zero(t, s.metric(t, "follower_entities"))
		})
		return idle, busy
	}
	idleOne, busyOne := measure(1, 1)
	idle, busy := measure(1000, 1)
	// The slack allows for a periodic check or a search at the edge of the measured time.
	require.InDelta(t, idleOne.reads, idle.reads, 2)
	require.InDelta(t, idleOne.searches, idle.searches, 2)
	require.InDelta(t, busyOne.reads, busy.reads, 2)

	idle, _ = measure(1000, 1000)
	require.InDelta(t, idleOne.searches, idle.searches, 2)
	require.LessOrEqual(t, idle.reads, int64(6*1001), "each entity is checked for lost events once in 10 s")
}

func TestListenersShareTheirQueriesDuringABurst(t *testing.T) {
	for name, words := range map[string][]string{"many events": numbered(600), "large events": repeated(strings.Repeat("x", 4000), 50)} {
		t.Run(name, func(t *testing.T) {
			const listeners, appends = 20, 5
			s := &service{}
			journal := s.useSpy()
			s.run(t, func(t *testing.T) {
				s.count(t, "a", "first")
				var all []listener
				for range listeners {
					all = append(all, s.listen(t, 0))
					all[len(all)-1].expect("first")
				}
				before := journal.replays.Load()
				for range appends { // the listeners are busy meanwhile
					s.count(t, "a", words...)
					time.Sleep(50 * time.Millisecond)
				}
				for _, l := range all {
					l.expect(slices.Repeat(words, appends)...)
				}
				require.LessOrEqual(t, journal.replays.Load()-before, int64(3*appends))
			})
		})
	}
}

func TestASlowListenerYieldsOnlyAPageOfABurstAfterADeletion(t *testing.T) {
	s := &service{}
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "first")
		l := s.listen(t, 0)
		l.expect("first")
		words := numbered(2000)
		s.count(t, "a", words...)
		l.expect(words[0])
		s.send(t, "a", count{Delete: true})
		time.Sleep(time.Second)
		l.expect(words[1:512]...)
		require.ErrorIs(t, l.end(), persistence.ErrEventsDeleted)
	})
}

func TestTheEventsOfABurstAreNotCachedForLong(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "first")
		l := s.listen(t, 0)
		l.expect("first")
		s.count(t, "a", numbered(600)...)
		time.Sleep(8 * time.Second) // includes a periodic refresh
		before := journal.replays.Load()
		l.expect(numbered(600)...)
		require.Greater(t, journal.replays.Load(), before, "the listener has read the journal itself")
	})
}

// The journal loses events in the middle of the replay that reads a burst, as it may between two pages.
func TestABurstNeverJoinsLostEventsToNewOnes(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "kept")
		l := s.listen(t, 0)
		l.expect("kept")
		lose := func() { replace(t, s, 1, repeated("new", 600)...) }
		journal.betweenPages.Store(&lose)
		s.count(t, "a", repeated("lost", 600)...)
		l.expect(repeated("new", 600)...)
	})
}

func TestEventsFailsBeyondTheEndOfTheJournal(t *testing.T) {
	s := &service{}
	s.run(t, func(t *testing.T) {
		require.ErrorIs(t, s.listen(t, 1).end(), persistence.ErrOffsetAhead)
		last := s.count(t, "a", "x")
		require.ErrorIs(t, s.listen(t, last+1).end(), persistence.ErrOffsetAhead)
		require.ErrorIs(t, s.listen(t, math.MaxUint64).end(), persistence.ErrOffsetAhead)
	})
}

func TestEventsFailsAtADeletion(t *testing.T) {
	for name, postponed := range map[string]bool{"erased": false, "postponed": true} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			p := s.project(troupe.ProjectionConfig{MayMissDeleted: !postponed})
			s.run(t, func(t *testing.T) {
				p.do(t, projection.Pause{})
				words := numbered(600)
				last := s.count(t, "a", words...)
				waiting, reading := s.listen(t, last-1), s.listen(t, 0)
				waiting.expect(words[599])
				reading.expect(words[:512]...) // one page

				s.send(t, "a", count{Delete: true, Key: "k"})
				deleted := s.get(t, "a")
				s.count(t, "a", "new")
				for _, l := range []listener{waiting, reading, s.listen(t, 0), s.listen(t, 7), s.listen(t, last)} {
					require.ErrorIs(t, l.end(), persistence.ErrEventsDeleted)
				}
				s.listen(t, deleted.Seq).expect("new")
			})
		})
	}
}

func TestRetentionEndsOnlyTheListenersThatNeedItsEvents(t *testing.T) {
	s := &service{}
	s.cfg.Persistence = persistence.Config[tally]{SnapshotEvery: 2, SnapshotsKept: 1, DeleteEvents: true}
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "first")
		slow, fast := s.listen(t, 0), s.listen(t, 0)
		slow.expect("first")
		fast.expect("first")
		for _, word := range numbered(200) {
			s.count(t, "a", word)
			fast.expect(word)
		}
		synctest.Wait()
		require.ErrorIs(t, slow.end(), persistence.ErrEventsDeleted)
		require.ErrorIs(t, s.listen(t, 0).end(), persistence.ErrEventsDeleted)

		kept := historyOf(t, s, "a")
		deletedTo := s.get(t, "a").Seq - uint64(len(kept))
		require.ErrorIs(t, s.listen(t, deletedTo-1).end(), persistence.ErrEventsDeleted)
		s.listen(t, deletedTo).expect(kept...)
	})
}

func TestAListenerContinuesIfOnlyTheEventsThatItHasSeenAreDeleted(t *testing.T) {
	s := &service{}
	s.cfg.Persistence.SnapshotEvery = 1
	journal := s.useSpy()
	s.cfg.Persistence.Snapshots = journal
	s.run(t, func(t *testing.T) {
		last := s.count(t, "a", "x", "y")
		l := s.listen(t, 0)
		l.expect("x", "y")
		head, err := journal.ReadHead(t.Context(), "tally/a")
		require.NoError(t, err)
		require.NoError(t, journal.DeleteTo(t.Context(), "tally/a", head.Fence, last))
		require.ErrorIs(t, s.listen(t, 1).end(), persistence.ErrEventsDeleted)
		time.AfterFunc(time.Minute, func() { s.count(t, "a", "z") })
		l.expect("z")
	})
}

func TestEventsFailsIfTheJournalLosesAnEventThatItHasYielded(t *testing.T) {
	for name, words := range map[string][]string{
		"nothing replaces the events": nil,
		"as many events replace them": {"new", "last"},
		"more events replace them":    {"new", "last", "more"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			s.useSpy()
			s.run(t, func(t *testing.T) {
				s.count(t, "a", "kept")
				affected, unaffected := s.listen(t, 0), s.listen(t, 0)
				affected.expect("kept")
				unaffected.expect("kept")
				s.count(t, "a", "lost", "last")
				affected.expect("lost", "last")
				replace(t, s, 1, words...)
				require.ErrorIs(t, affected.end(), persistence.ErrOffsetAhead)
				unaffected.expect(words...)
			})
		})
	}
}

// Each run makes the journal lose events before a different one of the queries with which a listener catches up.
func TestEventsNeverJoinsLostEventsToNewOnes(t *testing.T) {
	for query := range 5 {
		s := &service{}
		journal := s.useSpy()
		s.run(t, func(t *testing.T) {
			s.count(t, "a", "lost")
			l := s.listen(t, 0)
			l.expect("lost")
			s.count(t, "a", repeated("lost", 600)...)
			time.Sleep(time.Second)
			left := query
			var lose func()
			lose = func() {
				left--
				if left >= 0 {
					journal.beforeReplay.Store(&lose)
				} else {
					replace(t, s, 0, repeated("new", 700)...)
				}
			}
			journal.beforeReplay.Store(&lose)
			e, err, _ := l.pull()
			for ; err == nil; e, err, _ = l.pull() {
				require.Equal(t, counted{"lost"}, e.Value)
			}
			require.ErrorIs(t, err, persistence.ErrOffsetAhead)
		})
	}
}

func TestEventsOutlastsAShortOutageAndReportsALongOutage(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		words := numbered(1500)
		s.count(t, "a", words...)
		l := s.listen(t, 0)
		l.expect(words[:512]...)
		journal.failEvery.Store(1)
		time.AfterFunc(50*time.Second, func() { journal.failEvery.Store(0) })
		l.expect(words[512:1024]...)

		journal.failEvery.Store(1)
		began := time.Now()
		require.ErrorIs(t, l.end(), errDown)
		require.InDelta(t, 60, time.Since(began).Seconds(), 1)
	})
}

func TestADamagedEventEndsOnlyTheListenersThatNeedIt(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "x", "damaged")
		journal.damaged.Store(uint64(2), true)
		require.ErrorIs(t, s.listen(t, 1).end(), persistence.ErrCorrupt)
		time.AfterFunc(time.Minute, func() { s.count(t, "a", "y") })
		s.listen(t, 2).expect("y")
		s.listen(t, 2).expect("y")
	})
}

// splitting returns a service whose adapter turns a stored text into one event for each word. It drops
// a blank text, which only an earlier release can have stored.
func splitting() *service {
	s := &service{}
	s.before = func(n *troupe.Node) (err error) {
		s.cfg.Persistence.Adapters, err = persistence.NewAdapters(n.System().Registry(),
			persistence.FromJournal("t.Counted", func(e counted) (events []counted) {
				for word := range strings.FieldsSeq(e.Word) {
					events = append(events, counted{word})
				}
				return events
			}))
		return err
	}
	return s
}

func TestEventsAppliesAdapters(t *testing.T) {
	s := splitting()
	s.useSpy()
	s.run(t, func(t *testing.T) {
		replace(t, s, 0, "x y", "", "z")
		l := s.listen(t, 0)
		require.Equal(t, []uint64{1, 1, 3}, []uint64{l.expect("x"), l.expect("y"), l.expect("z")})
		replace(t, s, 3, "", "u v")
		require.Equal(t, []uint64{5, 5}, []uint64{l.expect("u"), l.expect("v")})
	})
}

func TestEventsEndsWithItsContextOrItsNodeButNotWithinASplitEvent(t *testing.T) {
	s := splitting()
	s.run(t, func(t *testing.T) {
		last := s.count(t, "a", "x y", "z")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		reading := s.listenUntil(ctx, t, 0)
		reading.expect("x")
		require.ErrorIs(t, s.listenUntil(ctx, t, last).end(), context.DeadlineExceeded)
		reading.expect("y")
		require.ErrorIs(t, reading.end(), context.DeadlineExceeded)

		reading = s.listen(t, 0)
		reading.expect("x")
		time.AfterFunc(time.Second, func() { s.node.System().BeginStop("test") })
		require.ErrorIs(t, s.listen(t, last).end(), actor.ErrStopped)
		reading.expect("y", "z")
		require.ErrorIs(t, reading.end(), actor.ErrStopped)
		require.NoError(t, s.node.System().Wait(t.Context(), s.node.System().Stopped()))
		require.ErrorIs(t, s.listen(t, 0).end(), actor.ErrStopped)
	})
}

func TestADurableStateHasNoEventsToFollow(t *testing.T) {
	s := &service{durable: true}
	s.run(t, func(t *testing.T) {
		err := s.listen(t, 0).end()
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, "start them with EventSourced")
	})
}
