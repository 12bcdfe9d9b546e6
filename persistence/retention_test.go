package persistence_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/testkit"
)

// startHeld starts an actor that reads only its last events in a new system. Unless down is nil, deletions wait while a reader is down.
func startHeld(t *testing.T, journal persistence.Journal, skips bool, down *atomic.Bool, commands ...any) *actor.System {
	sys := testkit.New(t)
	require.NoError(t, codec.Register[oldBill](sys.Registry(), "bill.Billed.v1"))
	gate, err := retention.Of(sys)
	require.NoError(t, err)
	gate.Add(retention.Reader{Reads: func(string) bool { return down != nil }, Await: func(context.Context, string, uint64) error {
		if down.Load() {
			return errors.New("the reader is down")
		}
		return nil
	}})
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
		return persistence.NewState(lastBill[oldBill]{}, persistence.Config[oldBill]{ID: id, Journal: journal, SkipRecovery: skips})
	})
	require.NoError(t, err)
	for _, command := range commands {
		ref.Tell(command)
	}
	_, err = actor.Ask(t.Context(), ref, balance{})
	require.NoError(t, err)
	return sys
}

func TestARecoveryCompletesAPostponedErasureThatLaterEventsHide(t *testing.T) {
	for _, skips := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			store := persistence.NewMemory()
			var down atomic.Bool
			down.Store(true)
			require.NoError(t, startHeld(t, store, skips, &down, oldBill{1}, erase{}, oldBill{2}, erase{}, oldBill{3}).Stop(t.Context()))
			require.NoError(t, startHeld(t, store, skips, &down, oldBill{4}, oldBill{5}, oldBill{6}).Stop(t.Context()))
			time.Sleep(time.Minute)
			require.Contains(t, names(t, store, id), uint64(1))
			startHeld(t, store, skips, nil)
			left := names(t, store, id)
			require.Equal(t, persistence.DeletedName, left[5])
			require.NotContains(t, left, uint64(4))
		})
	}
}

func TestAPostponedErasureIsRepeatedAfterAnyErrorOfTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		faulty := persistencetest.NewFaulty(store, nil)
		var down atomic.Bool
		down.Store(true)
		startHeld(t, faulty, false, &down, oldBill{1}, erase{})
		faulty.FailNext(3, persistencetest.OpDeleteTo, persistencetest.Fault{Before: errors.New("permission denied")})
		down.Store(false)
		time.Sleep(time.Minute)
		require.Equal(t, map[uint64]string{2: persistence.DeletedName}, names(t, store, id))
	})
}
