package main

import (
	"context"
	"maps"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/stream"
)

type (
	// Add adds an entry to an account. If the field Once is true, an entry that the account already
	// has isn't added again.
	Add struct {
		actor.Returns[Done]
		Entry string
		Once  bool
	}
	// Remind makes an account set a reminder as part of a persistence effect. When the reminder
	// fires, the account adds the entry NAME@VERSION, with the version of the node that handles it.
	Remind struct {
		actor.Returns[Done]
		Name  string
		After time.Duration
	}
	// Read asks an account for its [Ledger].
	Read struct{ actor.Returns[Ledger] }
	// Count asks for an endless stream of numbers.
	Count struct {
		stream.Yields[Number]
		From int
	}

	// Done confirms a command.
	Done struct{}
	// Number is an element of a stream, with the node and the version of its producer.
	Number struct {
		Value         int
		Node, Version string
	}
	// Added records that an entry was added. It is the only event type of an account.
	Added struct{ Entry string }
	// Ledger is the state of an account: how often each entry was added.
	Ledger struct{ Entries map[string]int }
)

func register(n *troupe.Node) error {
	return n.Register(
		troupe.Named[Add]("upgrade.Add.v1"), troupe.Named[Remind]("upgrade.Remind.v1"),
		troupe.Named[Read]("upgrade.Read.v1"), troupe.Named[Count]("upgrade.Count.v1"), troupe.Named[Done]("upgrade.Done.v1"),
		troupe.Named[Number]("upgrade.Number.v1"), troupe.Named[Added]("upgrade.Added.v1"), troupe.Named[Ledger]("upgrade.Ledger.v1"),
	)
}

type account struct {
	persistence.Effects[Ledger, Added]
}

func (account) InitialState() Ledger { return Ledger{Entries: map[string]int{}} }

func (a account) Decide(l Ledger, command any) persistence.Effect[Ledger, Added] {
	add := func(entry string, once bool) persistence.Effect[Ledger, Added] {
		if once && l.Entries[entry] > 0 {
			return a.None()
		}
		return a.Persist(Added{entry})
	}
	switch c := command.(type) {
	case Add:
		return persistence.Reply(add(c.Entry, c.Once), c, Done{})
	case reminder.Delivery:
		return persistence.Reply(add(c.Name+"@"+version, true), c, reminder.Done{})
	case Remind:
		return persistence.Reply(a.None().Remind(persistence.Reminder{Name: c.Name, After: c.After}), c, Done{})
	case Read:
		return persistence.Reply(a.None(), c, Ledger{maps.Clone(l.Entries)})
	case Count:
		return a.None().Then(func(ctx *actor.Context, _ Ledger) { stream.Reply(ctx, c, count(c.From, ctx.System().Addr())) })
	}
	return a.Unhandled()
}

func (account) Evolve(l Ledger, e Added) Ledger {
	l.Entries[e.Entry]++
	return l
}

func count(from int, node string) stream.Producer[Number] {
	return func(ctx context.Context, send func(Number) error) error {
		pace := time.Tick(100 * time.Millisecond)
		for value := from; ; value++ {
			if err := send(Number{value, node, version}); err != nil {
				return err
			}
			select {
			case <-pace:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
}
