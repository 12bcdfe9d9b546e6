package actor_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// An offer to a full mailbox that makes senders wait is refused at once. One for which there is
// room arrives.
func TestOfferToAFullMailboxFailsWithoutBlocking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		r, pid, release := held(t, sys, actor.Mailbox{Max: 1, Overflow: actor.BlockSender, Wait: time.Hour})
		begun := time.Now()
		require.NoError(t, pid.Offer(1, pid))
		require.ErrorIs(t, pid.Offer(2, pid), actor.ErrMailboxFull)
		require.ErrorIs(t, sys.RefAt("", pid.Path()).Offer(2, pid), actor.ErrMailboxFull, "also by its path")
		require.Equal(t, begun, time.Now())
		close(release)
		require.Equal(t, []any{1}, r.next(t, 1))
		require.ErrorIs(t, actor.PID{}.Offer(3, nil), actor.ErrNoRecipient)
	})
}

func TestAnOfferThroughASelectionReachesTheOtherMatchesAndReportsTheRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		_, full, release := held(t, sys, actor.Mailbox{Max: 1, Overflow: actor.BlockSender, Wait: time.Hour})
		defer close(release)
		full.Tell(0)
		r, _ := spawnRecorder(t, sys, "free")
		all, err := sys.Select("/user/*")
		require.NoError(t, err)

		begun := time.Now()
		require.ErrorIs(t, all.PID().Offer(1, nil), actor.ErrMailboxFull)
		require.ErrorIs(t, sys.NewRef("/all", all).Offer(2, nil), actor.ErrMailboxFull, "a selection as a Handler")
		require.Equal(t, begun, time.Now())
		require.ErrorIs(t, all.PID().TryTell(3), actor.ErrMailboxFull)
		require.Equal(t, time.Hour, time.Since(begun), "TryTell waits for the mailbox, as with the actor's own ref")
		require.Equal(t, []any{1, 2, 3}, r.next(t, 3))
	})
}
