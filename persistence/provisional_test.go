package persistence_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge/purgetest"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

func TestMemoryRemovesOnlyUnusedHeads(t *testing.T) {
	m := persistence.NewMemory()
	purgetest.Releases(t, m, func() purgetest.Store { return m })
}

func TestAnActorThatStoresNothingLeavesNoHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, sys, memory, owner := t.Context(), system(t), persistence.NewMemory(), actor.Epoch{Cluster: 1}
		require.NoError(t, codec.Register[Profile](sys.Registry(), "test.Profile.v1"))
		wrapped := persistencetest.NewFaulty(memory, nil)
		events, err := actor.SpawnTyped(sys, "", func() actor.Receiver[command] {
			return persistence.New(wallet{}, persistence.Config[purse]{ID: "events", Epoch: owner, Journal: wrapped})
		})
		require.NoError(t, err)
		state, err := actor.SpawnTyped(sys, "", func() actor.Receiver[profileCommand] {
			return persistence.NewState(profile{}, persistence.Config[Profile]{ID: "state", Epoch: owner, Journal: wrapped})
		})
		require.NoError(t, err)
		_, err = actor.Ask(ctx, events, balance{})
		require.NoError(t, err)
		_, err = actor.Ask(ctx, state, show{})
		require.NoError(t, err)
		requireHeads := func(want persistence.Head) {
			for _, id := range []string{"events", "state"} {
				head, err := memory.ReadHead(ctx, id)
				require.NoError(t, err)
				require.Equal(t, want, head, id)
			}
		}
		requireHeads(persistence.Head{Fence: owner})
		require.NoError(t, sys.Stop(ctx))
		requireHeads(persistence.Head{})
	})
}

// delayed is a journal that leaves each append in doubt. The test delivers the append later, as a network might.
type delayed struct {
	persistence.Journal
	inTransit chan func() error
}

func (j delayed) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	j.inTransit <- func() error { return j.Journal.Append(context.WithoutCancel(ctx), id, epoch, events) }
	return persistence.ErrInDoubt
}

func TestAnAppendInDoubtIsFencedAfterTheNextOwnerHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, memory, epoch := t.Context(), persistence.NewMemory(), actor.Epoch{Cluster: 1}
		slow := delayed{memory, make(chan func() error, 1)}
		former, next := system(t), system(t)
		_, err := actor.Ask(ctx, spawn(t, former, wallet{}, persistence.Config[purse]{Epoch: epoch, Journal: slow}), deposit{Amount: 5})
		require.ErrorIs(t, err, persistence.ErrInDoubt)
		synctest.Wait()
		require.NoError(t, former.Stop(ctx))

		amount, err := actor.Ask(ctx, spawn(t, next, wallet{}, persistence.Config[purse]{Epoch: epoch.Next(), Journal: memory}), balance{})
		require.NoError(t, err)
		require.Zero(t, amount)
		require.NoError(t, next.Stop(ctx))

		deliver := <-slow.inTransit
		require.ErrorIs(t, deliver(), persistence.ErrFenced, "the next owner has answered that the deposit had no effect")
	})
}
