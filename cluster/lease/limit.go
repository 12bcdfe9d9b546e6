package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/ops/timelimit"
)

// limited is a store whose operations have a time limit.
type limited struct {
	sys   *actor.System
	store Store
	most  time.Duration
	board *condition.Board
}

// faultLasts is how long a failed operation counts as a fault of the store if it isn't repeated.
const faultLasts = 30 * time.Second

// WithTimeout returns a store whose operations fail after some time, even if store ignores its
// context: then an operation continues in the background, and its result is dropped. A panic of the
// store becomes an error. WithTimeout uses the clock and the executor of sys, and reports
// failures to its doctor.
func WithTimeout(sys *actor.System, store Store, most time.Duration) Store {
	return limited{sys, store, most, condition.Of(sys)}
}

func (l limited) Get(ctx context.Context, name string) (Record, error) {
	var found Record // a late answer may write it, but then it is no longer read
	err := l.do(ctx, func(ctx context.Context) (err error) {
		found, err = l.store.Get(ctx, name)
		return err
	})
	l.report(ctx, name, err)
	if err != nil {
		return Record{}, err
	}
	return found, nil
}

func (l limited) Swap(ctx context.Context, name string, old, next Record) error {
	err := l.do(ctx, func(ctx context.Context) error { return l.store.Swap(ctx, name, old, next) })
	l.report(ctx, name, err)
	return err
}

// report records whether the store has served an operation on a lease.
func (l limited) report(ctx context.Context, name string, err error) {
	switch {
	case err == nil || errors.Is(err, ErrChanged):
		l.board.Set(condition.LeaseStoreDown, name, nil)
	case ctx.Err() == nil: // otherwise the caller has given up
		l.board.SetUntil(condition.LeaseStoreDown, name, err, l.sys.Clock().Now().Add(faultLasts))
	}
}

// do waits with ctx itself and not with the context of the operation, so that a simulation is
// repeatable: contexts of package context start a goroutine when they end.
func (l limited) do(ctx context.Context, op func(context.Context) error) error {
	during, cancel := context.WithCancelCause(timelimit.With(ctx, l.sys.Clock().Now, l.most))
	defer cancel(nil)
	var done actor.Latch
	result := make(chan error, 1) // the first of the answer and the timeout
	end := func(err error) {
		select {
		case result <- err:
		default:
		}
		done.Open()
	}
	timer := l.sys.Clock().AfterFunc(l.most, func() {
		late := fmt.Errorf("no answer of the store within %v", l.most)
		cancel(late)
		end(late)
	})
	defer timer.Stop()
	l.sys.Executor().Go(func() {
		err := errors.New("the store has called runtime.Goexit")
		defer func() { end(err) }()
		defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("the store has panicked: %v", p.Value) })
		err = op(during)
	})
	if err := l.sys.Wait(ctx, &done); err != nil {
		return err
	}
	return <-result
}
