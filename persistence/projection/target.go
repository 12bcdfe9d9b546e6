package projection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/persistence"
)

// Event is a stored event, decoded. If an adapter makes several events of a stored one, they
// come one after another, with the same Envelope.
type Event struct {
	persistence.Envelope
	// Value is what the payload means today.
	Value any
}

// Progress is how far a projection has got.
type Progress struct {
	// Offset is the offset up to which all selected events are handled.
	Offset persistence.Offset
	// Paused projections handle no events, even after they were moved or restarted.
	Paused bool
}

// Offsets stores the progress of projections. Implementations must be safe for concurrent
// use.
type Offsets interface {
	// Claim returns the progress of the named projection, the zero Progress for a new one,
	// and shuts out all instances with an older epoch. If the caller is one of those, the
	// error wraps persistence.ErrFenced.
	Claim(ctx context.Context, name string, epoch actor.Epoch) (Progress, error)
	// Save replaces the stored progress. Errors wrap persistence.ErrFenced if a newer epoch
	// has claimed the projection, and persistence.ErrConflict if the stored progress isn't
	// from.
	Save(ctx context.Context, name string, epoch actor.Epoch, from, to Progress) error
}

// OffsetsProvider is an optional interface of a store whose driver has no SQL. A node keeps the progress of projections
// without a transaction there, also if it has a SQL database beside the store.
type OffsetsProvider interface {
	// Offsets returns the progress in the store's database, which can be used until the store is closed. nil means none.
	Offsets() Offsets
}

// Target is what a projection keeps up to date.
type Target interface {
	Offsets
	// Apply handles events and then stores the progress. It returns the same errors as
	// Save, besides its own.
	Apply(ctx context.Context, name string, epoch actor.Epoch, events []Event, from, to Progress) error
}

// AtLeastOnce returns a target without transactions: handle gets the events, up to
// [Config.BatchMax] at once, and then the offset is saved. After a failure in between,
// handle gets the same events again, so handling an event twice must do no harm.
func AtLeastOnce(offsets Offsets, handle func(ctx context.Context, events []Event) error) Target {
	return atLeastOnce{offsets, handle}
}

type atLeastOnce struct {
	Offsets
	handle func(ctx context.Context, events []Event) error
}

func (t atLeastOnce) Apply(ctx context.Context, name string, epoch actor.Epoch, events []Event, from, to Progress) error {
	if err := t.handle(ctx, events); err != nil {
		return err
	}
	return ofStore(t.Save(ctx, name, epoch, from, to))
}

// Outage marks a handler's error as an outage of its target, which says nothing about the events. The
// projection reports the error and retries the batch with backoff, but doesn't count a try, so an outage
// never leads to [Config.SkipAfter] or [Config.StopAfter]. A feed retries such an error too. Outage(nil) is nil.
func Outage(err error) error { return ofStore(err) }

// Permanent marks a handler's error as the fault of its event, even if the error looks like an outage, as that of a dead
// address does. The failure counts towards [Config.SkipAfter] and [Config.StopAfter], and a feed rejects the record. An error
// that also has the mark [Outage] is an outage. Permanent(nil) is nil.
func Permanent(err error) error { return errclass.Mark(err, errclass.ErrPermanent) }

// storeError is a failure to store the progress, or an [Outage]. It says nothing about the events, so it
// doesn't count as a try.
type storeError struct{ error }

func (e storeError) Unwrap() error { return e.error }

// Is gives the error its class.
//
//lint:ignore SA1032 the error matches whatever the mark matches
func (storeError) Is(target error) bool { return errors.Is(errclass.ErrTemporary, target) }

func ofStore(err error) error {
	if err == nil {
		return nil
	}
	return storeError{err}
}

// AtMostOnce returns a target for effects that must not be repeated, such as letters: the progress
// is saved first, and then handle gets the event. If handle fails, takes longer than
// [Config.HandleTimeout] or ends with its node, the event doesn't come again. The failures are
// published as [Skipped]; what a crash has cut short isn't. An orderly stop waits for
// handle, see [Config.StopTimeout].
//
// handle gets one stored event at a time. A higher [Config.BatchMax] takes fewer transactions,
// but a failure costs the whole batch. An event that can't be decoded never gets to handle, and
// holds the projection up.
func AtMostOnce(offsets Offsets, handle func(ctx context.Context, events []Event) error) Target {
	return atMostOnce{offsets, handle}
}

type atMostOnce struct {
	Offsets
	handle func(ctx context.Context, events []Event) error
}

func (t atMostOnce) Claim(ctx context.Context, name string, epoch actor.Epoch) (Progress, error) {
	callOf(ctx).atMostOnce = true
	return t.Offsets.Claim(ctx, name, epoch)
}

func (t atMostOnce) Apply(ctx context.Context, name string, epoch actor.Epoch, events []Event, from, to Progress) error {
	if err := t.Save(ctx, name, epoch, from, to); err != nil {
		return ofStore(err)
	}
	callOf(ctx).consumed.Store(true)
	return t.handle(ctx, events)
}

// Memory stores the progress of projections in memory: for tests, and for projections that
// build something in memory and begin at the first event each time. The zero Memory is
// ready for use.
type Memory struct {
	mu  sync.Mutex
	all map[string]remembered
}

type remembered struct {
	record
	fence actor.Epoch
}

// Claim implements [Offsets].
func (m *Memory) Claim(ctx context.Context, name string, epoch actor.Epoch) (Progress, error) {
	if err := m.check(name, epoch); err != nil {
		return Progress{}, err
	}
	all := m.records()
	source, err := callOf(ctx).admit(ctx, m, name, all[name], func() (map[string]record, error) { return all, nil })
	if err != nil {
		return Progress{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.all[name].progress
	return p, m.put(name, epoch, p, source)
}

// check refuses an instance that was replaced.
func (m *Memory) check(name string, epoch actor.Epoch) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if epoch.Older(m.all[name].fence) {
		return fenced(name, epoch)
	}
	return nil
}

func (m *Memory) records() map[string]record {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[string]record, len(m.all))
	for name, r := range m.all { //det:ok a copy
		all[name] = r.record
	}
	return all
}

// Save implements [Offsets].
func (m *Memory) Save(ctx context.Context, name string, epoch actor.Epoch, from, to Progress) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.all[name]; r.progress != from && !epoch.Older(r.fence) {
		return changed(name, from)
	}
	return m.put(name, epoch, to, callOf(ctx).recorded())
}

// put stores the progress, and its source unless that is empty.
func (m *Memory) put(name string, epoch actor.Epoch, p Progress, source string) error {
	r := m.all[name]
	if epoch.Older(r.fence) {
		return fenced(name, epoch)
	}
	if m.all == nil {
		m.all = map[string]remembered{}
	}
	m.all[name] = remembered{record{p, cmp.Or(source, r.source)}, epoch}
	return nil
}

func fenced(name string, epoch actor.Epoch) error {
	return fmt.Errorf("projection %s: %w than %v", name, persistence.ErrFenced, epoch)
}

func changed(name string, from Progress) error {
	return fmt.Errorf("projection %s: %w: its progress isn't %v any more", name, persistence.ErrConflict, from.Offset)
}
