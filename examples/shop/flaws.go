package main

// Everything in this file is wrong on purpose. Each flaw passes the unit tests, and the simulator
// finds it.

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
)

var flaws = map[string]func(*shop){
	"new-key":          func(s *shop) { s.steps = changeCharge(useNewKeys) },
	"no-refund":        func(s *shop) { s.steps = changeCharge(func(step *saga.Step[Order]) { step.Compensate = nil }) },
	"at-least-once":    func(s *shop) { s.project = projectAtLeastOnce },
	"early-reply":      func(s *shop) { s.wrapStock = func(b Stocks) stockBehaviour { return earlyReply{b} } },
	"no-deduplication": func(s *shop) { s.stockConfig.Sharding.Options = []actor.SpawnOption{actor.Intercept(removeKey)} },
}

// removeKey takes the key from each delivery of goods, so that the stock can't recognise a retry.
func removeKey(_ *actor.Context, msg any, next func(any)) {
	if d, ok := msg.(Deliver); ok {
		d.Key = ""
		msg = d
	}
	next(msg)
}

func flawNames() string { return strings.Join(slices.Sorted(maps.Keys(flaws)), ", ") }

// plant injects the named deliberate bug into the shop.
func (s *shop) plant(name string) error {
	flaw, ok := flaws[name]
	if !ok {
		return fmt.Errorf("want one of %s", flawNames())
	}
	flaw(s)
	return nil
}

func changeCharge(change func(*saga.Step[Order])) func(checkout) []saga.Step[Order] {
	return func(c checkout) []saga.Step[Order] {
		steps := c.steps()
		change(&steps[slices.IndexFunc(steps, func(s saga.Step[Order]) bool { return s.Name == "charge" })])
		return steps
	}
}

// useNewKeys gives each retry an idempotency key of its own, so a retry after a lost answer charges
// again.
func useNewKeys(step *saga.Step[Order]) {
	charge := step.Do
	step.Do = func(ctx context.Context, call saga.Call, o *Order) error {
		if call.Attempt > 1 {
			call.Key += fmt.Sprint("/", call.Attempt)
		}
		return charge(ctx, call, o)
	}
}

// projectAtLeastOnce commits the table and the progress separately, so a failure between the two counts
// events twice.
func projectAtLeastOnce(n *troupe.Node, name string, of sharding.Region, handle sqlHandler,
	cfg ...troupe.ProjectionConfig) (actor.Ref[projection.Command], error) {
	return troupe.Projection(n, name, of, func(ctx context.Context, events []projection.Event) error {
		tx, err := n.Backend().DB.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := handle(ctx, tx, events); err != nil {
			return err
		}
		return tx.Commit()
	}, cfg...)
}

// earlyReply is a deliberate bug. It confirms a delivery before storing it, so a crash in between
// loses a confirmed delivery.
type earlyReply struct{ Stocks }

// confirmed is a delivery that has been acknowledged but not yet stored.
type confirmed struct{ Deliver }

// Decide replies to a Deliver with the predicted stock level, and only then sends the entity a
// message to store the delivery.
func (e earlyReply) Decide(stock Stock, command StockCommand) stockEffect {
	switch c := command.(type) {
	case Deliver:
		return e.None().Then(func(ctx *actor.Context, _ Stock) {
			ctx.Reply(e.Evolve(stock, Delivered{c.Pieces, c.Price}).Level)
			ctx.TellFrom(ctx.Self(), confirmed{c}, actor.PID{})
		})
	case confirmed:
		return e.Stocks.Decide(stock, c.Deliver)
	}
	return e.Stocks.Decide(stock, command)
}
