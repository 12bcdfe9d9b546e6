package persistencetest

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// Offsets runs the conformance tests for an implementation of [projection.Offsets]. open must
// return an empty store every time it is called.
func Offsets(t testing.TB, open func(t testing.TB) projection.Offsets) {
	t.Helper()
	runAll(t, open, []check[projection.Offsets]{
		{"progress is kept by name", keptProgress},
		{"of concurrent saves from one progress exactly one is stored", oneSave},
		{"a newer epoch shuts out the older ones", fencedProgress},
	})
}

func progress(n uint64) projection.Progress {
	return projection.Progress{Offset: persistence.Offset{Commit: n, Index: n % 3}, Paused: n%2 == 0}
}

func wantProgress(t testing.TB, o projection.Offsets, name string, n uint64, want projection.Progress) {
	t.Helper()
	got, err := o.Claim(context.Background(), name, epoch(n))
	if err != nil || got != want {
		t.Fatalf("progress of %s is %v, %v, want %v", name, got, err, want)
	}
}

func keptProgress(t testing.TB, o projection.Offsets) {
	ctx := context.Background()
	wantProgress(t, o, "a", 1, projection.Progress{})
	wantProgress(t, o, "b", 1, projection.Progress{})
	last := projection.Progress{}
	for n := uint64(1); n < 6; n++ {
		if err := o.Save(ctx, "a", epoch(1), last, progress(n)); err != nil {
			t.Fatal(err)
		}
		last = progress(n)
		wantProgress(t, o, "a", 1, last)
	}
	wantError(t, "save from an older progress", o.Save(ctx, "a", epoch(1), progress(2), progress(9)), persistence.ErrConflict)
	wantProgress(t, o, "a", 1, last)
	wantProgress(t, o, "b", 1, projection.Progress{})
}

func oneSave(t testing.TB, o projection.Offsets) {
	wantProgress(t, o, "a", 1, projection.Progress{})
	errs := make([]error, 8)
	var group sync.WaitGroup
	for i := range errs {
		group.Go(func() {
			errs[i] = o.Save(context.Background(), "a", epoch(1), projection.Progress{}, progress(uint64(i+1)))
		})
	}
	group.Wait()
	won := 0
	for i, err := range errs {
		if err == nil {
			won++
			wantProgress(t, o, "a", 1, progress(uint64(i+1)))
		} else if !errors.Is(err, persistence.ErrConflict) {
			t.Fatalf("save: %v, want nil or a conflict", err)
		}
	}
	if won != 1 {
		t.Fatalf("%d saves were acknowledged, want 1", won)
	}
}

func fencedProgress(t testing.TB, o projection.Offsets) {
	ctx := context.Background()
	wantProgress(t, o, "a", 2, projection.Progress{})
	_, err := o.Claim(ctx, "a", epoch(1))
	wantError(t, "claim under an older epoch", err, persistence.ErrFenced)
	wantError(t, "save under an older epoch", o.Save(ctx, "a", epoch(1), projection.Progress{}, progress(1)), persistence.ErrFenced)
	wantProgress(t, o, "a", 3, projection.Progress{})
}

// InTransaction checks projection.InTransaction on a database: a handler's writes and its
// progress are stored together or not at all.
func InTransaction(t testing.TB, db *sql.DB) {
	t.Helper()
	ctx := context.Background()
	if _, err := db.ExecContext(ctx, "CREATE TABLE shown (id VARCHAR(100), seq BIGINT)"); err != nil {
		t.Fatal(err)
	}
	var fail error
	target := projection.InTransaction(db, func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
		for _, e := range events {
			if _, err := tx.ExecContext(ctx, "INSERT INTO shown (id, seq) VALUES ($1, $2)", e.PersistenceID, int64(e.Seq)); err != nil {
				return err
			}
		}
		return fail
	})
	count := func() (n int) {
		t.Helper()
		if err := db.QueryRowContext(ctx, "SELECT count(*) FROM shown").Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	wantProgress(t, target, "shown", 1, projection.Progress{})
	var events []projection.Event
	for _, e := range Events("x", epoch(1), 1, 3) {
		events = append(events, projection.Event{Envelope: persistence.Envelope{Event: e}})
	}
	fail = errors.New("enough")
	wantError(t, "apply", target.Apply(ctx, "shown", epoch(1), events, projection.Progress{}, progress(1)), fail)
	wantProgress(t, target, "shown", 1, projection.Progress{})
	if n := count(); n != 0 {
		t.Fatalf("%d rows of a handler that failed", n)
	}
	fail = nil
	if err := target.Apply(ctx, "shown", epoch(1), events, projection.Progress{}, progress(1)); err != nil {
		t.Fatal(err)
	}
	wantError(t, "the same events again", target.Apply(ctx, "shown", epoch(1), events, projection.Progress{}, progress(1)), persistence.ErrConflict)
	wantProgress(t, target, "shown", 2, progress(1))
	wantError(t, "apply under an older epoch", target.Apply(ctx, "shown", epoch(1), events, progress(1), progress(2)), persistence.ErrFenced)
	if n := count(); n != 3 {
		t.Fatalf("%d rows, want 3", n)
	}
}
