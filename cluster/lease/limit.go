package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// limited is a store whose operations have a time limit.
type limited struct {
	sys   *actor.System
	store Store
	most  time.Duration
	board *component.FaultBoard
}

// faultDuration is how long the store is reported as down after a failed operation, unless a later
// operation updates the report.
const faultDuration = 30 * time.Second

// WithTimeout wraps store so that each operation fails if it takes longer than the duration most.
// If store ignores its context, the operation continues in the background and its result is
// dropped. A panic in store becomes an error. The wrapper uses the clock and the executor of sys,
// and reports failures to the doctor.
func WithTimeout(sys *actor.System, store Store, most time.Duration) Store {
	return limited{sys, store, most, component.FaultsOf(sys)}
}

func (l limited) Get(ctx context.Context, name string) (Record, error) {
	var found Record // not read after an error, because Get may still write it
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

// report sets or clears the condition LeaseStoreDown for the named lease, according to the result
// err of a store operation. The doctor reads this condition.
func (l limited) report(ctx context.Context, name string, err error) {
	switch {
	case err == nil || errors.Is(err, ErrChanged):
		l.board.Set(component.LeaseStoreDown, name, nil)
	case ctx.Err() == nil: // a caller that gave up is no evidence of a store failure
		l.board.SetUntil(component.LeaseStoreDown, name, err, l.sys.Clock().Now().Add(faultDuration))
	}
}

// do runs op on another goroutine, and waits until op returns, the time limit expires or ctx is
// done. It waits on ctx, not on the derived context that op receives, to keep simulations
// repeatable: the standard library's contexts run cancellation callbacks on a new goroutine.
func (l limited) do(ctx context.Context, op func(context.Context) error) error {
	during, cancel := context.WithCancelCause(ending.WithTimeLimit(ctx, l.sys.Clock().Now, l.most))
	defer cancel(nil)
	var done actor.Latch
	result := make(chan error, 1) // op's result or the timeout error, whichever is first
	end := func(err error) {
		select {
		case result <- err:
		default:
		}
		// Cancel op only now, or its context.Canceled could take the place of the timeout error.
		cancel(err)
		done.Open()
	}
	timer := l.sys.Clock().AfterFunc(l.most, func() { end(fmt.Errorf("no answer of the store within %v", l.most)) })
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
