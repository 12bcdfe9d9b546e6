package projection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
)

// Event is a decoded event from the journal. If an adapter splits a stored event into several
// events, they are delivered consecutively with the same Envelope.
type Event struct {
	persistence.Envelope
	// Value is the decoded payload, after [Config.Adapters] have converted it to a current type.
	Value any
}

// EntityID returns the id of the entity or saga that stored the event, such as "ada" for the
// persistence id "customer/ada". It removes the kind (see [persistence.KindOf]) and one separator,
// so an id that contains slashes is returned whole. A persistence id without a kind, such as the
// name of a singleton, is returned unchanged.
func (e Event) EntityID() string {
	if kind := persistence.KindOf(e.PersistenceID); kind != "" {
		return e.PersistenceID[len(kind)+1:]
	}
	return e.PersistenceID
}

// Progress is the stored state of a projection: its offset in the journal, and whether it is
// paused.
type Progress struct {
	// Offset is the offset up to which all selected events are handled.
	Offset persistence.Offset
	// Paused reports whether the projection is paused. A paused projection handles no events, even
	// after a move or a restart.
	Paused bool
}

// Offsets stores the progress of projections. Implementations must be safe for concurrent
// use.
type Offsets interface {
	// Claim returns the progress of the named projection, or the zero Progress for a new one, and
	// fences all instances with an older epoch. If a newer epoch has already claimed the
	// projection, the error wraps persistence.ErrFenced.
	Claim(ctx context.Context, name string, epoch actor.Epoch) (Progress, error)
	// Save replaces the stored progress, which must equal from, with to. The error wraps
	// persistence.ErrFenced if a newer epoch has claimed the projection, and
	// persistence.ErrConflict if the stored progress differs from the expected value.
	Save(ctx context.Context, name string, epoch actor.Epoch, from, to Progress) error
}

// OffsetsProvider is an optional interface for stores that can hold the progress of projections. A
// node uses it for the projections that don't run in a SQL transaction, even if the flag -sql names
// a database, unless the store's own driver returns a pool for PostgreSQL or SQLite.
type OffsetsProvider interface {
	// Offsets returns an [Offsets] backed by the store's database, or nil if the store provides
	// none. The result is usable until the store is closed.
	Offsets() Offsets
}

// Target is the destination of a projection's events, such as a table or another service, together
// with the store for the projection's progress.
type Target interface {
	Offsets
	// Apply handles events and then stores the progress. It returns the same errors as
	// Save, besides its own.
	Apply(ctx context.Context, name string, epoch actor.Epoch, events []Event, from, to Progress) error
}

// AtLeastOnce returns a target that needs no transactions. It passes up to [Config.BatchMax] events
// to handle, and then saves the offset in offsets. After a failure between these steps, handle
// receives the same events again, so it must be idempotent.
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
	return asStoreError(t.Save(ctx, name, epoch, from, to))
}

// Outage marks a handler's error as an outage of the target, for which the events aren't to blame.
// The projection reports the error and retries the batch with backoff, but the failure never counts
// towards [Config.SkipAfter] or [Config.StopAfter]. A feed also retries such an error. Outage(nil)
// is nil.
func Outage(err error) error { return asStoreError(err) }

// Permanent marks a handler's error as caused by the event, even if it looks like an outage, such
// as a refused connection to one customer's webhook. The failure counts towards [Config.SkipAfter]
// and [Config.StopAfter], and a feed rejects the record. If an error is also marked with [Outage],
// that mark takes precedence. Permanent(nil) is nil.
func Permanent(err error) error { return errclass.Mark(err, errclass.ErrPermanent) }

// storeError wraps a failure to store the progress, or an error marked with [Outage]. The events
// aren't to blame, so it doesn't count towards SkipAfter or StopAfter.
type storeError struct{ error }

func (e storeError) Unwrap() error { return e.error }

// Is makes a storeError match errclass.ErrTemporary.
//
//lint:ignore SA1032 the error matches whatever the mark matches
func (storeError) Is(target error) bool { return errors.Is(errclass.ErrTemporary, target) }

func asStoreError(err error) error {
	if err == nil {
		return nil
	}
	return storeError{err}
}

// AtMostOnce returns a target for effects that must not be repeated, such as sending letters. It
// saves the progress first, and then passes the event to handle. If handle fails, exceeds
// [Config.HandleTimeout] or is interrupted by a crash of the node, the event isn't retried. Failed
// events are published as [Skipped], but events lost in a crash are not. A graceful stop waits for
// handle; see [Config.StopTimeout].
//
// By default, handle receives one stored event at a time. A higher [Config.BatchMax] needs fewer
// transactions, but a failure then loses the whole batch. An event that can't be decoded is never
// passed to handle, and blocks the projection.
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
		return asStoreError(err)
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
	source, err := callOf(ctx).checkRecord(ctx, m, name, all[name], func() (map[string]record, error) { return all, nil })
	if err != nil {
		return Progress{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.all[name].progress
	return p, m.put(name, epoch, p, source)
}

// check returns an error that wraps persistence.ErrFenced if an epoch newer than epoch has claimed
// the named projection.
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

// put stores p for the named projection, unless epoch is fenced. An empty source keeps the stored
// source. The caller holds mu.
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
