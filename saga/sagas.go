package saga

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Sagas is the handle with which an application begins sagas of one type, with the state S, and
// waits for their results. Create one with [Start]. Its methods are safe for concurrent use, and
// retry their requests as described for [Type]. Cancelling a caller's context doesn't cancel the
// saga.
type Sagas[S any] struct{ *Type }

// Begin starts a saga, and returns once its initial state is stored. id must be 1 to 170 bytes
// long. If a saga with that id already exists, Begin returns nil and doesn't change it. If that
// saga was deleted, Begin returns [ErrNotFound].
func (s *Sagas[S]) Begin(ctx context.Context, id string, state S) error {
	return s.begin(ctx, id, &state)
}

func (t *Type) begin(ctx context.Context, id string, state any) error {
	first, err := encode(state, maxState)
	if err == nil {
		_, err = t.ask(ctx, id, request{Op: opBegin, JSON: first})
	}
	return t.wrap("begin", id, err)
}

// Wait blocks until the saga id has a result or ctx is done, and returns the saga's last state. The
// error is nil if the saga has completed, and wraps [ErrCompensated] or [ErrParked] if it has
// failed. If the saga has completed without its last step's changes to the state, the error wraps
// [ErrResultLost].
//
// Wait keeps waiting while the saga moves to another node, or is parked until a compatible release
// is deployed. It fails if the saga can't be reached for 30 s. A sleeping saga stays in memory
// while someone waits for it.
func (s *Sagas[S]) Wait(ctx context.Context, id string) (S, error) {
	var state S
	err := s.wait(ctx, id, &state)
	return state, err
}

func (t *Type) wait(ctx context.Context, id string, into any) error {
	return t.wrap("wait for", id, t.await(ctx, id, request{Op: opWait}, into))
}

// Run is equivalent to [Sagas.Begin] followed by [Sagas.Wait], but saves one round trip.
func (s *Sagas[S]) Run(ctx context.Context, id string, state S) (last S, err error) {
	err = s.run(ctx, id, &state, &last)
	return last, err
}

func (t *Type) run(ctx context.Context, id string, state, into any) error {
	first, err := encode(state, maxState)
	if err == nil {
		err = t.await(ctx, id, request{Op: opRun, JSON: first}, into)
	}
	return t.wrap("run", id, err)
}

// await sends r to the saga id, and keeps asking until the saga is finished or is parked after a
// failure. It decodes the saga's last state into the pointer into. See [Sagas.Wait] for the errors.
func (t *Type) await(ctx context.Context, id string, r request, into any) error {
	a, err := t.ask(ctx, id, r)
	for err == nil && a.Status == "" {
		if err = t.pause(ctx, 50*time.Millisecond); err == nil {
			a, err = t.ask(ctx, id, request{Op: opWait})
			err = afterEarlierRequest(err)
		}
	}
	if err != nil {
		return err
	}
	err = decode(a.JSON, into)
	switch a.Status {
	case Completed:
		if a.Failure != nil {
			err = errors.Join(fmt.Errorf("the saga has completed: %w", resultLost(a.Failure)), err)
		}
	case Compensated:
		err = errors.Join(fmt.Errorf("%w: %w", ErrCompensated, a.Failure.restore(t.sys.Registry())), err)
	case Parked:
		err = errors.Join(fmt.Errorf("%w: %w", ErrParked, a.Failure.restore(t.sys.Registry())), err)
	}
	return err
}

// Get returns the stored state and the status of a saga. It reads the journal, and doesn't wake the
// saga. Unlike [Sagas.Wait], it returns an error only if it can't read the saga.
func (s *Sagas[S]) Get(ctx context.Context, id string) (state S, status Status, err error) {
	status, err = s.get(ctx, id, &state)
	return state, status, err
}

func (t *Type) get(ctx context.Context, id string, into any) (Status, error) {
	p, err := t.read(ctx, id, nil)
	if err == nil {
		err = decode(p.state, into)
	}
	return p.status(), t.wrap("get", id, err)
}
