package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/callback"
)

// extend sets the lease's local expiry time to start plus validFor, and restarts the renewal and
// expiry timers. The caller holds mu.
func (l *Lease) extend(start time.Time) {
	clock := l.sys.Clock()
	l.until = start.Add(l.validFor())
	for _, t := range []actor.Timer{l.renew, l.end} {
		if t != nil {
			t.Stop()
		}
	}
	l.renew = clock.AfterFunc(l.RenewEvery, l.renewSoon)
	l.end = clock.AfterFunc(l.until.Sub(clock.Now()), l.expire)
}

// renewSoon renews the lease on a goroutine of the system's executor, because it is called by a
// timer and must not block.
func (l *Lease) renewSoon() {
	if !l.sys.Stopped().IsOpen() {
		l.sys.Executor().Go(l.renewNow)
	}
}

func (l *Lease) renewNow() {
	defer l.inspect()
	ctx := context.Background()
	if l.begin(ctx) != nil {
		return
	}
	defer l.done()
	start := l.sys.Clock().Now()
	token, ok := l.Check()
	if !ok {
		return
	}
	l.mu.Lock()
	mine := l.mine
	l.mu.Unlock()
	next := mine
	next.Version++
	err := l.swap(ctx, mine, next)
	if errors.Is(err, ErrChanged) {
		// The conflict may be with this owner's own earlier renewal, which succeeded although its
		// answer was lost. Read the record to find out.
		if found, getErr := l.get(ctx); getErr == nil && (found.Owner != l.Owner || found.Token != token) {
			l.lose(fmt.Errorf("lease %s: %w: %s has it now", l.Name, ErrLost, nameOf(found.Owner)))
			return
		} else if getErr == nil {
			mine = found
			next = found
			next.Version++
			err = l.swap(ctx, mine, next)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.mine = next
	}
	switch {
	case !l.held: // the lease expired or was released during the renewal
	case err != nil: // retry soon; the expiry timer keeps running
		l.renew = l.sys.Clock().AfterFunc(l.RenewEvery/2, l.renewSoon)
	default:
		l.extend(start)
	}
}

func nameOf(owner string) string {
	if owner == "" {
		return "nobody"
	}
	return owner
}

// expire marks the lease as lost if it hasn't been renewed in time, and calls the callback that was
// given to Acquire. It doesn't contact the store.
func (l *Lease) expire() {
	if _, ok := l.Check(); !ok {
		l.lose(fmt.Errorf("lease %s: %w: it could not be renewed for %v", l.Name, ErrLost, l.validFor()))
	}
}

// lose marks the lease as not held. If it was held until then, lose passes why to the callback that
// was given to Acquire.
func (l *Lease) lose(why error) {
	l.mu.Lock()
	lost, held := l.lost, l.held
	l.stop()
	l.mu.Unlock()
	if !held || lost == nil {
		return
	}
	if panicked, returned := callback.Isolate(func() { lost(why) }); !returned {
		l.sys.Log().Error().Str("lease", l.Name).Str("panic", fmt.Sprint(panicked)).Msg("the callback for a lost lease has panicked or called runtime.Goexit")
	}
}

func (l *Lease) get(ctx context.Context) (Record, error) { return l.store.Get(ctx, l.Name) }

func (l *Lease) swap(ctx context.Context, old, next Record) error {
	return l.store.Swap(ctx, l.Name, old, next)
}
