package persistencetest

import (
	"context"
	"math"
	"testing"

	"github.com/troupe-go/troupe/persistence"
)

// Store is a combined journal and snapshot store whose storage, such as a file, outlives the
// process.
type Store interface {
	persistence.Journal
	persistence.SnapshotStore
	// Close finishes pending writes and releases the underlying storage.
	Close() error
}

// Reopened checks that a store keeps its data when it is closed and opened again, and that a closed
// store refuses calls. Every call of open must open the same storage, which must be empty at first.
//
// Reopened also opens two stores at once, as two nodes do. Fences and sequence numbers must hold
// across them. If they implement [persistence.ReadJournal], their readers must miss none of each
// other's events. Each store must show the other's writes within 10 seconds, and after a Claim it
// must replay that id's events at once.
//
// These checks are skipped, with the message that the store suits one node only, if the second call
// of open:
//
//   - fails or skips the testing.TB that it receives, or panics;
//   - blocks for 5 seconds, or longer if the first store was slow too;
//   - returns the first store again; or
//   - leaves only one of the two stores able to write.
//
// So open must report failures to its own argument, and not to the enclosing test. Under package
// testing/synctest, it must not block on a mutex or a file lock, because that stops the clock.
func Reopened(t testing.TB, open func(t testing.TB) Store) {
	t.Helper()
	run(t, "everything is there after reopening", func(t testing.TB) {
		s := open(t)
		mustAppend(t, s, "kept", epoch(1), 1, 3)
		mustAppend(t, s, "deleted", epoch(1), 1, 3)
		if err := s.DeleteTo(context.Background(), "deleted", epoch(1), 3); err != nil {
			t.Fatalf("delete: %v", err)
		}
		mustClaim(t, s, "claimed", epoch(7), 0)
		mustSave(t, s, snapshot("kept", 2))
		mustClose(t, s)

		s = open(t)
		wantStored(t, s, "kept", Events("kept", epoch(1), 1, 3))
		wantSnapshot(t, s, "kept", math.MaxUint64, snapshot("kept", 2))
		wantStored(t, s, "deleted", nil)
		wantHighest(t, s, "deleted", 3)
		wantError(t, "append of a deleted number",
			s.Append(context.Background(), "deleted", epoch(1), Events("deleted", epoch(1), 1, 1)), persistence.ErrConflict)
		_, err := s.Claim(context.Background(), "claimed", epoch(6))
		wantError(t, "claim under an older epoch", err, persistence.ErrFenced)
		mustAppend(t, s, "kept", epoch(1), 4, 4)
		mustClose(t, s)
	})
	run(t, "a closed store says so", func(t testing.TB) {
		s := open(t)
		mustClose(t, s)
		mustClose(t, s)
		ctx := context.Background()
		wantError(t, "append", s.Append(ctx, "x", epoch(1), Events("x", epoch(1), 1, 1)), persistence.ErrClosed)
		_, err := s.Claim(ctx, "x", epoch(1))
		wantError(t, "claim", err, persistence.ErrClosed)
		wantReplayError(t, s, ctx, "x", persistence.ErrClosed)
		wantError(t, "save", s.SaveSnapshot(ctx, snapshot("x", 1)), persistence.ErrClosed)
		_, err = s.LoadSnapshot(ctx, "x", 1)
		wantError(t, "load", err, persistence.ErrClosed)
	})
	run(t, "two stores share one database", func(t testing.TB) { twoStores(t, open) })
}

func mustClose(t testing.TB, s Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatalf("close: %v", err)
	}
}
