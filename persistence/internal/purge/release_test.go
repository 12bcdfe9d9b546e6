package purge

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
)

var owner = actor.Epoch{Cluster: 1, Count: 1}

// claimAndRelease claims an id that has a head, and releases the claim.
func claimAndRelease(t *testing.T, r *Releaser, h persistence.Head) {
	var held provisional.Claim
	c := r.Begin("x", owner)
	_, err := c.Decide(h)
	require.NoError(t, err)
	c.Succeeded(provisional.With(t.Context(), &held))
	held.Release()
}

func TestAClaimCancelsARemovalThatItOvertakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		head, locked, verdicts := persistence.Head{Fence: owner}, make(chan struct{}), make(chan bool, 2)
		r := NewReleaser(persistence.NewMemory(), func(_ context.Context, _ string, unused func(persistence.Head) bool) error {
			<-locked
			verdicts <- unused(head)
			return nil
		})
		defer r.Close()
		claimAndRelease(t, r, persistence.Head{})
		synctest.Wait()
		claimAndRelease(t, r, head)
		close(locked)
		require.False(t, <-verdicts, "the first removal")
		require.True(t, <-verdicts, "the second claim has inherited the head")
	})
}

func TestClosingDoesNotWaitLongForAStoreThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewReleaser(persistence.NewMemory(), func(ctx context.Context, _ string, _ func(persistence.Head) bool) error {
			<-ctx.Done()
			return ctx.Err()
		})
		claimAndRelease(t, r, persistence.Head{})
		began := time.Now()
		r.Close()
		require.Equal(t, drainLimit, time.Since(began))
	})
}
