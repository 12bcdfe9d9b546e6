package service_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func firstError[T any](results iter.Seq2[T, error]) error {
	for _, err := range results {
		return err
	}
	return nil
}

func errorOf[T any](_ T, err error) error { return err }

// Ids often come from requests. An error that repeated a huge one would flood the log, and hide its
// own cause.
func TestNoErrorRepeatsAHugeID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var (
			accounts  *troupe.Entities[Command]
			reader    troupe.Reader[Account, Changed]
			reminders *reminder.Service[Command]
			sagas     *saga.Sagas[Account]
		)
		node := troupetest.Start(t, func(n *troupe.Node) error {
			troupe.MustSucceed(register(n))
			reminders = troupe.Must(troupe.Reminders(n, "account", func(reminder.Delivery) Command { return Change{} }))
			accounts = troupe.Must(troupe.EventSourced(n, "account", Accounts{}))
			reader = troupe.Must(troupe.NewReader[Account, Changed](n, accounts))
			sagas = troupe.Must(troupe.Saga(n, "audit", []saga.Step[Account]{
				{Name: "check", Do: func(context.Context, saga.Call, *Account) error { return nil }},
			}))
			return nil
		})
		ctx, sys, store := t.Context(), node.System(), node.Backend().Store
		huge := strings.Repeat("x", 100_000)
		cancelled, cancel := context.WithCancel(ctx)
		cancel()
		require.NoError(t, sagas.Begin(ctx, "1", Account{}))
		_, _, sagaGet := sagas.Get(ctx, huge)
		for call, err := range map[string]error{
			"ask":             errorOf(actor.Ask(ctx, accounts.Ref(huge), Change{})),
			"ask in a zone":   errorOf(actor.Ask(ctx, accounts.RefIn("mars", huge), Change{})),
			"tell":            accounts.Ref(huge).TryTell(Change{}),
			"locate":          errors.New(accounts.Locate(huge).Why),
			"get":             errorOf(reader.Get(ctx, huge)),
			"follow":          firstError(reader.Follow(ctx, huge)),
			"history":         firstError(reader.History(ctx, huge)),
			"events":          firstError(reader.Events(ctx, huge, 0)),
			"set reminder":    reminders.Set(ctx, reminder.Reminder{Entity: huge, Name: huge, At: time.Now()}),
			"cancel reminder": reminders.Cancel(cancelled, huge, huge),
			"list reminders":  errorOf(reminders.List(cancelled, huge)),
			"begin saga":      sagas.Begin(ctx, huge, Account{}),
			"get saga":        sagaGet,
			"signal":          saga.Send(ctx, sagas, huge, saga.Signal[int](huge), 1),
			"signal's key":    saga.SendWithKey(ctx, sagas, "1", saga.Signal[int]("s"), 1, huge),
			"append":          store.Append(ctx, huge, actor.Epoch{}, nil),
			"offset":          errorOf(persistence.ParseOffset(huge)),
			"lease":           lease.ValidName(huge),
			"spawn":           errorOf(sys.Spawn("$"+huge, nil)),
			"parse ref":       errorOf(sys.ParseRef("troupe://s@" + huge + "!:1/user/a")),
			"ask by path":     errorOf(actor.Ask(ctx, actor.Narrow[Command](sys.RefAt("", "/user/"+huge)), Change{})),
			"metadata key":    errorOf(actor.WithMetadata(ctx, huge, "v")),
			"metadata value":  errorOf(actor.WithMetadata(ctx, "k", huge)),
			"service key":     receptionist.ServiceKey[Command](huge).Register(sys, actor.Ref[Command]{}),
		} {
			if assert.Error(t, err, call) {
				assert.Less(t, len(err.Error()), 2000, fmt.Sprintf("%s: %.100s", call, err))
			}
		}
	})
}
