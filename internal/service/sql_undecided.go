package service

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// undecided holds the two possible places for offsets or reminders, on a node whose database didn't
// reveal its dialect during the start.
type undecided[S any] struct {
	pool            *poolDialect
	inPool, inStore S
}

// use calls f with the right place, or returns the reason why the database still doesn't answer.
func (u undecided[S]) use(ctx context.Context, f func(S) error) error {
	switch err := u.pool.dialect.Check(ctx, u.pool.db); {
	case err == nil:
		return f(u.inPool)
	case errors.Is(err, sqltable.ErrDialect):
		return f(u.inStore)
	default:
		return err
	}
}

// undecidedOffsets implements [projection.Offsets].
type undecidedOffsets struct{ undecided[projection.Offsets] }

func (u *undecidedOffsets) Claim(ctx context.Context, name string, epoch actor.Epoch) (p projection.Progress, err error) {
	err = u.use(ctx, func(o projection.Offsets) (err error) {
		p, err = o.Claim(ctx, name, epoch)
		return err
	})
	return p, err
}

func (u *undecidedOffsets) Save(ctx context.Context, name string, epoch actor.Epoch, from, to projection.Progress) error {
	return u.use(ctx, func(o projection.Offsets) error { return o.Save(ctx, name, epoch, from, to) })
}

// undecidedReminders implements [reminder.Store].
type undecidedReminders struct{ undecided[reminder.Store] }

func (u *undecidedReminders) Set(ctx context.Context, kind string, r reminder.Record) error {
	return u.use(ctx, func(s reminder.Store) error { return s.Set(ctx, kind, r) })
}

func (u *undecidedReminders) Cancel(ctx context.Context, kind string, key reminder.Key) (found bool, err error) {
	err = u.use(ctx, func(s reminder.Store) (err error) {
		found, err = s.Cancel(ctx, kind, key)
		return err
	})
	return found, err
}

func (u *undecidedReminders) List(ctx context.Context, kind, entity string) (records []reminder.Record, err error) {
	err = u.use(ctx, func(s reminder.Store) (err error) {
		records, err = s.List(ctx, kind, entity)
		return err
	})
	return records, err
}

func (u *undecidedReminders) Next(ctx context.Context, kind string, in reminder.Slices, most int) (records []reminder.Record, err error) {
	err = u.use(ctx, func(s reminder.Store) (err error) {
		records, err = s.Next(ctx, kind, in, most)
		return err
	})
	return records, err
}

func (u *undecidedReminders) Update(ctx context.Context, kind string, changes []reminder.Change) error {
	return u.use(ctx, func(s reminder.Store) error { return s.Update(ctx, kind, changes) })
}
