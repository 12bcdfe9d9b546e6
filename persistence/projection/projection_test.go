package projection_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit"
)

// Sold is the event of these tests.
type Sold struct{ Amount int }

// shop holds a journal with the events of articles, and the results of a projection of them.
type shop struct {
	sys     *actor.System
	journal *persistence.Memory
	offsets projection.Memory

	mu      sync.Mutex
	handled []string
	fail    func(events []projection.Event) error // if nil, the handler never fails
}

func newShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{sys: testkit.New(t), journal: persistence.NewMemory()}
	require.NoError(t, codec.Register[Sold](s.sys.Registry(), "shop.Sold.v1"))
	return s
}

// sell stores events of an article.
func (s *shop) sell(t *testing.T, article string, first, last uint64) {
	t.Helper()
	var events []persistence.Event
	for seq := first; seq <= last; seq++ {
		name, payload, err := s.sys.Registry().Encode(s.sys.Scope(), nil, Sold{int(seq)})
		require.NoError(t, err)
		events = append(events, persistence.Event{Seq: seq, Name: name, Payload: payload})
	}
	require.NoError(t, s.journal.Append(context.Background(), article, actor.Epoch{}, events))
}

func (s *shop) handle(_ context.Context, events []projection.Event) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fail != nil {
		if err := s.fail(events); err != nil {
			return err
		}
	}
	for _, e := range events {
		s.handled = append(s.handled, fmt.Sprintf("%s:%d", e.PersistenceID, e.Value.(Sold).Amount))
	}
	return nil
}

func (s *shop) got() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string{}, s.handled...)
}

// start starts the projection.
func (s *shop) start(t *testing.T, change func(cfg *projection.Config)) actor.Ref[projection.Command] {
	t.Helper()
	cfg := projection.Config{Name: "sales", Journal: s.journal, Retry: actor.Backoff{Min: time.Millisecond, Max: 2 * time.Millisecond}}
	cfg.Target = projection.AtLeastOnce(&s.offsets, s.handle)
	if change != nil {
		change(&cfg)
	}
	ref, err := actor.SpawnTyped(s.sys, "", func() actor.Receiver[projection.Command] { return projection.New(cfg) })
	require.NoError(t, err)
	return ref
}

func waitFor(t *testing.T, p actor.Ref[projection.Command], id string, seq uint64) projection.Status {
	t.Helper()
	status, err := actor.Ask(context.Background(), p, projection.WaitFor{At: persistence.Position{ID: id, Seq: seq}})
	require.NoError(t, err)
	return status
}

func TestEventsAreHandledInOrderAndOnce(t *testing.T) {
	s := newShop(t)
	s.sell(t, "pen/1", 1, 2)
	p := s.start(t, func(cfg *projection.Config) { cfg.BatchMax = 2 })
	s.sell(t, "ink/1", 1, 1)
	s.sell(t, "pen/1", 3, 3)
	status := waitFor(t, p, "pen/1", 3)
	require.Equal(t, []string{"pen/1:1", "pen/1:2", "ink/1:1", "pen/1:3"}, s.got())
	require.EqualValues(t, 4, status.Handled)
	status, err := actor.Ask(t.Context(), p, projection.GetStatus{})
	require.NoError(t, err)
	require.Equal(t, []projection.Instance{{Name: "sales", Ref: p, Status: status}}, projection.Running(s.sys))

	require.NoError(t, actor.GracefulStop(context.Background(), p))
	require.Empty(t, projection.Running(s.sys))
	s.sell(t, "pen/1", 4, 4)
	again := s.start(t, nil)
	waitFor(t, again, "pen/1", 4)
	require.Equal(t, []string{"pen/1:4"}, s.got()[4:], "it goes on where it was")
}

func TestAFailingEventHoldsUpWhatFollowsAndNothingElse(t *testing.T) {
	s := newShop(t)
	broken := true
	s.fail = func(events []projection.Event) error {
		for _, e := range events {
			if broken && e.PersistenceID == "pen/1" && e.Seq == 2 {
				return errors.New("out of ink")
			}
		}
		return nil
	}
	s.sell(t, "pen/1", 1, 3)
	p := s.start(t, nil)
	waitFor(t, p, "pen/1", 1)
	require.Equal(t, []string{"pen/1:1"}, s.got(), "what came before is handled by itself")
	testkit.Eventually(t, time.Minute, func() error {
		if status, err := actor.Ask(context.Background(), p, projection.GetStatus{}); err != nil || status.Trouble == "" {
			return fmt.Errorf("no trouble yet: %v", err)
		}
		return nil
	})
	s.mu.Lock()
	broken = false
	s.mu.Unlock()
	status := waitFor(t, p, "pen/1", 3)
	require.Equal(t, []string{"pen/1:1", "pen/1:2", "pen/1:3"}, s.got())
	require.Zero(t, status.Skipped)
}

func TestSkipAfterSkipsAndReportsAnEventThatKeepsFailing(t *testing.T) {
	s := newShop(t)
	tries := 0
	s.fail = func(events []projection.Event) error {
		if events[0].Seq == 2 || len(events) > 1 && events[1].Seq == 2 {
			if len(events) == 1 { // a failed batch isn't a try, because any of its events may be the cause
				tries++
			}
			return errors.New("never")
		}
		return nil
	}
	probe := testkit.NewEventProbe[projection.Skipped](t, s.sys)
	s.sell(t, "pen/1", 1, 3)
	p := s.start(t, func(cfg *projection.Config) { cfg.SkipAfter = 3 })
	status := waitFor(t, p, "pen/1", 3)
	require.Equal(t, []string{"pen/1:1", "pen/1:3"}, s.got())
	require.EqualValues(t, 1, status.Skipped)
	skipped := testkit.ExpectAs[projection.Skipped](probe)
	require.EqualValues(t, 2, skipped.Event.Seq)
	require.ErrorContains(t, skipped.Err, "never")
	require.Equal(t, 3, tries)
}

// lost is a journal that can be down, or whose connection breaks a few times after the first event.
type lost struct {
	*persistence.Memory
	times int
	down  atomic.Bool
}

func (l *lost) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		if l.down.Load() {
			yield(persistence.Envelope{}, persistence.ErrUnavailable)
			return
		}
		for e, err := range l.Memory.Events(ctx, f, after) {
			if !yield(e, err) {
				return
			}
			if l.times > 0 {
				l.times--
				yield(persistence.Envelope{}, persistence.ErrUnavailable)
				return
			}
		}
	}
}

func TestAFailureOfTheJournalSkipsNothing(t *testing.T) {
	s := newShop(t)
	s.sell(t, "pen/1", 1, 3)
	p := s.start(t, func(cfg *projection.Config) { cfg.Journal, cfg.SkipAfter = &lost{Memory: s.journal, times: 2}, 1 })
	waitFor(t, p, "pen/1", 3)
	require.Equal(t, []string{"pen/1:1", "pen/1:2", "pen/1:3"}, s.got())
}

// soldV1 is the event that an earlier release stored.
type soldV1 struct{ Amounts []int }

// A projection translates stored events with adapters, as entities do.
func TestEventsThatAnAdapterSplitsAreHandledOrSkippedTogether(t *testing.T) {
	s := newShop(t)
	reg := s.sys.Registry()
	require.NoError(t, codec.Register[soldV1](reg, "shop.SoldAll.v1"))
	adapters, err := persistence.NewAdapters(reg, persistence.Drop("shop.Shown.v1"),
		persistence.FromJournal("shop.SoldAll.v1", func(e soldV1) (sold []Sold) {
			for _, amount := range e.Amounts {
				sold = append(sold, Sold{amount})
			}
			return sold
		}))
	require.NoError(t, err)
	store := func(seq uint64, event any) {
		name, payload, err := reg.Encode(s.sys.Scope(), nil, event)
		require.NoError(t, err)
		require.NoError(t, s.journal.Append(t.Context(), "ink/1", actor.Epoch{}, []persistence.Event{{Seq: seq, Name: name, Payload: payload}}))
	}
	shown := func(seq uint64) {
		require.NoError(t, s.journal.Append(t.Context(), "ink/1", actor.Epoch{}, []persistence.Event{{Seq: seq, Name: "shop.Shown.v1"}}))
	}
	s.fail = func(events []projection.Event) error {
		if slices.ContainsFunc(events, func(e projection.Event) bool { return e.Value == Sold{13} }) {
			return errors.New("unlucky")
		}
		return nil
	}
	probe := testkit.NewEventProbe[projection.Skipped](t, s.sys)
	shown(1)
	p := s.start(t, func(cfg *projection.Config) { cfg.Adapters, cfg.BatchMax, cfg.SkipAfter = adapters, 2, 2 })
	waitFor(t, p, "ink/1", 1)
	require.Empty(t, s.got(), "it is past an event that is left out")
	store(2, soldV1{[]int{1, 2, 3}})
	store(3, soldV1{[]int{4, 13}})
	store(4, Sold{5})
	shown(5)
	status := waitFor(t, p, "ink/1", 5)
	require.Equal(t, []string{"ink/1:1", "ink/1:2", "ink/1:3", "ink/1:5"}, s.got(), "the events of a stored one are handled or skipped together")
	require.EqualValues(t, 1, status.Skipped)
	for _, amount := range []int{4, 13} {
		require.Equal(t, Sold{amount}, testkit.ExpectAs[projection.Skipped](probe).Event.Value)
	}
}

func TestAPauseSurvivesARestartAndResumeReplaysAfterARewind(t *testing.T) {
	s := newShop(t)
	ctx := context.Background()
	s.sell(t, "pen/1", 1, 2)
	p := s.start(t, nil)
	waitFor(t, p, "pen/1", 2)
	status, err := actor.Ask(ctx, p, projection.Pause{})
	require.NoError(t, err)
	require.True(t, status.Paused)
	s.sell(t, "pen/1", 3, 3)
	require.NoError(t, actor.GracefulStop(ctx, p))
	p = s.start(t, nil) // a pause outlives the actor
	status, err = actor.Ask(ctx, p, projection.Rewind{})
	require.NoError(t, err)
	require.True(t, status.Paused)
	require.True(t, status.Offset.IsZero())
	require.Len(t, s.got(), 2)
	_, err = actor.Ask(ctx, p, projection.Resume{})
	require.NoError(t, err)
	waitFor(t, p, "pen/1", 3)
	require.Equal(t, []string{"pen/1:1", "pen/1:2", "pen/1:1", "pen/1:2", "pen/1:3"}, s.got())
}

// Of two instances, the one with the older epoch stops, and the other handles its events.
func TestAReplacedInstanceStops(t *testing.T) {
	s := newShop(t)
	old := s.start(t, func(cfg *projection.Config) { cfg.Epoch = actor.Epoch{Cluster: 1, Count: 1} })
	s.sell(t, "pen/1", 1, 1)
	waitFor(t, old, "pen/1", 1)
	p := s.start(t, func(cfg *projection.Config) { cfg.Epoch = actor.Epoch{Cluster: 1, Count: 2} })
	s.sell(t, "pen/1", 2, 2)
	waitFor(t, p, "pen/1", 2) // by now p has claimed the projection
	s.sell(t, "pen/1", 3, 3)
	waitFor(t, p, "pen/1", 3)
	require.NoError(t, actor.AwaitTermination(context.Background(), old))
}

func TestWaitForRefusesAnEventThatDoesNotExist(t *testing.T) {
	s := newShop(t)
	p := s.start(t, nil)
	_, err := actor.Ask(context.Background(), p, projection.WaitFor{At: persistence.Position{ID: "pen/1", Seq: 7}})
	require.ErrorIs(t, err, persistence.ErrInvalid)
}

func TestRunningListsProjectionsByNameAndOmitsTerminatedOnes(t *testing.T) {
	s := newShop(t)
	names := func() (all []string) {
		for _, p := range projection.Running(s.sys) {
			all = append(all, p.Name)
		}
		return all
	}
	require.Empty(t, names())
	year := s.start(t, func(cfg *projection.Config) { cfg.Name = "year" })
	day := s.start(t, func(cfg *projection.Config) { cfg.Name = "day" })
	for _, p := range []actor.Ref[projection.Command]{year, day} {
		_, err := actor.Ask(t.Context(), p, projection.GetStatus{})
		require.NoError(t, err)
	}
	require.Equal(t, []string{"day", "year"}, names())
	require.NoError(t, actor.GracefulStop(t.Context(), day))
	require.Equal(t, []string{"year"}, names())
}
