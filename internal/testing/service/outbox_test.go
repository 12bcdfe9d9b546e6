package service_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

func TestTheStartChecksAnOutbox(t *testing.T) {
	for want, declare := range map[string]func(n *troupe.Node) error{
		`no entities named "acount"`: func(n *troupe.Node) error {
			_, err := troupe.Outbox[Command](n, "acount", "account")
			return err
		},
		`call Outbox[service_test.Command]`: func(n *troupe.Node) error {
			_, err := troupe.Outbox[string](n, "account", "account")
			return err
		},
		`"plain" can't store durable messages`: func(n *troupe.Node) error {
			_, declared := troupe.Outbox[any](n, "account", "plain")
			_, started := troupe.Sharded(n, "plain", func(*troupe.Entity) actor.Receiver[any] { return nil })
			return errors.Join(declared, started)
		},
		`SkipRecovery hides it`: func(n *troupe.Node) error {
			var cfg troupe.EntityConfig[Account, Command]
			cfg.Persistence.SkipRecovery = true
			_, started := troupe.DurableState(n, "blind", struct {
				persistence.StateBehaviour[Account, Command]
			}{}, cfg)
			_, declared := troupe.Outbox[Command](n, "account", "blind")
			return errors.Join(declared, started)
		},
		`isn't a persistence.ReadJournal`: func(n *troupe.Node) error {
			var cfg troupe.EntityConfig[Account, Command]
			cfg.Persistence.Journal = struct{ persistence.Journal }{n.Backend().Store}
			_, started := troupe.EventSourced(n, "wrapped", Accounts{}, cfg)
			_, declared := troupe.Outbox[Command](n, "account", "wrapped")
			return errors.Join(declared, started)
		},
	} {
		_, err := attach(t, troupe.Backend{Store: &persistence.Memory{}}, troupe.Settings{}, func(n *troupe.Node) error {
			return errors.Join(setup(n), declare(n))
		})
		require.ErrorContains(t, err, want)
	}
}

func TestTheStartChecksASagaOutbox(t *testing.T) {
	errorOf := func(_ any, err error) error { return err }
	for want, declare := range map[string]func(n *troupe.Node) error{
		`no entities named "acount"`: func(n *troupe.Node) error { return errorOf(troupe.SagaOutbox[int](n, "acount", "sale")) },
		`no sagas named "account"`:   func(n *troupe.Node) error { return errorOf(troupe.SagaOutbox[int](n, "account", "account")) },
		`call SagaOutbox[int]`:       func(n *troupe.Node) error { return errorOf(troupe.SagaOutbox[*int](n, "account", "sale")) },
		`"sale" is a saga type`:      func(n *troupe.Node) error { return errorOf(troupe.SagaOutbox[int](n, "sale", "account")) },
		`"saga-sale" is a saga type`: func(n *troupe.Node) error { return errorOf(troupe.Outbox[any](n, "account", "saga-sale")) },
	} {
		_, err := attach(t, troupe.Backend{Store: &persistence.Memory{}, Reminders: &reminder.Memory{}}, troupe.Settings{}, func(n *troupe.Node) error {
			return errors.Join(setup(n), declare(n), errorOf(troupe.Saga(n, "sale", []saga.Step[int]{saga.Sleep[int]("sleep", time.Hour)})))
		})
		require.ErrorContains(t, err, want)
	}
}
