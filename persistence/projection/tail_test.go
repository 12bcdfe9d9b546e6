package projection_test

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// metered counts the reads of a journal, and doesn't notify.
type metered struct {
	persistence.ReadJournal
	reads, events atomic.Int64
	// If set, before may change the filter of a read, and each may change its events.
	before func(ctx context.Context, f *persistence.Filter)
	each   func(e *persistence.Envelope)
}

func (m *metered) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		m.reads.Add(1)
		if m.before != nil {
			m.before(ctx, &f)
		}
		for e, err := range m.ReadJournal.Events(ctx, f, after) {
			m.events.Add(1)
			if m.each != nil {
				m.each(&e)
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

type notifying struct {
	*metered
	persistence.Notifier
}

// follower is a projection that records its events.
type follower struct {
	ref actor.Ref[projection.Command]

	mu      sync.Mutex
	handled []string
}

func (f *follower) got() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]string{}, f.handled...)
}

// follow starts a projection of a kind, and lets it catch up. If first isn't nil, it receives each
// batch before the projection records it.
func (s *shop) follow(t *testing.T, j persistence.ReadJournal, kind string, first func([]projection.Event), change ...func(*projection.Config)) *follower {
	t.Helper()
	f := &follower{}
	f.ref = s.start(t, func(cfg *projection.Config) {
		cfg.Journal, cfg.Filter.Kind = j, kind
		cfg.Target = projection.AtLeastOnce(&projection.Memory{}, func(_ context.Context, events []projection.Event) error {
			if first != nil {
				first(events)
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			for _, e := range events {
				f.handled = append(f.handled, fmt.Sprintf("%s:%d", e.PersistenceID, e.Value.(Sold).Amount))
			}
			return nil
		})
		for _, c := range change {
			c(cfg)
		}
	})
	time.Sleep(17 * time.Millisecond) // so the projections poll at different times
	return f
}

func sales(id string, first, last int) (all []string) {
	for seq := first; seq <= last; seq++ {
		all = append(all, fmt.Sprintf("%s:%d", id, seq))
	}
	return all
}

func TestTwelveProjectionsReadAboutAsOftenAsOne(t *testing.T) {
	short.Skip(t, "it is a stress test")
	reads := func(count int, notifies bool, writeEvery time.Duration) (n int64) {
		inShop(t, func(t *testing.T, s *shop) {
			meter := &metered{ReadJournal: s.journal}
			var journal persistence.ReadJournal = meter
			if notifies {
				journal = notifying{meter, s.journal}
			}
			var all []*follower
			for i := range count {
				all = append(all, s.follow(t, journal, []string{"pen", "ink", ""}[i%3], nil))
			}
			time.Sleep(time.Second)
			meter.reads.Store(0)
			written := int(10 * time.Second / writeEvery)
			for seq := range uint64(written) {
				s.sell(t, "pen/1", seq+1, seq+1)
				time.Sleep(writeEvery)
			}
			time.Sleep(journals.PollEvery + 20*time.Millisecond)
			synctest.Wait()
			n = meter.reads.Load()
			for i, f := range all {
				if i%3 == 1 {
					require.Empty(t, f.got())
				} else {
					require.Equal(t, sales("pen/1", 1, written), f.got())
				}
			}
		})
		return n
	}
	for _, notifies := range []bool{false, true} {
		for _, writeEvery := range []time.Duration{10 * time.Second, 101 * time.Millisecond, 7 * time.Millisecond} {
			one, twelve := reads(1, notifies, writeEvery), reads(12, notifies, writeEvery)
			t.Logf("notifies %v, a write every %v: %d and %d reads", notifies, writeEvery, one, twelve)
			require.LessOrEqual(t, twelve, 2*one)
		}
	}
}

func TestALaggingProjectionHoldsUpNoOtherAndMissesNothing(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		meter, gate := &metered{ReadJournal: s.journal}, make(chan struct{})
		journal := notifying{meter, s.journal}
		stuck := s.follow(t, journal, "pen", func([]projection.Event) { <-gate })
		single := s.follow(t, journal, "pen", func(events []projection.Event) {
			if len(events) != 1 {
				t.Errorf("a batch has %d events", len(events))
			}
		}, func(cfg *projection.Config) { cfg.BatchMax = 1 })
		prompt := s.follow(t, journal, "", nil)
		for last := 3; last <= 60; last += 3 {
			s.sell(t, "pen/1", uint64(last-2), uint64(last))
			time.Sleep(30 * time.Millisecond)
			require.Equal(t, sales("pen/1", 1, last), prompt.got())
			require.Equal(t, sales("pen/1", 1, last), single.got())
			time.Sleep(time.Second)
		}
		close(gate)
		time.Sleep(time.Second)
		require.Equal(t, sales("pen/1", 1, 60), stuck.got())

		meter.reads.Store(0)
		time.Sleep(10 * time.Second)
		require.Less(t, meter.reads.Load(), int64(50), "the projection shares again")
	})
}

func TestAReadThatHangsHoldsUpNoOtherProjectionForLong(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		var hang atomic.Bool
		gate := make(chan struct{})
		defer close(gate)
		journal := notifying{&metered{ReadJournal: s.journal, before: func(context.Context, *persistence.Filter) {
			if hang.Swap(false) {
				<-gate
			}
		}}, s.journal}
		a, b := s.follow(t, journal, "pen", nil), s.follow(t, journal, "pen", nil)
		hang.Store(true)
		s.sell(t, "pen/1", 1, 1)
		time.Sleep(2 * time.Second)
		require.Equal(t, sales("pen/1", 1, 1), append(a.got(), b.got()...), "only the projection whose read hangs is behind")
	})
}

func TestProjectionsShareNoEventsThatTheirJournalChanges(t *testing.T) {
	for name, c := range map[string]struct {
		before func(context.Context, *persistence.Filter)
		each   func(*persistence.Envelope)
		kind   string
		want   []string
	}{
		"ids": {kind: "pen", want: sales("1", 1, 3), each: func(e *persistence.Envelope) {
			e.PersistenceID = strings.TrimPrefix(e.PersistenceID, "pen/")
		}},
		"filters": {kind: "biro", want: sales("pen/1", 1, 3), before: func(_ context.Context, f *persistence.Filter) {
			f.Kind = strings.Replace(f.Kind, "biro", "pen", 1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				journal := &metered{ReadJournal: s.journal, before: c.before, each: c.each}
				f := s.follow(t, journal, c.kind, nil)
				s.follow(t, journal, "ink", nil)
				for seq := range uint64(3) {
					time.Sleep(3 * time.Second)
					s.sell(t, "pen/1", seq+1, seq+1)
				}
				time.Sleep(time.Second)
				require.Equal(t, c.want, f.got())
			})
		})
	}
}

func TestAHandlerCannotChangeTheEventsOfAnotherProjection(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.follow(t, s.journal, "pen", func(events []projection.Event) { clear(events[0].Payload) })
		slow := s.follow(t, s.journal, "pen", func([]projection.Event) { time.Sleep(time.Second) })
		for seq := range uint64(3) {
			s.sell(t, "pen/1", seq+1, seq+1)
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(3 * time.Second)
		require.Equal(t, sales("pen/1", 1, 3), slow.got())
	})
}

func TestProjectionsThatShareCountOnlyTheirOwnMissedEvents(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		journal := &metered{ReadJournal: s.journal}
		pens, inks := s.follow(t, journal, "pen", nil), s.follow(t, journal, "ink", nil)
		time.Sleep(time.Second)
		s.sell(t, "pen/1", 1, 2) // between two polls
		require.NoError(t, s.journal.DeleteTo(t.Context(), "pen/1", actor.Epoch{}, 1))
		require.EqualValues(t, 1, settled(t, pens.ref).Missed)
		require.Zero(t, settled(t, inks.ref).Missed)
		require.Equal(t, sales("pen/1", 2, 2), pens.got())
	})
}

func TestARewoundProjectionGetsNoDeletedEventFromMemory(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		f := s.follow(t, s.journal, "", nil, func(cfg *projection.Config) { cfg.BatchMax = 1 })
		s.follow(t, s.journal, "", nil)
		s.sell(t, "pen/1", 1, 1)
		s.sell(t, "ink/1", 1, 1)
		s.sell(t, "pen/1", 2, 2)
		ask(t, f.ref, projection.CatchUp{})
		require.NoError(t, s.journal.DeleteTo(t.Context(), "ink/1", actor.Epoch{}, 1))
		ask(t, f.ref, projection.Rewind{})
		ask(t, f.ref, projection.CatchUp{})
		require.Equal(t, sales("pen/1", 1, 2), f.got()[3:])
	})
}

func TestProjectionsOfRareEventsDoNotReadABusyJournal(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		journal := &metered{ReadJournal: s.journal}
		s.follow(t, journal, "pen", nil)
		s.follow(t, journal, "ink", nil)
		const rounds, each = 40, 200
		for round := range uint64(rounds) {
			s.sell(t, "paper/1", round*each+1, (round+1)*each)
			time.Sleep(journals.PollEvery)
		}
		require.Less(t, journal.events.Load(), int64(rounds*each/4))
	})
}
