package persistence_test

import (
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
