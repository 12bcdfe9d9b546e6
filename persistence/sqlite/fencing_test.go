package sqlite_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/fencing/fencingtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

func TestSQLitePassesTheFencingSuite(t *testing.T) { fencingtest.Database(t, openView(t)) }

func TestRefusalsArePublished(t *testing.T) {
	db, ctx := openView(t), context.Background()
	_, err := db.Exec("CREATE TABLE account (id BIGINT PRIMARY KEY, fence VARCHAR(48) NOT NULL DEFAULT '')")
	require.NoError(t, err)
	sys := testkit.New(t, actor.Config{})
	events := testkit.NewProbe(t, sys)
	require.NoError(t, actor.Subscribe[fencing.Refused](sys, events.PID()))
	older := actor.Epoch{Cluster: 1, Node: 1, Count: 1}

	guard := &fencing.SQL{DB: db, System: sys}
	require.NoError(t, guard.Claim(ctx, "bank", older.Next()))
	require.Error(t, guard.Claim(ctx, "bank", older))
	events.Expect(fencing.Refused{Name: "bank", Epoch: older, Newest: older.Next()})

	accounts := &fencing.Table{DB: db, Name: "account", Key: "id", System: sys}
	require.NoError(t, accounts.Claim(ctx, 7, older.Next()))
	require.Error(t, accounts.Claim(ctx, 7, older))
	events.Expect(fencing.Refused{Name: "account 7", Epoch: older, Newest: older.Next()})
}

// Deposit is answered with the new balance.
type Deposit struct {
	actor.Returns[int]
	Amount int
}

// Account is an entity whose balance is in a table.
type Account struct {
	id       string
	epoch    actor.Epoch
	accounts *fencing.Table
	balance  int
}

// PreStart shuts out earlier owners before it reads what they have left.
func (a *Account) PreStart(*actor.Context) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := a.accounts.Claim(ctx, a.id, a.epoch); err != nil {
		return err
	}
	return a.accounts.DB.QueryRowContext(ctx, "SELECT balance FROM account WHERE id = $1", a.id).Scan(&a.balance)
}

func (a *Account) Receive(ctx *actor.Context, m Deposit) {
	limited, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := a.accounts.Update(limited, a.id, a.epoch, "balance = $1", a.balance+m.Amount)
	if err != nil {
		ctx.Reply(actor.Failure{Err: err})
		ctx.Fail(err) // a restart claims and reads again, or is refused
		return
	}
	a.balance += m.Amount
	actor.Reply(ctx, m, a.balance)
}

// An entity was replaced, and doesn't know it yet.
func Example_fencedRows() {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer db.Close()
	db.SetMaxOpenConns(1) // each connection would have a memory of its own
	_, err = db.Exec(`CREATE TABLE account (
		id      TEXT PRIMARY KEY,
		balance BIGINT      NOT NULL DEFAULT 0,
		fence   VARCHAR(48) NOT NULL DEFAULT ''
	)`)
	if err != nil {
		fmt.Println(err)
		return
	}
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("bank", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()

	accounts := &fencing.Table{DB: db, Name: "account", Key: "id", System: sys}
	deposit := func(to actor.Ref[Deposit]) {
		balance, err := actor.Ask(ctx, to, Deposit{Amount: 5})
		fmt.Println(balance, errors.Is(err, persistence.ErrFenced))
	}
	var instances []actor.Ref[Deposit]
	for node := range uint64(2) { // sharding would start them on two nodes
		epoch := actor.Epoch{Cluster: 1, Node: node + 1, Count: 1}
		account, err := actor.SpawnTyped(sys, "", func() actor.Receiver[Deposit] {
			return &Account{id: "ada", epoch: epoch, accounts: accounts}
		})
		if err != nil {
			fmt.Println(err)
			return
		}
		deposit(account)
		instances = append(instances, account)
	}
	deposit(instances[0])
	deposit(instances[1])
	// Output:
	// 5 false
	// 10 false
	// 0 true
	// 15 false
}

// A transfer changes two accounts or none, and only for the newest owner of the bank.
func Example_fencedTransaction() {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	if _, err := db.Exec("CREATE TABLE account (id TEXT PRIMARY KEY, balance BIGINT); INSERT INTO account VALUES ('ada', 10), ('bert', 0)"); err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	epoch := actor.Epoch{Cluster: 1, Node: 1, Count: 1}

	guard := &fencing.SQL{DB: db}
	transfer := func(epoch actor.Epoch, from, to string, amount int) error {
		return guard.InTransaction(ctx, "bank", epoch, func(tx *sql.Tx) error {
			if _, err := tx.Exec("UPDATE account SET balance = balance - $1 WHERE id = $2", amount, from); err != nil {
				return err
			}
			_, err := tx.Exec("UPDATE account SET balance = balance + $1 WHERE id = $2", amount, to)
			return err
		})
	}
	fmt.Println(transfer(epoch.Next(), "ada", "bert", 3))
	fmt.Println(transfer(epoch, "ada", "bert", 3))
	// Output:
	// <nil>
	// bank: fenced by a newer epoch: the caller has epoch 1.1.1, the owner 1.1.2
}
