package postgres_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/reminder/remindertest"
)

func TestReminderStoresStartConcurrentlyAndPassTheStoreSuite(t *testing.T) {
	db := openView(t)
	errs := make([]error, 4)
	var group sync.WaitGroup
	for i := range errs { // nodes that start at the same time all find the table
		group.Go(func() {
			_, errs[i] = (&reminder.SQL{DB: db}).List(context.Background(), "x", "y")
		})
	}
	group.Wait()
	for _, err := range errs {
		require.NoError(t, err)
	}
	remindertest.Store(t, &reminder.SQL{DB: db})
}

func TestALockedReminderHoldsUpNoOther(t *testing.T) {
	ctx, db := context.Background(), openView(t)
	store, due := &reminder.SQL{DB: db}, time.Unix(1e9, 0).UTC()
	var changes []reminder.Change
	for i, name := range []string{"locked and removed", "locked and moved", "removed", "moved"} {
		r := reminder.Record{Key: reminder.Key{Entity: "e", Name: name}, Revision: "1", Occurrence: reminder.Occurrence{Due: due, At: due}}
		require.NoError(t, store.Set(ctx, "x", r))
		changes = append(changes, reminder.Change{Key: r.Key, Revision: r.Revision, Due: due})
		if i%2 == 1 {
			changes[i].Next = reminder.Occurrence{Due: due, At: due.Add(time.Hour), Tries: 1}
		}
	}
	tries := func() map[string]int {
		all, err := store.List(ctx, "x", "e")
		require.NoError(t, err)
		tries := map[string]int{}
		for _, r := range all {
			tries[r.Name] = r.Tries
		}
		return tries
	}
	tx, err := db.BeginTx(ctx, nil)
	require.NoError(t, err)
	_, err = tx.ExecContext(ctx, "SELECT FROM troupe_reminder WHERE name LIKE 'locked%' FOR UPDATE")
	require.NoError(t, err)

	err = store.Update(ctx, "x", changes)
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.ErrorContains(t, err, "2 reminders are locked")
	require.ErrorContains(t, store.Update(ctx, "x", changes[1:2]), "1 reminders are locked")
	require.Equal(t, map[string]int{"locked and removed": 0, "locked and moved": 0, "moved": 1}, tries())

	require.NoError(t, tx.Rollback())
	require.NoError(t, store.Update(ctx, "x", changes))
	require.Equal(t, map[string]int{"locked and moved": 1, "moved": 1}, tries())
}
