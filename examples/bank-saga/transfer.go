package main

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/saga"
)

// Transfer is the state of a saga.
type Transfer struct{ From, To, Amount int }

// Bank has the accounts.
type Bank [accounts]actor.Ref[Change]

func (b Bank) steps() []saga.Step[Transfer] {
	return []saga.Step[Transfer]{
		b.step("withdraw", func(t *Transfer) (int, int) { return t.From, -t.Amount }),
		b.step("deposit", func(t *Transfer) (int, int) { return t.To, t.Amount }),
	}
}

// step returns a step that changes an account. The idempotency key is the ID of the change.
func (b Bank) step(name string, change func(*Transfer) (account, amount int)) saga.Step[Transfer] {
	return saga.Step[Transfer]{
		Name: name,
		Do: func(ctx context.Context, call saga.Call, t *Transfer) error {
			account, amount := change(t)
			_, err := actor.Call(ctx, b[account], Change{ID: call.Key, Amount: amount})
			if errors.Is(err, errRefused) {
				return saga.Permanent(err)
			}
			return err
		},
		Compensate: func(ctx context.Context, call saga.Call, t *Transfer) error {
			account, _ := change(t)
			_, err := actor.Call(ctx, b[account], Change{ID: call.Key, Undoes: call.ActionKey})
			return err
		},
	}
}
