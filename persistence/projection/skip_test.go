package projection_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// An event is skipped only after OnSkip has handled it successfully.
func TestAnEventIsSkippedOnlyAfterOnSkipSucceeds(t *testing.T) {
	s := newShop(t)
	s.fail = func(events []projection.Event) error {
		for _, e := range events {
			if e.Seq == 2 {
				return errors.New("never")
			}
		}
		return nil
	}
	s.sell(t, "pen/1", 1, 3)
	var kept []uint64
	calls := 0
	p := s.start(t, func(cfg *projection.Config) {
		cfg.SkipAfter = 2
		cfg.OnSkip = func(_ context.Context, skipped projection.Skipped) error {
			calls++
			if calls == 1 {
				return errors.New("no room")
			}
			kept = append(kept, skipped.Event.Seq)
			return nil
		}
	})
	status := waitFor(t, p, "pen/1", 3)
	require.EqualValues(t, 1, status.Skipped)
	require.Equal(t, []string{"pen/1:1", "pen/1:3"}, s.got())
	require.Equal(t, []uint64{2}, kept)
	require.Equal(t, 2, calls)

	require.ErrorIs(t, projection.Config{
		Name: "x", Journal: s.journal, Target: projection.AtLeastOnce(&s.offsets, s.handle),
		OnSkip: func(context.Context, projection.Skipped) error { return nil },
	}.Validate(), persistence.ErrInvalid)
}

func TestAnOutageSkipsNothing(t *testing.T) {
	s := newShop(t)
	var sizes []int
	s.fail = func(events []projection.Event) error {
		sizes = append(sizes, len(events))
		if len(sizes) < 5 {
			return fmt.Errorf("send: %w", projection.Outage(errors.New("connection refused")))
		}
		return projection.Outage(nil)
	}
	s.sell(t, "pen/1", 1, 3)
	status := waitFor(t, s.start(t, func(cfg *projection.Config) { cfg.SkipAfter = 1 }), "pen/1", 3)
	require.Zero(t, status.Skipped)
	require.Equal(t, []string{"pen/1:1", "pen/1:2", "pen/1:3"}, s.got())
	require.Equal(t, []int{3, 3, 3, 3, 3}, sizes, "the batch isn't searched for an event at fault")
}

// A handler's panic counts as a failure of its event.
func TestAnEventThatMakesItsHandlerPanicIsSkipped(t *testing.T) {
	s := newShop(t)
	s.fail = func(events []projection.Event) error {
		if slices.ContainsFunc(events, func(e projection.Event) bool { return e.Seq == 2 }) {
			panic("out of ink")
		}
		return nil
	}
	s.sell(t, "pen/1", 1, 3)
	status := waitFor(t, s.start(t, func(cfg *projection.Config) { cfg.SkipAfter = 2 }), "pen/1", 3)
	require.EqualValues(t, 1, status.Skipped)
	require.Equal(t, []string{"pen/1:1", "pen/1:3"}, s.got())
}

func TestTemporaryErrorsOfAHandlerSkipNoEvent(t *testing.T) {
	s := newShop(t)
	errs := []error{&breaker.OpenError{}, actor.ErrTimeout, actor.ErrOverloaded, &net.OpError{Err: errors.New("refused")}}
	s.fail = func([]projection.Event) (err error) {
		if len(errs) > 0 {
			err, errs = errs[0], errs[1:]
		}
		return err
	}
	s.sell(t, "pen/1", 1, 1)
	status := waitFor(t, s.start(t, func(cfg *projection.Config) { cfg.SkipAfter = 1 }), "pen/1", 1)
	require.Equal(t, []string{"pen/1:1"}, s.got())
	require.Zero(t, status.Skipped)
}
