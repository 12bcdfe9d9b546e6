package projection_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit"
)

// unsure is a progress store that reports a failure at one event, either before or after it has stored
// the progress.
type unsure struct {
	*projection.Memory
	before, after bool
}

func (u *unsure) Save(ctx context.Context, name string, epoch actor.Epoch, from, to projection.Progress) error {
	second := from.Offset.Commit == 1
	if second && u.before {
		u.before = false
		return persistence.ErrUnavailable
	}
	err := u.Memory.Save(ctx, name, epoch, from, to)
	if second && u.after {
		return persistence.ErrUnavailable
	}
	return err
}

func TestAtMostOnceNeverRepeatsAnEventAndReportsLostOnesAsSkipped(t *testing.T) {
	never := errors.New("the post office is closed")
	for _, c := range []struct {
		name     string
		second   func(ctx context.Context) error // handles the second event
		offsets  unsure
		batchMax int
		begun    []uint64 // events that the handler received
		lost     []uint64 // events that were reported as skipped
		cause    string
	}{
		{name: "all goes well", begun: []uint64{1, 2, 3}},
		{name: "handling fails", second: func(context.Context) error { return never }, begun: []uint64{1, 2, 3}, lost: []uint64{2}, cause: "closed"},
		{name: "handling panics", second: func(context.Context) error { panic(never) }, begun: []uint64{1, 2, 3}, lost: []uint64{2}, cause: "closed"},
		{
			name: "handling takes too long", second: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
			begun: []uint64{1, 2, 3}, lost: []uint64{2}, cause: "not done within 30s",
		},
		{name: "the progress isn't stored", offsets: unsure{before: true}, begun: []uint64{1, 2, 3}},
		{name: "the progress is stored, but nobody says so", offsets: unsure{after: true}, begun: []uint64{1, 3}, lost: []uint64{2}, cause: "unavailable"},
		{
			name: "a batch fails", second: func(context.Context) error { return never }, batchMax: 2,
			begun: []uint64{1, 2, 3}, lost: []uint64{1, 2}, cause: "closed",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t)
				for seq := range uint64(3) { // one commit for each event
					s.sell(t, "pen/1", seq+1, seq+1)
				}
				probe := testkit.NewEventProbe[projection.Skipped](t, s.sys)
				var begun []uint64
				c.offsets.Memory = &s.offsets
				p := s.start(t, func(cfg *projection.Config) {
					cfg.BatchMax = c.batchMax
					cfg.Target = projection.AtMostOnce(&c.offsets, func(ctx context.Context, events []projection.Event) (err error) {
						for _, e := range events {
							begun = append(begun, e.Seq)
							if e.Seq == 2 && c.second != nil {
								err = c.second(ctx)
							}
						}
						return err
					})
				})
				time.Sleep(time.Minute)
				status := waitFor(t, p, "pen/1", 3)
				require.Equal(t, c.begun, begun)
				require.EqualValues(t, len(c.lost), status.Skipped)
				require.Empty(t, status.Trouble)
				for _, seq := range c.lost {
					skipped := testkit.ExpectAs[projection.Skipped](probe)
					require.Equal(t, seq, skipped.Event.Seq)
					require.ErrorContains(t, skipped.Err, c.cause)
				}
			})
		})
	}
}

// An event that an instance was handling when it crashed isn't delivered to the next instance.
func TestAtMostOnceRepeatsNoEventAfterACrash(t *testing.T) {
	s := newShop(t)
	s.sell(t, "pen/1", 1, 2)
	reached := make(chan struct{})
	p := s.start(t, func(cfg *projection.Config) {
		cfg.Target = projection.AtMostOnce(&s.offsets, func(ctx context.Context, _ []projection.Event) error {
			close(reached)
			<-ctx.Done()
			return ctx.Err()
		})
	})
	<-reached
	s.sys.StopActor(p)
	require.NoError(t, actor.AwaitTermination(t.Context(), p))
	p = s.start(t, func(cfg *projection.Config) { cfg.Target = projection.AtMostOnce(&s.offsets, s.handle) })
	waitFor(t, p, "pen/1", 2)
	require.Equal(t, []string{"pen/1:2"}, s.got())
}

func TestAtMostOnceTriesNothingAgain(t *testing.T) {
	s := newShop(t)
	cfg := projection.Config{Name: "x", Journal: s.journal, Target: projection.AtMostOnce(&s.offsets, s.handle)}
	require.NoError(t, cfg.Validate())
	skip, stop := cfg, cfg
	skip.SkipAfter, stop.StopAfter = 1, 1
	for _, wrong := range []projection.Config{skip, stop} {
		require.ErrorContains(t, wrong.Validate(), "leave both out")
	}
}

func TestAHandOverWaitsForAnEventThatComesOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		begun := make(chan struct{})
		p := s.start(t, func(cfg *projection.Config) {
			cfg.Target = projection.AtMostOnce(&s.offsets, func(ctx context.Context, events []projection.Event) error {
				close(begun)
				select {
				case <-time.After(10 * time.Second):
					return s.handle(ctx, events)
				case <-ctx.Done():
					return ctx.Err()
				}
			})
		})
		synctest.Wait()
		s.sell(t, "pen/1", 1, 1)
		<-begun
		p.PID().Tell(lifecycle.Drain{Within: 8 * time.Second})
		require.NoError(t, actor.AwaitTermination(actor.WithAskTimeout(t.Context(), time.Minute), p))
		require.Equal(t, []string{"pen/1:1"}, s.got())
	})
}
