package fencingtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/persistence"
)

// Database checks fencing.SQL and fencing.Table on a database, which must be empty.
func Database(t *testing.T, db *sql.DB) {
	t.Helper()
	for _, c := range []struct {
		rule string
		test func(t testing.TB, db *sql.DB)
	}{
		{"a transaction under an older epoch changes nothing", transactions},
		{"a transaction that fails changes nothing", failedTransaction},
		{"transactions of many owners are stored in the order of their epochs", race},
		{"a row refuses older epochs", rows},
		{"a claim makes the row", claimedRow},
		{"rows from before the column was added belong to nobody", addedColumn},
	} {
		t.Run(c.rule, func(t *testing.T) {
			for _, table := range []string{"troupe_fence", "written", "account", "old"} {
				execute(t, db, "DROP TABLE IF EXISTS "+table)
			}
			c.test(t, db)
		})
	}
}

// epoch returns the n-th of a series of increasing test epochs. Their Count is 7+n, so the series
// crosses from 9 to 10 and exposes a guard that compares counts as decimal text.
func epoch(n uint64) actor.Epoch { return actor.Epoch{Cluster: 1 << 60, Node: 3, Count: 7 + n} }

func execute(t testing.TB, db *sql.DB, statements ...string) {
	t.Helper()
	for _, s := range statements {
		if _, err := db.ExecContext(context.Background(), s); err != nil {
			t.Fatalf("%s: %v", s, err)
		}
	}
}

func wantValue(t testing.TB, db *sql.DB, query string, want int) {
	t.Helper()
	var got int
	if err := db.QueryRowContext(context.Background(), query).Scan(&got); err != nil || got != want {
		t.Fatalf("%s: got %d, %v, want %d", query, got, err, want)
	}
}

func wantError(t testing.TB, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%s: got error %v, want %v", what, err, want)
	}
}

func wantRefused(t testing.TB, what string, err error, old, newest actor.Epoch) {
	t.Helper()
	var refused fencing.Refused
	if !errors.As(err, &refused) || refused.Epoch != old || refused.Newest != newest || !errors.Is(err, persistence.ErrFenced) {
		t.Fatalf("%s: got error %v, want a refusal of %v by %v", what, err, old, newest)
	}
}

// insert returns a function that inserts n into the table named "written".
func insert(n int) func(tx *sql.Tx) error {
	return func(tx *sql.Tx) error {
		_, err := tx.Exec("INSERT INTO written (n) VALUES ($1)", n)
		return err
	}
}

func transactions(t testing.TB, db *sql.DB) {
	execute(t, db, "CREATE TABLE written (n BIGINT)")
	ctx, guard := context.Background(), &fencing.SQL{DB: db}
	for i, e := range []uint64{1, 1, 4} {
		wantError(t, "write of an owner", guard.InTransaction(ctx, "a", epoch(e), insert(i)), nil)
	}
	wantRefused(t, "write of an old owner", guard.InTransaction(ctx, "a", epoch(3), insert(9)), epoch(3), epoch(4))
	wantError(t, "write under another name", guard.InTransaction(ctx, "b", epoch(3), insert(3)), nil)
	wantError(t, "claim", guard.Claim(ctx, "a", epoch(5)), nil)
	wantRefused(t, "write after the claim", guard.InTransaction(ctx, "a", epoch(4), insert(9)), epoch(4), epoch(5))
	wantRefused(t, "an old claim", (&fencing.SQL{DB: db}).Claim(ctx, "a", epoch(4)), epoch(4), epoch(5))
	wantValue(t, db, "SELECT count(*) FROM written", 4)
	wantValue(t, db, "SELECT max(n) FROM written", 3)
	if n := guard.Refusals(); n != 2 {
		t.Fatalf("%d refusals were counted, want 2", n)
	}
}

func failedTransaction(t testing.TB, db *sql.DB) {
	execute(t, db, "CREATE TABLE written (n BIGINT)")
	ctx, guard := context.Background(), &fencing.SQL{DB: db}
	enough := errors.New("enough")
	wantError(t, "write that fails", guard.InTransaction(ctx, "a", epoch(2), func(tx *sql.Tx) error {
		return errors.Join(insert(1)(tx), enough)
	}), enough)
	func() {
		defer func() { _ = recover() }()
		_ = guard.InTransaction(ctx, "a", epoch(2), func(tx *sql.Tx) error { panic(insert(2)(tx)) })
	}()
	wantValue(t, db, "SELECT count(*) FROM written", 0)
	wantError(t, "write after the failures", guard.InTransaction(ctx, "a", epoch(1), insert(3)), nil)
	wantValue(t, db, "SELECT count(*) FROM written", 1)
}

// race checks that fencing.SQL serialises the transactions of concurrent owners with different
// epochs. Each transaction reads the highest row number, and inserts a row with the next one. If
// two transactions overlapped, they would either insert the same number, or put an older owner's
// row after a newer owner's. Both fail the test.
func race(t testing.TB, db *sql.DB) {
	execute(t, db, "CREATE TABLE written (seq BIGINT PRIMARY KEY, owner BIGINT)")
	const owners, writes = 8, 5
	var group sync.WaitGroup
	errs := make([]error, owners)
	for owner := range owners {
		group.Go(func() {
			guard := fencing.SQL{DB: db} // one guard per owner, as in separate processes
			for range writes {
				errs[owner] = guard.InTransaction(context.Background(), "a", epoch(uint64(owner)), func(tx *sql.Tx) error {
					var last int
					if err := tx.QueryRow("SELECT coalesce(max(seq), 0) FROM written").Scan(&last); err != nil {
						return err
					}
					_, err := tx.Exec("INSERT INTO written (seq, owner) VALUES ($1, $2)", last+1, owner)
					return err
				})
				if errs[owner] != nil {
					return
				}
			}
		})
	}
	group.Wait()
	for owner, err := range errs {
		if err != nil && !errors.Is(err, persistence.ErrFenced) {
			t.Fatalf("owner %d: %v", owner, err)
		}
	}
	if order := ownersOf(t, db); !slices.IsSorted(order) || order[len(order)-1] != owners-1 {
		t.Fatalf("the owners have written in the order %v", order)
	}
	wantValue(t, db, fmt.Sprintf("SELECT count(*) FROM written WHERE owner = %d", owners-1), writes)
}

func ownersOf(t testing.TB, db *sql.DB) (order []int) {
	t.Helper()
	rows, err := db.QueryContext(context.Background(), "SELECT owner FROM written ORDER BY seq")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	for rows.Next() {
		var owner int
		if err := rows.Scan(&owner); err != nil {
			t.Fatal(err)
		}
		order = append(order, owner)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return order
}

const accountTable = `CREATE TABLE account (
	id      VARCHAR(100) PRIMARY KEY,
	balance BIGINT      NOT NULL DEFAULT 0,
	holder  VARCHAR(100),
	fence   VARCHAR(48) NOT NULL DEFAULT ''
)`

func rows(t testing.TB, db *sql.DB) {
	execute(t, db, accountTable)
	ctx, accounts := context.Background(), &fencing.Table{DB: db, Name: "account", Key: "id"}
	const balance, more = "SELECT balance FROM account WHERE id = 'a'", "balance = balance + $1, holder = $2"
	wantError(t, "update of a missing row", accounts.Update(ctx, "a", epoch(1), more, 1, "ada"), sql.ErrNoRows)
	wantError(t, "upsert", accounts.Upsert(ctx, "a", epoch(1), fencing.Values{"holder": "ada", "balance": 5}), nil)
	wantError(t, "update", accounts.Update(ctx, "a", epoch(1), more, 1, "ada"), nil)
	wantValue(t, db, balance, 6)
	wantError(t, "update of the next owner", accounts.Update(ctx, "a", epoch(3), more, 10, "bert"), nil)
	wantRefused(t, "update of an old owner", accounts.Update(ctx, "a", epoch(2), more, 100, "ada"), epoch(2), epoch(3))
	wantRefused(t, "upsert of an old owner", accounts.Upsert(ctx, "a", epoch(2), fencing.Values{"balance": 0}), epoch(2), epoch(3))
	wantValue(t, db, balance, 16)
	wantError(t, "upsert of the next owner", accounts.Upsert(ctx, "a", epoch(4), fencing.Values{"balance": 7}), nil)
	wantValue(t, db, balance, 7)
	wantValue(t, db, "SELECT count(*) FROM account WHERE holder = 'bert'", 1)
	wantError(t, "another row", accounts.Upsert(ctx, "b", epoch(1), nil), nil)
	if n := accounts.Refusals(); n != 2 {
		t.Fatalf("%d refusals were counted, want 2", n)
	}
}

func claimedRow(t testing.TB, db *sql.DB) {
	execute(t, db, accountTable)
	ctx, accounts := context.Background(), &fencing.Table{DB: db, Name: "account", Key: "id"}
	wantError(t, "claim of a missing row", accounts.Claim(ctx, "a", epoch(2)), nil)
	wantRefused(t, "upsert of an old owner", accounts.Upsert(ctx, "a", epoch(1), fencing.Values{"balance": 1}), epoch(1), epoch(2))
	wantRefused(t, "an old claim", accounts.Claim(ctx, "a", epoch(1)), epoch(1), epoch(2))
	wantValue(t, db, "SELECT balance FROM account WHERE id = 'a'", 0)
}

func addedColumn(t testing.TB, db *sql.DB) {
	execute(t, db, "CREATE TABLE old (id BIGINT PRIMARY KEY, n BIGINT)", "INSERT INTO old (id, n) VALUES (1, 1)",
		"ALTER TABLE old ADD COLUMN fence VARCHAR(48) NOT NULL DEFAULT ''")
	table := &fencing.Table{DB: db, Name: "old", Key: "id"}
	wantError(t, "first update", table.Update(context.Background(), 1, actor.Epoch{}, "n = $1", 2), nil)
	wantError(t, "update of the first owner", table.Update(context.Background(), 1, epoch(1), "n = $1", 3), nil)
	wantRefused(t, "update without an epoch", table.Update(context.Background(), 1, actor.Epoch{}, "n = $1", 4), actor.Epoch{}, epoch(1))
	wantValue(t, db, "SELECT n FROM old", 3)
}
