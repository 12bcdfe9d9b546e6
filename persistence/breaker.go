package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
)

// WithBreaker returns a journal that makes its claims, appends and deletions through a circuit
// breaker. After several failures in a row, further calls are refused at once with
// [ErrUnavailable], and don't wait for a store that doesn't answer. Only the store's failures
// count, not its refusals. A call that exceeds the breaker's CallTimeout is in doubt, so choose
// one above the timeouts of the store. Recoveries begin with a claim, so replays need no check.
func WithBreaker(journal Journal, b *breaker.Breaker) Journal { return guarded{journal, b} }

type guarded struct {
	Journal
	breaker *breaker.Breaker
}

// JournalBehindBreaker is for the parts of Troupe that need the optional methods of the journal.
func (g guarded) JournalBehindBreaker() Journal { return g.Journal }

// response is what a working store has answered: the result or a refusal.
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
