package reading_test

import (
	"context"
	"iter"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// bulkyWord makes a tally large enough to be paced.
var bulkyWord = strings.Repeat("x", 20<<10)

func TestACrowdSeesEachChangeOfASmallStateAsSoonAsOneFollower(t *testing.T) {
	delays := func(followers int) (all []time.Duration) {
		s := &service{}
		s.run(t, func(t *testing.T) {
			var received sync.WaitGroup
			received.Add(followers)
			for range followers {
				go s.reader.Follow(t.Context(), "a")(func(_ troupe.State[tally], err error) bool {
					if err == nil {
						received.Done()
					}
					return true
				})
			}
			received.Wait()
			time.Sleep(time.Second)
			for range 4 {
				received.Add(followers)
				began := time.Now()
				s.count(t, "a", "x")
				received.Wait()
				all = append(all, time.Since(began))
			}
		})
		return all
	}
	// A search pauses for 10 ms after a change, and for 2 ms after a commit has woken it.
	for _, followers := range []int{1, 2000} {
		for _, delay := range delays(followers) {
			require.LessOrEqual(t, delay, 12*time.Millisecond, "%d followers", followers)
		}
	}
}

func TestFollowersOfALargeStateOwnTheirCopiesAndDoNotWaitForABlockedOne(t *testing.T) {
	s := &service{}
	s.run(t, func(t *testing.T) {
		s.count(t, "a", bulkyWord)
		var finished sync.WaitGroup
		for i := range 100 {
			finished.Go(func() {
				for state, err := range s.reader.Follow(t.Context(), "a") {
					state.Value.Words["mine"]++
					if err != nil || state.Value.Words["mine"] != 1 {
						t.Errorf("a follower has received the error %v, or another one's copy", err)
					}
					if err != nil || state.Value.Total == 21 {
						return
					}
					time.Sleep(time.Duration(i%2) * time.Hour)
				}
			})
		}
		synctest.Wait()
		for range 20 {
			s.count(t, "a", "x")
			time.Sleep(3 * time.Millisecond)
		}
		time.Sleep(50 * time.Millisecond)
		require.Equal(t, 50, s.metric(t, "followers"), "only the blocked followers remain")
		finished.Wait()
	})
}

// racingClock is a clock on which all work seems to take long while isRacing is set. In virtual time,
// a copy would otherwise take no time.
type racingClock struct {
	isRacing atomic.Bool
	ahead    atomic.Int64
}

func (c *racingClock) Now() time.Time {
	if c.isRacing.Load() {
		c.ahead.Add(int64(200 * time.Millisecond))
	}
	return time.Now().Add(time.Duration(c.ahead.Load()))
}

func (*racingClock) AfterFunc(d time.Duration, f func()) actor.Timer { return time.AfterFunc(d, f) }

// afterSlowCopy runs test when f has just received a state whose copy has taken at least 200 ms. That
// state has two words, of which the first is word.
func afterSlowCopy(t *testing.T, word string, test func(t *testing.T, s *service, f follower)) {
	synctest.Test(t, func(t *testing.T) {
		s, clock := &service{}, &racingClock{}
		var cfg troupetest.Config
		cfg.Settings.System.Clock = clock
		s.node = troupetest.Start(t, s.setup, cfg)
		s.count(t, "a", word)
		f := s.follow(t, "a")
		f.next()
		synctest.Wait()
		s.count(t, "a", "x") // the search is pausing, so the refresh comes later
		clock.isRacing.Store(true)
		f.next()
		clock.isRacing.Store(false)
		test(t, s, f)
	})
}

func TestOnlyALargeStateIsRefreshedAfterAPause(t *testing.T) {
	for word, pause := range map[string]time.Duration{"small": 0, bulkyWord: 400 * time.Millisecond} {
		afterSlowCopy(t, word, func(t *testing.T, s *service, f follower) {
			began := time.Now()
			s.count(t, "a", "y", "z")
			require.Equal(t, 4, f.next().Value.Total)
			require.InDelta(t, pause, time.Since(began), float64(15*time.Millisecond))
		})
	}
}

// crowdSize is the number of followers that [onBusyNode] starts.
const crowdSize = 20

// onBusyNode starts a crowd of followers with the context ctx, and changes their state while all work
// seems slow. A line then admits one follower at a time, with a gap after each. Each follower calls
// received for the changed state. onBusyNode returns when all have done so, or have failed.
func onBusyNode(ctx context.Context, t *testing.T, word string, shared bool, received func()) *service {
	s, clock := &service{}, &racingClock{}
	var cfg troupetest.Config
	cfg.Settings.System.Clock = clock
	s.node = troupetest.Start(t, s.setup, cfg)
	s.count(t, "a", word)
	proceed := func(seq uint64, err error) bool {
		if seq == 2 {
			received()
		}
		return err == nil && seq < 2
	}
	var crowd sync.WaitGroup
	for range crowdSize {
		crowd.Go(func() {
			if !shared {
				s.reader.Follow(ctx, "a")(func(state troupe.State[tally], err error) bool { return proceed(state.Seq, err) })
				return
			}
			renderer := reading.Renderer{Key: "key", Render: func(state states.State) (any, error) { return state.Seq, nil }}
			reading.TypeOf(s.reader).FollowShared(ctx, "a", renderer)(func(rendered any, err error) bool {
				seq, _ := rendered.(uint64)
				return proceed(seq, err)
			})
		})
	}
	synctest.Wait()
	s.count(t, "a", "x") // the search is pausing, so the refresh comes later
	clock.isRacing.Store(true)
	crowd.Wait()
	clock.isRacing.Store(false)
	return s
}

func TestOnABusyNodeEachKindOfFollowerWaitsInItsLine(t *testing.T) {
	const smallGap, largeGap = 2 * time.Millisecond, 100 * time.Microsecond
	for name, c := range map[string]struct {
		word   string
		shared bool
		gap    time.Duration
	}{
		"copies of a small state":      {"small", false, smallGap},
		"copies of a large state":      {bulkyWord, false, largeGap},
		"a rendering of a large state": {bulkyWord, true, smallGap},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				times := make(chan time.Time, crowdSize)
				onBusyNode(t.Context(), t, c.word, c.shared, func() { times <- time.Now() })
				require.Len(t, times, crowdSize)
				for range crowdSize - 2 {
					<-times
				}
				secondLast, last := <-times, <-times
				require.Equal(t, c.gap, last.Sub(secondLast))
			})
		})
	}
}

func TestFollowersThatGiveUpInALineDoNotBlockIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, giveUp := context.WithCancel(t.Context())
		defer giveUp()
		s := onBusyNode(ctx, t, "small", false, giveUp)
		require.Equal(t, 2, s.follow(t, "a").next().Value.Total)
	})
}

func TestTheLastStateArrivesBeforeTheErrorOfAStop(t *testing.T) {
	afterSlowCopy(t, bulkyWord, func(t *testing.T, s *service, f follower) {
		s.count(t, "a", "y")
		began := time.Now()
		s.node.System().BeginStop("test")
		require.Equal(t, 3, f.next().Value.Total)
		require.ErrorIs(t, f.end(), actor.ErrStopped)
		require.Zero(t, time.Since(began), "the stop ends the pause")
	})
	bothKinds(t, func(t *testing.T, s *service) {
		pull, stop := iter.Pull2(s.reader.Follow(s.node.Context(), "a"))
		defer stop()
		cancelled, slow := follower{t, pull}, s.follow(t, "a")
		cancelled.next()
		slow.next()
		s.count(t, "a", "x")
		require.NoError(t, s.node.Stop(context.Background()))
		require.Equal(t, 1, slow.next().Value.Total)
		require.ErrorIs(t, slow.end(), actor.ErrStopped)
		require.ErrorIs(t, cancelled.end(), actor.ErrStopped, "a loop's body must not run with a cancelled context")
	})
}

func TestAStoppingNodeWaitsOnlyBrieflyForALastState(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "hung", "x") // the entity recovers before replays hang
		f := s.follow(t, "hung")
		f.next()
		journal.hang.Store(true)
		s.count(t, "hung", "x")
		began := time.Now()
		s.node.System().BeginStop("test")
		require.ErrorIs(t, f.end(), actor.ErrStopped)
		require.Equal(t, 500*time.Millisecond, time.Since(began))
	})
}

// followBlocked follows the entity "a" with a rendering that blocks until the test ends. The result
// receives the follower's error.
func (s *service) followBlocked(t *testing.T, key int) <-chan error {
	failure := make(chan error, 1)
	renderer := reading.Renderer{Key: key, Render: func(states.State) (any, error) {
		<-t.Context().Done()
		return nil, nil
	}}
	go reading.TypeOf(s.reader).FollowShared(t.Context(), "a", renderer)(func(_ any, err error) bool {
		failure <- err
		return false
	})
	synctest.Wait()
	return failure
}

func TestBlockedRenderingsOccupyNoTurns(t *testing.T) {
	s := &service{}
	s.run(t, func(t *testing.T) {
		for key := range runtime.GOMAXPROCS(0) { // as many as the line has turns
			s.followBlocked(t, key)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s.reader.Follow(ctx, "b")(func(_ troupe.State[tally], err error) bool {
			require.NoError(t, err)
			return false
		})
	})
}

func TestAStoppingNodeWaitsOnlyBrieflyForARendering(t *testing.T) {
	s := &service{}
	s.run(t, func(t *testing.T) {
		failure := s.followBlocked(t, 0)
		s.node.System().BeginStop("test")
		time.Sleep(time.Second)
		require.Len(t, failure, 1)
		require.ErrorIs(t, <-failure, actor.ErrStopped)
	})
}

func TestARenderingOfALostStateIsDiscarded(t *testing.T) {
	s := &service{}
	s.useSpy()
	s.run(t, func(t *testing.T) {
		s.count(t, "a", "kept")
		var last atomic.Value
		release := make(chan struct{})
		render := func(state states.State) (any, error) {
			words := state.Value.(tally).Words
			if words["lost"] > 0 {
				<-release
			}
			return words, nil
		}
		go reading.TypeOf(s.reader).FollowShared(t.Context(), "a", reading.Renderer{Key: "key", Render: render})(func(words any, err error) bool {
			return err == nil && last.Swap(words) == nil
		})
		private := s.follow(t, "a")
		private.next()
		synctest.Wait()
		s.count(t, "a", "lost")
		private.next()
		replace(t, s, 1, "new")
		require.ErrorIs(t, private.end(), persistence.ErrOffsetAhead)
		close(release)
		synctest.Wait()
		require.Equal(t, map[string]int{"kept": 1, "new": 1}, last.Load())
	})
}
