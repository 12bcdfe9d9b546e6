package repair_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/repair"
)

// distant is a database whose calls for single ids take a second.
type distant struct{ *persistence.Memory }

func (d distant) Import(ctx context.Context, events []persistence.Event) error {
	for i, e := range events {
		if err := d.Append(ctx, e.PersistenceID, e.Epoch, events[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

func (d distant) ReadHead(ctx context.Context, id string) (persistence.Head, error) {
	time.Sleep(time.Second)
	return d.Memory.ReadHead(ctx, id)
}

func (d distant) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	time.Sleep(time.Second)
	return d.Memory.SaveSnapshot(ctx, snap)
}

func TestACopyToADatabaseOverlapsABoundedNumberOfIDs(t *testing.T) {
	for name, c := range map[string]struct {
		ids, snapshotBytes int
		rounds             time.Duration
	}{
		"64 ids at a time, each with three heads and a snapshot": {640, 1, 10 * (3 + 1)},
		"four large snapshots at a time":                         {20, 300 << 10, 3 + 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, owner, from, to := t.Context(), actor.Epoch{Count: 1}, persistence.NewMemory(), distant{persistence.NewMemory()}
			for i := range c.ids {
				id := fmt.Sprint("cart/", i)
				require.NoError(t, from.Append(ctx, id, owner, persistencetest.Events(id, owner, 1, 2)))
				require.NoError(t, from.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: id, Seq: 1, Epoch: owner, Name: "cart", Payload: make([]byte, c.snapshotBytes)}))
				require.NoError(t, from.DeleteTo(ctx, id, owner, 1))
			}
			began := time.Now()
			copied, err := repair.Copy(ctx, from, to, "", true)
			require.NoError(t, err)
			require.Equal(t, repair.Copied{IDs: c.ids, Events: c.ids, Snapshots: c.ids}, copied)
			require.Equal(t, c.rounds*time.Second, time.Since(began), name)

			require.NoError(t, to.Append(ctx, "cart/7", owner, persistencetest.Events("cart/7", owner, 3, 3)))
			_, err = repair.Copy(ctx, from, to, "", true)
			require.ErrorIs(t, err, persistence.ErrConflict)
			require.ErrorContains(t, err, `copy "cart/7"`)
		})
	}
}
