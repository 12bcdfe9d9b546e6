package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/ended"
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

// OrDefaults returns a copy of s in which each zero duration is replaced by its default.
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

// validFor returns how long a holder relies on the lease after a renewal. That is 10 % less than
// the TTL for which other owners wait, because clocks may run at slightly different speeds.
func (s Settings) validFor() time.Duration { return s.TTL - s.TTL/10 }

// Lease is one owner's handle on a distributed lock that expires unless it is renewed. Create it
// with [New]. All methods are safe for concurrent use.
type Lease struct {
	sys   *actor.System
	store Store
	Settings

	mu sync.Mutex
	// busy opens when the running acquisition, renewal or release finishes. It is nil if none is
	// running.
	busy  *actor.Latch
	mine  Record // last record that this owner wrote or may have written
	held  bool
	until time.Time // when this owner loses the lease unless it renews it
	lost  func(error)
	renew actor.Timer
	end   actor.Timer

	seen Record // last record read in which another owner held the lease
	// seenAt is when this owner first read the latest version of another holder's lease record. The
	// lease counts as expired if the record stays unchanged for its TTL from then.
	seenAt time.Time
	// watch is the timer for the next periodic read of the lease's record. It is nil unless the
	// store is [Watched].
	watch actor.Timer

	inspectAt    time.Time // when the store is next checked for needed maintenance
	storeWarning string    // warning from the last inspection of the store, or ""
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
	if err := component.Put(sys, s.Name, l); err != nil {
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

// Acquire takes the lease if it is free, and keeps renewing it until [Lease.Release]. If this owner
// already holds the lease, Acquire returns the current token.
//
// If another owner holds the lease, the error wraps [ErrHeld], and also a [*HeldError] if that
// owner is known. Keep trying, because the holder may have died: its lease then becomes free one
// TTL after your first attempt, or sooner if the store is [Watched]. Any other error wraps
// [ErrUnknown].
//
// If lost isn't nil, it is called once when the lease is lost without a release. It must not block.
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
	l.expire() // report the loss first, if the lease has expired before its timer fired
	// Measure the validity from before the write. Other owners may see the new record, and start to
	// wait out its TTL, long before the store's answer arrives here.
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
		l.mine = next // the write may have succeeded, so Release must try to undo it
		l.mu.Unlock()
		return 0, fmt.Errorf("acquire lease %s: %w: %w", l.Name, ErrUnknown, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mine, l.held, l.lost = next, true, lost
	l.extend(start)
	return next.Token, nil
}

// otherHolder returns the name of the other owner that may still hold the lease according to the
// record found, or "" if this owner may take the lease. It remembers when it first saw the record,
// and treats a record that stays unchanged for its TTL as expired.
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

// Release frees the lease, so that the next owner needn't wait for it to expire. This owner stops
// holding the lease as soon as Release is called. After an error, other owners may have to wait for
// the TTL, unless another Release succeeds. If this owner hasn't acquired the lease, Release does
// nothing.
func (l *Lease) Release(ctx context.Context) error {
	l.mu.Lock()
	l.stop()
	l.mu.Unlock()
	if err := l.begin(ctx); err != nil {
		return fmt.Errorf("release lease %s: %w", l.Name, err)
	}
	defer l.done()
	l.mu.Lock()
	l.stop() // a concurrent Acquire may have succeeded while begin waited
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

// stop marks the lease as not held and stops the renewal and expiry timers, without contacting the
// store. The caller holds mu.
func (l *Lease) stop() {
	l.held, l.lost = false, nil
	for _, t := range []actor.Timer{l.renew, l.end} {
		if t != nil {
			t.Stop()
		}
	}
}

// begin waits until no other acquisition, renewal or release is in progress, and blocks further
// ones until the caller calls done. It fails if ctx is done, even if it needn't wait, so an Acquire
// that was cancelled before a Release can't start after that Release.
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
