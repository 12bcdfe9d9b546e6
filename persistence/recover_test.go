package persistence

import (
	"context"
	"iter"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

// interruptedJournal has one event for every id, and calls a function before each step of a recovery.
type interruptedJournal struct {
	Journal
	before func(step string)
}

func (j *interruptedJournal) Claim(context.Context, string, actor.Epoch) (uint64, error) {
	j.before("claim")
	return 1, nil
}

func (j *interruptedJournal) Replay(context.Context, string, uint64, uint64) iter.Seq2[Event, error] {
	j.before("replay")
	return func(yield func(Event, error) bool) { yield(Event{Seq: 1, Name: DeletedName}, nil) }
}

func TestAFailedRecoveryEndsOnceAndReturnsItsPermits(t *testing.T) {
	for _, step := range []string{"claim", "replay"} {
		for _, c := range []struct {
			title, want string
			fault       func()
		}{
			{"panics", "broken", func() { panic("broken") }},
			{"exits", errGoexit.Error(), runtime.Goexit},
			{"answers late", errStoreTimeout.Error(), func() { time.Sleep(time.Minute) }},
			{"panics late", errStoreTimeout.Error(), func() { time.Sleep(time.Minute); panic("broken") }},
		} {
			t.Run(step+" "+c.title, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					journal := &interruptedJournal{before: func(current string) {
						if current == step {
							c.fault()
						}
					}}
					s := startedStorage(testkit.New(t), Config[int]{ID: "c", Journal: journal, RecoveryTimeout: time.Second})
					permits := s.counts.permits.take(journal)
					results := make(chan error, 2)
					s.beginRecovery(t.Context(), func(_ *recovered, err error) { results <- err })
					for _, wait := range []time.Duration{time.Second, time.Minute} { // before and after a late call ends
						time.Sleep(wait)
						synctest.Wait()
						require.Len(t, results, 1)
						require.Equal(t, []int{claimsDefault, PermitsDefault, 1}, []int{permits.begin.free, permits.read.free, permits.users})
						require.Zero(t, StatsOf(s.sys))
					}
					require.ErrorContains(t, <-results, c.want)
				})
			})
		}
	}
}

func TestTheWaitForAReadingPermitIsNoPartOfTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		journal := &interruptedJournal{before: func(string) {}}
		s := startedStorage(testkit.New(t), Config[int]{ID: "c", Journal: journal, RecoveryTimeout: time.Second})
		permits := s.counts.permits.take(journal)
		permits.read.free = 0
		results := make(chan error, 2)
		s.beginRecovery(t.Context(), func(_ *recovered, err error) { results <- err })
		time.Sleep(time.Minute)
		require.Empty(t, results)
		permits.read.release()
		require.NoError(t, <-results)
	})
}
