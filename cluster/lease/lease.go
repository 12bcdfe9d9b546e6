package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/ended"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Settings configure a [Lease]. Name and Owner are required.
type Settings struct {
	// Name is the name of the lease, see [ValidName].
	Name string
	// Owner is the name of the owner, 1 to 300 bytes. It must be unique among all
	// processes that ever use the store.
	Owner string
	// TTL is how long a holder can go without a renewal before another owner may get the
	// lease. Default 30 s; see also [WithTTL]. It must be longer than the longest pause of a
	// process. With a higher value, the lease of a dead holder becomes free later.
	TTL time.Duration
	// RenewEvery is the time between renewals. Default: a tenth of TTL; at most a third. A
	// lower value causes more traffic to the store.
	RenewEvery time.Duration
	// Timeout limits each operation on the store. Default: a sixth of TTL, at most 5 s.
	Timeout time.Duration
}

// OrDefaults returns s with the default for each time that is 0.
func (s Settings) OrDefaults() Settings {
	s.TTL = cmp.Or(s.TTL, 30*time.Second)
	s.RenewEvery = cmp.Or(s.RenewEvery, s.TTL/10)
	s.Timeout = cmp.Or(s.Timeout, min(s.TTL/6, 5*time.Second))
	return s
}

func (s Settings) withDefaults() (Settings, error) {
	s = s.OrDefaults()
	err := ValidName(s.Name)
	switch {
	case err != nil:
	case s.Owner == "" || len(s.Owner) > maxOwner:
		err = fmt.Errorf("lease %s: owner %q: want 1 to %d bytes", s.Name, s.Owner, maxOwner)
	case s.TTL < 0 || s.RenewEvery < 0 || s.Timeout < 0:
		err = fmt.Errorf("lease %s: TTL %v, RenewEvery %v, Timeout %v: want positive times, or 0 for the default", s.Name, s.TTL, s.RenewEvery, s.Timeout)
	case s.RenewEvery > s.TTL/3:
		err = fmt.Errorf("lease %s: RenewEvery %v: want at most %v, a third of the TTL, so that the lease survives a failed renewal", s.Name, s.RenewEvery, s.TTL/3)
	}
	return s, err
}

// validFor is how long a holder relies on a renewal. That is less than other owners wait,
// because clocks may run at slightly different speeds.
func (s Settings) validFor() time.Duration { return s.TTL - s.TTL/10 }

// Lease is a right that one owner at a time holds. Create it with [New]. All methods are
// safe for concurrent use.
type Lease struct {
	sys   *actor.System
	store Store
	Settings

	mu    sync.Mutex
	busy  *actor.Latch // opens when the current operation ends; nil: there is none
	mine  Record       // the last record written by this owner; zero: none
	held  bool
	until time.Time // how long the holder relies on the lease
	lost  func(error)
	renew actor.Timer
	end   actor.Timer

	seen   Record      // the latest record of another owner
	seenAt time.Time   // when this record was first seen
	watch  actor.Timer // until the next look at it; nil: it isn't watched

	inspectAt    time.Time // when the store is next inspected
	storeWarning string    // of the last inspection
}

// New returns the lease for an owner. It does nothing until [Lease.Acquire] is called. The
// lease uses the clock and the executor of sys. Once sys stops, a held lease is no longer
// renewed.
func New(sys *actor.System, store Store, s Settings) (*Lease, error) {
	store, s, watch := unwrap(store, s)
	s, err := s.withDefaults()
	if err != nil {
		return nil, err
	}
	if store == nil {
		return nil, fmt.Errorf("lease %s: no store: pass one, such as NewFiles", s.Name)
	}
	l := &Lease{sys: sys, store: WithTimeout(sys, store, s.Timeout), Settings: s}
	if err := started.Put(sys, s.Name, l); err != nil {
		return nil, fmt.Errorf("lease %s: %w", s.Name, err)
	}
	sys.Stopped().Notify(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.stop()
		if l.watch != nil {
			l.watch.Stop()
		}
	})
	if watch {
		l.watchLater()
	}
	return l, nil
}

// Acquire gets the lease if it is free, and keeps it until [Lease.Release]. If this owner
// already holds it, Acquire returns the same token. [ErrHeld] means that another owner has
// it, and is a [*HeldError] if that owner is known. In case the other owner has died, keep
// trying: the lease becomes free one TTL after the first attempt, or sooner if it is
// [Watched]. Any other error is [ErrUnknown].
//
// If lost isn't nil, it is called once when the lease is lost without a release. It must
// not block.
func (l *Lease) Acquire(ctx context.Context, lost func(error)) (Token, error) {
	if err := l.begin(ctx); err != nil {
		return 0, fmt.Errorf("acquire lease %s: %w: %w", l.Name, ErrUnknown, err)
	}
	defer l.done()
	if token, ok := l.Check(); ok {
		l.mu.Lock()
		l.lost = lost
		l.mu.Unlock()
		return token, nil
	}
	l.expire() // an earlier hold may have expired unnoticed
	start := l.sys.Clock().Now()
	found, err := l.get(ctx)
	if err != nil {
		return 0, fmt.Errorf("acquire lease %s: %w: %w", l.Name, ErrUnknown, err)
	}
	if by := l.otherHolder(found); by != "" {
		return 0, fmt.Errorf("acquire lease %s: %w", l.Name, &HeldError{by})
	}
	next := Record{Version: found.Version + 1, Owner: l.Owner, Token: found.Token + 1, TTL: l.TTL}
	switch err := l.swap(ctx, found, next); {
	case errors.Is(err, ErrChanged):
		found, err := l.get(ctx) // another owner was faster
		if err != nil {
			return 0, fmt.Errorf("acquire lease %s: %w: %w", l.Name, ErrHeld, err)
		}
		return 0, fmt.Errorf("acquire lease %s: %w", l.Name, &HeldError{l.otherHolder(found)})
	case err != nil:
		l.mu.Lock()
		l.mine = next // perhaps: a release would then give it back
		l.mu.Unlock()
		return 0, fmt.Errorf("acquire lease %s: %w: %w", l.Name, ErrUnknown, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mine, l.held, l.lost = next, true, lost
	l.extend(start)
	return next.Token, nil
}

// otherHolder returns the other owner that has, or may have, the lease. It returns "" if
// there is none.
func (l *Lease) otherHolder(found Record) string {
	if found.Owner == "" || found.Owner == l.Owner || ended.Of(l.sys).HasOwner(found.Owner) {
		return ""
	}
	now := l.sys.Clock().Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen != found {
		l.seen, l.seenAt = found, now
	}
	if now.Sub(l.seenAt) >= found.TTL {
		return "" // no renewal for a whole TTL
	}
	return found.Owner
}

// Check returns the token if this owner holds the lease right now. It doesn't contact the
// store and doesn't block.
func (l *Lease) Check() (Token, bool) {
	now := l.sys.Clock().Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.held || !now.Before(l.until) {
		return 0, false
	}
	return l.mine.Token, true
}

// Release gives the lease back, so that the next owner needn't wait. This owner no longer
// holds it from the moment of the call. After an error, other owners may have to wait for
// the TTL, unless another Release succeeds. Without a lease, Release does nothing.
func (l *Lease) Release(ctx context.Context) error {
	l.mu.Lock()
	l.stop()
	l.mu.Unlock()
	if err := l.begin(ctx); err != nil {
		return fmt.Errorf("release lease %s: %w", l.Name, err)
	}
	defer l.done()
	l.mu.Lock()
	l.stop() // it may have been acquired in the meantime
	mine := l.mine
	l.mu.Unlock()
	if mine.Owner == "" {
		return nil
	}
	err := l.swap(ctx, mine, Record{Version: mine.Version + 1, Token: mine.Token, TTL: l.TTL})
	if err != nil && !errors.Is(err, ErrChanged) {
		return fmt.Errorf("release lease %s: %w", l.Name, err)
	}
	l.mu.Lock()
	l.mine = Record{}
	l.mu.Unlock()
	return nil
}

// stop ends this owner's hold on the lease. The caller holds mu.
func (l *Lease) stop() {
	l.held, l.lost = false, nil
	for _, t := range []actor.Timer{l.renew, l.end} {
		if t != nil {
			t.Stop()
		}
	}
}

// begin waits until no other operation on this lease is in progress. With a context that has
// ended it fails, so what is cancelled before a Release can't take effect after it.
func (l *Lease) begin(ctx context.Context) error {
	for {
		l.mu.Lock()
		if err := ctx.Err(); err != nil {
			l.mu.Unlock()
			return err
		}
		busy := l.busy
		if busy == nil {
			l.busy = new(actor.Latch)
			l.mu.Unlock()
			return nil
		}
		l.mu.Unlock()
		if err := l.sys.Wait(ctx, busy); err != nil {
			return err
		}
	}
}

func (l *Lease) done() {
	l.mu.Lock()
	busy := l.busy
	l.busy = nil
	l.mu.Unlock()
	busy.Open()
}
