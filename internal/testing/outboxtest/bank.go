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
)

// Unlucky is the amount at which an account is stuck until the bank is repaired. Accounts refuse negative amounts.
const Unlucky = 13

// Role confines the bank to the nodes with this role, if the node that starts the bank has the role.
const Role = "bank"

// Bank has the types "order" and "refund", which send amounts to the type "account".
type Bank struct {
	// Journal has the events of all types; nil: the node's store.
	Journal persistence.Journal
	// Repaired makes accounts accept [Unlucky].
	Repaired atomic.Bool

	types map[string]*troupe.Entities[command] // of the last node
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

// ledger is the behaviour of all types.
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

// Open starts a bank with a journal in memory on one node. It starts the node's receptionist too.
func Open(cl *cluster.Cluster) (*Bank, error) {
	b := &Bank{}
	_, err := troupe.Attach(cl, troupe.Backend{Store: persistence.NewMemory()}, troupe.Settings{}, b.Setup)
	return b, err
}

// Pay makes the entity "1" of a type send each amount to an account.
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
