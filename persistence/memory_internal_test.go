package persistence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
)

func TestMemoryKeepsNoEntryForAnUnusedID(t *testing.T) {
	ctx, m := t.Context(), NewMemory()
	var claim provisional.Claim
	_, err := m.Claim(provisional.With(ctx, &claim), "released", actor.Epoch{Cluster: 1})
	require.NoError(t, err)
	claim.Release()
	_, err = m.Claim(ctx, "unfenced", actor.Epoch{})
	require.NoError(t, err)
	require.NoError(t, m.Append(ctx, "verified", actor.Epoch{}, nil))
	require.NoError(t, m.DeleteTo(ctx, "deleted", actor.Epoch{}, 1))
	require.Empty(t, m.ids)
}
