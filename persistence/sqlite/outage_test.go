package sqlite_test

import (
	"context"
	"database/sql"
	"net"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/testkit"
)

func openTable(t *testing.T, busyTimeout string) *sql.DB {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(t.TempDir(), "tables.db")+"?_pragma=synchronous(off)&_txlock=immediate&_pragma=busy_timeout("+busyTimeout+")")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	_, err = db.Exec("CREATE TABLE seen (event TEXT UNIQUE)")
	require.NoError(t, err)
	return db
}

func TestALockedFileIsTemporaryAlsoOnAnotherNode(t *testing.T) {
	db := openTable(t, "0")
	_, violation := db.Exec("INSERT INTO seen VALUES ('a'), ('a')")
	require.Equal(t, errclass.Permanent, errclass.Of(violation))

	tx, err := db.Begin()
	require.NoError(t, err)
	_, locked := db.Exec("INSERT INTO seen VALUES ('a')")
	require.NoError(t, tx.Rollback())
	require.Equal(t, errclass.InDoubt, errclass.Of(locked), "%v", locked)

	scope := codec.Scope{Registry: codec.NewRegistry()}
	sent, err := actor.Failure{Err: locked}.AppendWire(scope, nil)
	require.NoError(t, err)
	var received actor.Failure
	require.NoError(t, received.DecodeWire(scope, sent))
	require.Equal(t, errclass.InDoubt, errclass.Of(received.Err))
}

func TestAPermanentNetworkErrorInATransactionSkipsOnlyItsEvents(t *testing.T) {
	sys, db := testkit.New(t), openTable(t, "60000")
	store := open(t, filepath.Join(t.TempDir(), "journal.db"), sqlite.Config{Durability: sqlite.ProcessCrash})
	add := func(id string, seq uint64, value any) {
		name, payload, err := sys.Registry().Encode(sys.Scope(), nil, value)
		require.NoError(t, err)
		require.NoError(t, store.Append(t.Context(), id, actor.Epoch{}, []persistence.Event{{Seq: seq, Name: name, Payload: payload}}))
	}
	add("dead", 1, "paid")
	add("dead", 2, "paid")
	add("alive", 1, "paid")
	add("alive", 2, "paid")
	handle := func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
		for _, e := range events {
			if e.PersistenceID == "dead" {
				return projection.Permanent(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
			}
			if _, err := tx.ExecContext(ctx, "INSERT INTO seen SELECT iif(count(*) + 1 = ?1, ?1, 'out of order') FROM seen", int(e.Seq)); err != nil {
				return err
			}
		}
		return nil
	}
	p, err := actor.SpawnTyped(sys, "", func() actor.Receiver[projection.Command] {
		return projection.New(projection.Config{
			Name: "hooks", Journal: store, SkipAfter: 2, Retry: actor.Backoff{Min: time.Millisecond}, Target: projection.InTransaction(db, handle),
		})
	})
	require.NoError(t, err)
	status, err := actor.Ask(actor.WithAskTimeout(t.Context(), time.Minute), p, projection.CatchUp{})
	require.NoError(t, err)
	require.NoError(t, actor.GracefulStop(t.Context(), p))
	require.EqualValues(t, 2, status.Skipped)
	var seen string
	require.NoError(t, db.QueryRow("SELECT group_concat(event) FROM seen").Scan(&seen))
	require.Equal(t, "1,2", seen)
}
