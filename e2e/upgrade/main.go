// Command upgrade is the service that the rolling-update test runs while it updates a cluster from
// the newest release to the working tree, and back. It uses sagas, a feed from Kafka, streams,
// reminders and a projection. The test builds these files with both versions of Troupe, so they may
// use only the API of the release.
//
// Start reading with main.go, then account.go and routes.go.
package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/kafka"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/saga"
)

// version is set by the linker.
var version = "0.0.1"

const topic = "entries"

// service has the components of one node.
type service struct {
	broker    string
	node      *troupe.Node
	db        *sql.DB
	accounts  *troupe.Entities[any]
	reminders *reminder.Service[any]
	transfers *saga.Sagas[Transfer]
}

func main() {
	var s service
	var settings troupe.Settings
	settings.Cluster.AppVersion = version
	settings.Sharding.Shards, settings.Sharding.RebalanceEvery = 9, time.Second
	troupe.Main("upgrade", troupe.Options{
		Drivers: []persistence.Driver{sqlite.Driver{}, postgres.Driver{}}, Settings: &settings,
		Flags: func(flags *flag.FlagSet) { flags.StringVar(&s.broker, "broker", "", "`address` of a Kafka broker") },
	}, s.setup)
}

func (s *service) setup(n *troupe.Node) (err error) {
	s.node = n
	if s.db, err = n.DB(); err != nil {
		return err
	}
	_, errTable := s.db.ExecContext(n.Context(), `CREATE TABLE IF NOT EXISTS totals (account TEXT PRIMARY KEY, entries BIGINT NOT NULL)`)
	errTypes := register(n)
	var errReminders error
	s.reminders, errReminders = troupe.Reminders[any](n, "account", nil)
	var cfg troupe.EntityConfig[Ledger, any]
	cfg.Persistence.SnapshotEvery = 20
	s.accounts, err = troupe.EventSourced(n, "account", account{}, cfg)
	if err := errors.Join(errTable, errTypes, errReminders, err); err != nil {
		return err
	}
	_, errProjection := troupe.SQLProjection(n, "totals", s.accounts, countEntries)
	decode := func(r *feed.Record) (any, error) { return Add{Entry: string(r.Value)}, nil }
	_, errFeed := kafka.Consume(n, "entries", s.accounts, decode, kafka.SourceConfig{
		Brokers: []string{s.broker}, Topics: []string{topic}, Client: []kgo.Opt{kgo.HeartbeatInterval(300 * time.Millisecond)},
	})
	s.transfers, err = troupe.Saga(n, "transfer", s.steps())
	if err := errors.Join(errProjection, errFeed, err); err != nil {
		return err
	}
	return n.Serve(s.routes())
}

// countEntries is a projection handler that counts each account's entries in the table totals. It
// is deliberately not idempotent, so that a duplicated or lost event produces a wrong count.
func countEntries(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
	for _, e := range events {
		if _, ok := e.Value.(Added); !ok {
			continue
		}
		const count = `INSERT INTO totals VALUES ($1, 1) ON CONFLICT (account) DO UPDATE SET entries = totals.entries + 1`
		if _, err := tx.ExecContext(ctx, count, e.PersistenceID); err != nil {
			return err
		}
	}
	return nil
}

// Transfer is the state of a saga.
type Transfer struct {
	Account  string
	Declined bool   // makes the saga's last step fail
	Reserved string // version of the program that ran the step "reserve"
	Booked   string // version of the program that ran the step "book"
}

const approval saga.Signal[string] = "approval"

func (s *service) steps() []saga.Step[Transfer] {
	add := func(ctx context.Context, kind string, call saga.Call, t *Transfer) error {
		_, err := actor.Ask(ctx, s.accounts.Ref(t.Account), Add{Entry: kind + "/" + call.ID, Once: true})
		return err
	}
	reserve := func(ctx context.Context, call saga.Call, t *Transfer) error {
		t.Reserved = version
		return add(ctx, "reserved", call, t)
	}
	release := func(ctx context.Context, call saga.Call, t *Transfer) error { return add(ctx, "released", call, t) }
	book := func(ctx context.Context, call saga.Call, t *Transfer) error {
		if t.Declined {
			return saga.Permanent(errors.New("declined"))
		}
		t.Booked = version
		return add(ctx, "booked", call, t)
	}
	retry := saga.Retry{Attempts: 1000, Backoff: actor.Backoff{Min: 100 * time.Millisecond, Max: time.Second}}
	return []saga.Step[Transfer]{
		{Name: "reserve", Do: reserve, Compensate: release, Retry: retry},
		saga.Await(approval, 0, func(*Transfer, string) error { return nil }),
		saga.Sleep[Transfer]("hold", 300*time.Millisecond),
		{Name: "book", Do: book, Retry: retry},
	}
}
