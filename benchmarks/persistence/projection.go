package main

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/database"
	"github.com/troupe-go/troupe/benchmarks/internal/openloop"
	"github.com/troupe-go/troupe/persistence/projection"
)

const totals = "CREATE TABLE totals (article INTEGER PRIMARY KEY, pieces INTEGER NOT NULL)"

// articles is how many rows the projection's table has.
const articles = 10

// total adds the events of a batch to the table, with one statement for each article.
func total(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
	var pieces [articles]int
	for _, e := range events {
		pieces[e.Seq%articles]++
	}
	for article, n := range pieces {
		if n == 0 {
			continue
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO totals (article, pieces) VALUES ($1, $2)
			ON CONFLICT (article) DO UPDATE SET pieces = totals.pieces + excluded.pieces`, article, n)
		if err != nil {
			return err
		}
	}
	return nil
}

// telling is a target that tells which events are in the database.
type telling struct {
	projection.Target
	done func(events []projection.Event)
}

// Apply implements [projection.Target].
func (t telling) Apply(ctx context.Context, name string, epoch actor.Epoch, events []projection.Event, from, to projection.Progress) error {
	err := t.Target.Apply(ctx, name, epoch, events, from, to)
	if err == nil {
		t.done(events)
	}
	return err
}

// projected runs f beside a projection to a table, and then stops the actors. done gets the
// events once they are committed.
func projected(db database.Database, s database.Store, all *accounts, done func(events []projection.Event), f func() error) (err error) {
	view, err := db.Tables()
	if err != nil {
		return errors.Join(err, all.stop())
	}
	defer func() { err = errors.Join(err, all.stop(), view.Close()) }()
	if _, err := view.Exec(totals); err != nil {
		return err
	}
	_, err = actor.SpawnTyped(all.sys, "projection", func() actor.Receiver[projection.Command] {
		return projection.New(projection.Config{Name: "totals", Journal: s, Target: telling{projection.InTransaction(view, total), done}})
	})
	if err != nil {
		return err
	}
	return f()
}

// lag measures how long it takes from when a command is due until a projection shows its
// event.
func (s sizes) lag(ctx context.Context, set setting) (got figures, err error) {
	const perSecond, ids = 5000, 500
	loop := openloop.New(s.of(10*perSecond), perSecond)
	store, err := set.db.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	all, err := start(store, ids)
	if err != nil {
		return nil, err
	}
	if err := all.recovered(ctx, 0); err != nil {
		return nil, errors.Join(err, all.stop())
	}
	left, over := loop.Len(), make(chan struct{})
	err = projected(set.db, store, all, func(events []projection.Event) {
		for _, e := range events {
			loop.Done(e.Value.(deposited).Number)
		}
		if left -= len(events); left == 0 {
			close(over)
		}
	}, func() error {
		err := loop.Drive(func(i int) error {
			all.refs[i%ids].Tell(deposit{Number: i})
			return nil
		})
		return errors.Join(err, wait(over))
	})
	if err != nil {
		return nil, err
	}
	return openloop.Percentiles(loop.Steady(), time.Millisecond), nil
}

// project measures how fast a projection handles events that are stored already.
func (s sizes) project(ctx context.Context, set setting) (got figures, err error) {
	const ids = 100
	n := ids * s.of(2000)
	store, err := seeded(ctx, set.db, ids, n/ids)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	all, err := start(store, 0)
	if err != nil {
		return nil, err
	}
	left, over := n, make(chan struct{})
	begun := time.Now()
	err = projected(set.db, store, all, func(events []projection.Event) {
		if left -= len(events); left == 0 {
			close(over)
		}
	}, func() error { return wait(over) })
	return figures{"": float64(n) / time.Since(begun).Seconds() / 1000}, err
}

// wait waits until a projection has handled everything.
func wait(over <-chan struct{}) error {
	select {
	case <-over:
		return nil
	case <-time.After(time.Minute):
		return errors.New("the projection isn't done after a minute")
	}
}
