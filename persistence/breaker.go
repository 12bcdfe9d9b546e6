package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
)

// WithBreaker returns a journal that passes claims, appends and deletions through the circuit
// breaker b. After several consecutive failures, further calls fail at once with [ErrUnavailable]
// instead of waiting for an unresponsive store. Refusals, such as [ErrConflict] or [ErrFenced],
// don't count as failures.
//
// A call that exceeds the breaker's CallTimeout is in doubt, so set CallTimeout above the store's
// own timeouts. Replays bypass the breaker, because a recovery begins with a claim.
func WithBreaker(journal Journal, b *breaker.Breaker) Journal { return guarded{journal, b} }

type guarded struct {
	Journal
	breaker *breaker.Breaker
}

// JournalBehindBreaker returns the wrapped journal, so that Troupe can use its optional interfaces.
func (g guarded) JournalBehindBreaker() Journal { return g.Journal }

// response is the result of a journal call that the breaker counts as a success. This includes
// refusals such as ErrConflict, which show that the store works.
type response struct {
	highest uint64
	refusal error
}

func (g guarded) call(ctx context.Context, f func(ctx context.Context) (uint64, error)) (uint64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	a, err := breaker.Call(ctx, g.breaker, func(ctx context.Context) (response, error) {
		highest, err := f(ctx)
		if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrInDoubt) {
			return response{}, err
		}
		return response{highest, err}, nil
	})
	var open *breaker.OpenError
	switch {
	case err == nil:
		return a.highest, a.refusal
	case errors.As(err, &open):
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case errors.Is(err, ErrUnavailable) || errors.Is(err, ErrInDoubt):
		return 0, err
	}
	return 0, fmt.Errorf("%w: %w", ErrInDoubt, err)
}

func (g guarded) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	return g.call(ctx, func(ctx context.Context) (uint64, error) { return g.Journal.Claim(ctx, id, epoch) })
}

func (g guarded) Append(ctx context.Context, id string, epoch actor.Epoch, events []Event) error {
	_, err := g.call(ctx, func(ctx context.Context) (uint64, error) { return 0, g.Journal.Append(ctx, id, epoch, events) })
	return err
}

func (g guarded) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	_, err := g.call(ctx, func(ctx context.Context) (uint64, error) { return 0, g.Journal.DeleteTo(ctx, id, epoch, seq) })
	return err
}
