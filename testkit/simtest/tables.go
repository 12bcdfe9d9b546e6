package simtest

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// Offsets returns a store for projection offsets in the simulated database, for use with
// [projection.AtLeastOnce]. It is subject to the same faults as the journal.
func (s *Store) Offsets() projection.Offsets { return offsets{s: s} }

// Projection returns a projection target that simulates [projection.InTransaction]: apply runs
// atomically with the saving of the offset. apply should update variables of the test that
// represent database tables. It must not block, and must change nothing if it returns an error.
func (s *Store) Projection(apply func(events []projection.Event) error) projection.Target {
	return &table{offsets{s}, apply}
}

// Leases returns a store of leases in the world's database. It is subject to the same faults as the
// journal.
func (s *Store) Leases() lease.Store { return leases{s} }

type leases struct{ s *Store }

// Get implements [lease.Store].
func (l leases) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := l.s.read(ctx, "read a lease"); err != nil {
		return lease.Record{}, err
	}
	return l.s.d.leases.Get(ctx, name)
}

// Swap implements [lease.Store].
func (l leases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	swap := func() error { return l.s.d.leases.Swap(context.Background(), name, old, next) }
	if strings.HasPrefix(name, "troupe-roll-") || strings.HasPrefix(name, "troupe-members-") { // keep these out of failure reports
		return l.s.do(ctx, "write the roll", name, nil, swap)
	}
	return l.s.Transact(ctx, "leases", swap)
}

type offsets struct{ s *Store }

type table struct {
	offsets
	apply func([]projection.Event) error
}

// Claim implements [projection.Offsets]. Unlike other writes, it runs on the caller's coroutine
// rather than in a database event, because it may block to read the journal.
func (o offsets) Claim(ctx context.Context, name string, epoch actor.Epoch) (projection.Progress, error) {
	if err := o.s.read(ctx, "claim projection "+name); err != nil {
		return projection.Progress{}, err
	}
	p, err := o.s.d.offsets.Claim(ctx, name, epoch)
	if err == nil {
		o.s.d.diskRecorder.projects(o.s.p, name)
	}
	return p, err
}

func (o offsets) Save(ctx context.Context, name string, epoch actor.Epoch, from, to projection.Progress) error {
	return o.save(ctx, name, epoch, from, to, nil)
}

// save stores a projection's offset, atomically with the changes that f makes. f is nil for an
// at-least-once projection, which has already processed the events.
func (o offsets) save(ctx context.Context, name string, epoch actor.Epoch, from, to projection.Progress, f func() error) error {
	d, values := o.s.d, context.WithoutCancel(ctx)
	return o.s.do(ctx, "progress of "+name, name, d.diskRecorder.saving(o.s.p, name, from, to, f == nil), func() error {
		// Saving the unchanged offset checks the epoch and the expected offset first, because the
		// changes of f can't be rolled back.
		if err := d.offsets.Save(context.Background(), name, epoch, from, from); err != nil {
			return err
		}
		if f != nil {
			if err := f(); err != nil {
				return err
			}
		}
		return d.offsets.Save(values, name, epoch, from, to)
	})
}

func (t *table) Apply(ctx context.Context, name string, epoch actor.Epoch, events []projection.Event, from, to projection.Progress) error {
	return t.save(ctx, name, epoch, from, to, func() error { return t.apply(events) })
}

// Reminders returns the reminders in the world's database. They are subject to the same faults as the
// journal.
func (s *Store) Reminders() reminder.Store { return reminders{s} }

type reminders struct{ s *Store }

// reminderKey identifies a stored reminder by its kind, entity and name.
type reminderKey struct {
	kind string
	key  reminder.Key
}

// sagaPrefix is the prefix of the reminder kinds that sagas use. Reports omit the names of these
// reminders, which are internal.
const sagaPrefix = "saga-"

// isIndex reports whether the records of kind in the reminder store are entries of a saga index,
// rather than reminders to deliver.
func isIndex(kind string) bool { return strings.Contains(kind, ".") }

// writing adds the setting or cancelling of a reminder to the failure report's timeline, and
// returns the new entry. It returns nil for the records of a saga index, and if the run doesn't
// record details.
func (r reminders) writing(kind, entity string, text func() string) *entry {
	if isIndex(kind) {
		return nil
	}
	return r.s.d.diskRecorder.writing(r.s.p, kind+"/"+entity, text)
}

func (r reminders) Set(ctx context.Context, kind string, record reminder.Record) error {
	d := r.s.d
	if !isIndex(kind) {
		d.reminderKinds[kind] = true
	}
	e := r.writing(kind, record.Entity, func() string {
		due, name := seconds(record.Due.Round(0).Sub(start)-d.w.leapt), reminder.NameOf(record)
		if strings.HasPrefix(kind, sagaPrefix) {
			return fmt.Sprintf("sets a reminder that wakes %s/%s at %s", kind, record.Entity, due)
		}
		if name != record.Name {
			d.diskRecorder.reminders[reminderKey{kind, reminder.Key{Entity: record.Entity, Name: record.Name}}] = name
		}
		return fmt.Sprintf("sets the reminder %s of %s for %s", name, record.Entity, due)
	})
	return r.s.do(ctx, "remind "+record.Entity, "", e, func() error { return d.reminders.Set(context.Background(), kind, record) })
}

func (r reminders) Cancel(ctx context.Context, kind string, key reminder.Key) (bool, error) {
	d, found := r.s.d, false
	e := r.writing(kind, key.Entity, func() string {
		if strings.HasPrefix(kind, sagaPrefix) {
			return fmt.Sprintf("cancels a reminder of %s/%s", kind, key.Entity)
		}
		if name, renamed := d.diskRecorder.reminders[reminderKey{kind, key}]; renamed { // a successor may have the same name
			return fmt.Sprintf("removes the outdated reminder %s of %s", name, key.Entity)
		}
		return fmt.Sprintf("cancels the reminder %s of %s", key.Name, key.Entity)
	})
	err := r.s.do(ctx, "cancel "+key.Entity, "", e, func() (err error) {
		found, err = d.reminders.Cancel(context.Background(), kind, key)
		return err
	})
	return found && err == nil, err
}

func (r reminders) List(ctx context.Context, kind, entity string) ([]reminder.Record, error) {
	if err := r.s.read(ctx, "reminders of "+entity); err != nil {
		return nil, err
	}
	return r.s.d.reminders.List(context.Background(), kind, entity)
}

func (r reminders) Next(ctx context.Context, kind string, in reminder.Slices, most int) ([]reminder.Record, error) {
	if err := r.s.read(ctx, "next reminders"); err != nil {
		return nil, err
	}
	return r.s.d.reminders.Next(context.Background(), kind, in, most)
}

func (r reminders) Update(ctx context.Context, kind string, changes []reminder.Change) error {
	changes = append([]reminder.Change(nil), changes...) // the write may arrive after the call has returned
	return r.s.do(ctx, "update reminders", "", nil, func() error { return r.s.d.reminders.Update(context.Background(), kind, changes) })
}
