package saga

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// Sagas is one type of sagas with the state S. Make one with [Start]. Its methods are safe for concurrent
// use, and repeat their requests like those of [Type]. The end of a caller's context doesn't end a saga.
type Sagas[S any] struct{ *Type }

// Begin starts a saga, and returns when its first state is stored. The id has 1 to 170 bytes. If a saga with
// the id exists, Begin returns nil and doesn't change it. If that saga was deleted, the error is [ErrNotFound].
func (s *Sagas[S]) Begin(ctx context.Context, id string, state S) error {
	first, err := encode(state, stateMax)
	if err == nil {
		_, err = s.ask(ctx, id, request{Op: opBegin, JSON: first})
	}
	return s.wrap("begin", id, err)
}

// Wait blocks until a saga has a result or ctx ends, and returns the saga's last state. The error is nil if the
// saga has completed, and wraps [ErrCompensated] or [ErrParked] if it has failed. Wait continues while the saga
// moves, or waits for a compatible release. It also fails if the saga can't be reached for 30 s.
// Wait keeps a sleeping saga in memory.
func (s *Sagas[S]) Wait(ctx context.Context, id string) (S, error) {
	state, err := s.await(ctx, id, request{Op: opWait})
	return state, s.wrap("wait for", id, err)
}

// Run is [Sagas.Begin] followed by [Sagas.Wait], with one request less.
func (s *Sagas[S]) Run(ctx context.Context, id string, state S) (last S, err error) {
	first, err := encode(state, stateMax)
	if err == nil {
		last, err = s.await(ctx, id, request{Op: opRun, JSON: first})
	}
	return last, s.wrap("run", id, err)
}

func (s *Sagas[S]) await(ctx context.Context, id string, r request) (state S, err error) {
	a, err := s.ask(ctx, id, r)
	for err == nil && a.Status == "" {
		if err = s.pause(ctx, 50*time.Millisecond); err == nil {
			a, err = s.ask(ctx, id, request{Op: opWait})
			err = afterEarlierRequest(err)
		}
	}
	if err != nil {
		return state, err
	}
	state, err = decode[S](a.JSON)
	switch a.Status {
	case Compensated:
		err = errors.Join(fmt.Errorf("%w: %w", ErrCompensated, a.Failure.restore(s.sys.Registry())), err)
	case Parked:
		err = errors.Join(fmt.Errorf("%w: %w", ErrParked, a.Failure.restore(s.sys.Registry())), err)
	}
	return state, err
}

// Get returns the stored state and the status of a saga. It reads the journal, and doesn't wake the saga.
func (s *Sagas[S]) Get(ctx context.Context, id string) (state S, status Status, err error) {
	p, err := s.read(ctx, id, nil)
	if err == nil {
		state, err = decode[S](p.state)
	}
	return state, p.status(), s.wrap("get", id, err)
}

// Send sends a signal to a saga, and returns when the signal is stored. The value takes at most 64 KiB as JSON.
// A signal may come before the step that waits for it. A saga takes each signal once: a repetition returns nil,
// even after the end, and its value is ignored.
//
// The error is [ErrNotFound] if the saga hasn't begun, and [ErrStatus] if it will never wait for the signal.
func Send[S, T any](ctx context.Context, to *Sagas[S], id string, signal Signal[T], value T) error {
	stored, err := encode(value, signalMax)
	if err == nil && !slices.Contains(to.release.signals, string(signal)) {
		err = fmt.Errorf("%w: no step waits for this signal; add one with Await", persistence.ErrInvalid)
	}
	if err == nil {
		_, err = to.ask(ctx, id, request{Op: opSignal, Text: string(signal), JSON: stored})
	}
	return to.wrap(fmt.Sprintf("send %q to", signal), id, err)
}
