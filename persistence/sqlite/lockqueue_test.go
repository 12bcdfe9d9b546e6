package sqlite

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

func TestAWriterThatComesAgainQueuesBehindThoseWhoWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue, order := newLockQueue(), make(chan string, 2)
		write := func(who string) {
			release := queue.take(t.Context(), Config{})
			order <- who
			release()
		}
		release := queue.take(t.Context(), Config{})
		go write("reminder")
		synctest.Wait()
		release()
		write("events")
		require.Equal(t, []string{"reminder", "events"}, []string{<-order, <-order})

		queue.take(t.Context(), Config{})
		began := time.Now()
		queue.take(t.Context(), Config{})()
		require.Equal(t, time.Second, time.Since(began))
		require.Len(t, queue, 1, "a caller without the turn doesn't release it")
	})
}

func TestTheRuntimePoolAndTheStoreShareOneQueue(t *testing.T) {
	driver := Driver{Config: Config{Durability: ProcessCrash, BusyTimeout: time.Hour}}
	at := persistence.Location{URL: filepath.Join(t.TempDir(), "shop.db")}
	store := openRelease(t, release(t), at.URL, driver.Config)
	at.Journal = store
	own, err := driver.OpenRuntimeDB(at)
	require.NoError(t, err)
	defer own.Close()
	_, err = own.Exec("CREATE TABLE t (n)")
	require.NoError(t, err)

	tx, err := own.Begin()
	require.NoError(t, err)
	require.Len(t, store.writer.lockQueue, 1)
	require.NoError(t, tx.Rollback())

	// Nobody has SQLite's lock, so only the queue can make these writes wait.
	giveUp := store.writer.lockQueue.take(t.Context(), driver.Config)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	appended := make(chan error)
	go func() { appended <- store.Append(t.Context(), "x", actor.Epoch{}, event(1, 1)) }()
	_, err = own.ExecContext(ctx, "INSERT INTO t VALUES (1)")
	require.Error(t, err)
	require.Empty(t, stored(t, store, "x"))
	giveUp()
	require.NoError(t, <-appended)
	require.Zero(t, selected[int](t, own, "SELECT count(*) FROM t"))
}

func TestATransactionThatCannotBeginOnALockedJournalIsAnError(t *testing.T) {
	driver := Driver{Config: Config{Durability: ProcessCrash, BusyTimeout: 20 * time.Millisecond}}
	at := persistence.Location{URL: filepath.Join(t.TempDir(), "shop.db")}
	store := openRelease(t, release(t), at.URL, Config{Durability: ProcessCrash})
	at.Journal = store
	own, err := driver.OpenRuntimeDB(at)
	require.NoError(t, err)
	defer own.Close()
	holder, err := own.Begin()
	require.NoError(t, err)

	_, err = own.Begin()
	require.True(t, isBusy(err), "%v", err)
	_, err = driver.OpenDB(at)
	require.ErrorIs(t, err, persistence.ErrUnavailable)

	require.NoError(t, holder.Rollback())
	require.Empty(t, store.writer.lockQueue)
	tx, err := own.Begin()
	require.NoError(t, err)
	require.NoError(t, tx.Commit())
}
