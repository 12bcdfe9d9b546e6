package outboxtest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// Unlucky is an amount that accounts reject with a temporary error until [Bank.Repaired] is set, so
// a durable message with this amount gets stuck. Negative amounts are refused permanently.
const Unlucky = 13

// Role is an optional cluster role. If the node that sets up the bank has this role, the bank's
// entities run only on nodes that have it.
const Role = "bank"

// Bank is a test application with three entity types. Entities of the types "order" and "refund"
// send amounts to "account" entities as durable messages.
type Bank struct {
	// Journal stores the events of all the bank's entity types. If it is nil, the node's store is
	// used.
	Journal persistence.Journal
	// Repaired makes accounts accept [Unlucky].
	Repaired atomic.Bool

	// types holds the entity types by name, on the node that was set up last.
	types map[string]*troupe.Entities[command]
}

type (
	command interface{ isCommand() }
	pay     struct {
		actor.Returns[struct{}]
		Account string
		Amount  int
	}
	book       struct{ Amount int }
	getBalance struct{ actor.Returns[int] }
	booked     struct{ Amount int }
)

func (pay) isCommand()        {}
func (book) isCommand()       {}
func (getBalance) isCommand() {}

// ledger is the event-sourced behaviour that all three entity types of the bank share.
type ledger struct {
	persistence.Effects[int, booked]
	repaired *atomic.Bool
	accounts persistence.Outbox[command]
}

func (l ledger) Evolve(sum int, e booked) int { return sum + e.Amount }

func (l ledger) Decide(sum int, c command) persistence.Effect[int, booked] {
	switch c := c.(type) {
	case pay:
		return persistence.Reply(l.Persist(booked{-c.Amount}).Send(l.accounts.To(c.Account, book{c.Amount})), c, struct{}{})
	case getBalance:
		return persistence.Reply(l.None(), c, sum)
	case book:
		if c.Amount < 0 {
			return l.Refuse(errors.New("the amount is < 0"))
		}
		if c.Amount == Unlucky && !l.repaired.Load() {
			return l.Refuse(fmt.Errorf("no exchange rate: %w", feed.ErrTemporary))
		}
		return l.Persist(booked(c))
	}
	return l.Unhandled()
}

// Setup starts the bank on a node.
func (b *Bank) Setup(n *troupe.Node) error {
	registered := n.Register(troupe.Named[pay]("bank.Pay.v1"), troupe.Named[book]("bank.Book.v1"),
		troupe.Named[getBalance]("bank.GetBalance.v1"), troupe.Named[booked]("bank.Booked.v1"))
	accounts, orders := troupe.Outbox[command](n, "order", "account")
	_, refunds := troupe.Outbox[command](n, "refund", "account")
	if err := errors.Join(registered, orders, refunds); err != nil {
		return err
	}
	var cfg troupe.EntityConfig[int, command]
	cfg.Persistence.Journal = b.Journal
	if n.HasRole(Role) {
		cfg.Sharding.Role = Role
	}
	b.types = map[string]*troupe.Entities[command]{}
	for _, name := range []string{"account", "order", "refund"} {
		entities, err := troupe.EventSourced[int, command, booked](n, name, ledger{repaired: &b.Repaired, accounts: accounts}, cfg)
		if err != nil {
			return err
		}
		b.types[name] = entities
	}
	return nil
}

// Open starts a bank with a journal in memory on one node. It starts the node's receptionist too,
// and calls the further setup functions, such as [Desk.Setup].
func Open(cl *cluster.Cluster, further ...func(*troupe.Node) error) (*Bank, error) {
	b, backend := &Bank{}, troupe.Backend{Store: persistence.NewMemory(), Reminders: &reminder.Memory{}}
	_, err := troupe.Attach(cl, backend, troupe.Settings{}, func(n *troupe.Node) error {
		err := b.Setup(n)
		for _, setup := range further {
			err = errors.Join(err, setup(n))
		}
		return err
	})
	return b, err
}

// Pay asks entity "1" of the type named by senders to send each of amounts to account.
func (b *Bank) Pay(ctx context.Context, senders, account string, amounts ...int) error {
	for _, amount := range amounts {
		if _, err := actor.Ask(ctx, b.types[senders].Ref("1"), pay{Account: account, Amount: amount}); err != nil {
			return err
		}
	}
	return nil
}

// Balance returns the sum of the amounts that an account has accepted.
func (b *Bank) Balance(ctx context.Context, account string) (int, error) {
	return actor.Ask(ctx, b.types["account"].Ref(account), getBalance{})
}
