package persistencetest_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// process is the store of one process. It passes each call on to a database that other processes
// may share, until refuse gives it an error to return instead.
type process struct {
	*persistencetest.Faulty
	persistence.ReadJournal
	refusal atomic.Pointer[error]
	onClose func() error // may be nil
}

func newProcess(database persistence.Store) *process {
	p := &process{ReadJournal: database}
	p.Faulty = persistencetest.NewFaulty(database, func(persistencetest.Op, string, int) persistencetest.Fault {
		if err := p.refusal.Load(); err != nil {
			return persistencetest.Fault{Before: *err}
		}
		return persistencetest.Fault{}
	})
	return p
}

func (p *process) refuse(err error) { p.refusal.Store(&err) }

func (p *process) isOpen() bool { return p != nil && p.refusal.Load() == nil }

func (p *process) Close() error {
	p.refuse(persistence.ErrClosed)
	if p.onClose != nil {
		return p.onClose()
	}
	return nil
}

// inVirtualTime runs a kit under synctest, so that its timeouts cost no real time, and returns its
// failures and its log.
func inVirtualTime(t *testing.T, kit func(t testing.TB)) (failures, log string) {
	r := &recorder{}
	synctest.Test(t, func(t *testing.T) {
		r.TB = t
		var group sync.WaitGroup
		group.Go(func() { kit(r) })
		group.Wait()
	})
	return strings.Join(r.failures, "\n"), strings.Join(r.log, "\n")
}

// reopened runs the kit Reopened on processes that connect to one database through wrap.
func reopened(t *testing.T, wrap func(database *persistence.Memory) persistence.Store) (failures, log string) {
	database := persistence.NewMemory()
	return inVirtualTime(t, func(t testing.TB) {
		persistencetest.Reopened(t, func(testing.TB) persistencetest.Store { return newProcess(wrap(database)) })
	})
}

func TestReopenedRefusesStoresThatWorkOnlyAlone(t *testing.T) {
	type memory = *persistence.Memory
	var unfinished sync.Map
	for name, c := range map[string]struct {
		wrap func(memory) persistence.Store
		says string
	}{
		"events commit out of order": {
			func(m memory) persistence.Store {
				return &lateCommits{Memory: m, unfinished: &unfinished, turn: make(chan struct{}, 1)}
			},
			"has missed event",
		},
		"the reader knows only its own events": {
			func(m memory) persistence.Store { return &ownEvents{Memory: m} }, "hasn't received event",
		},
		"the owner is cached": {
			func(m memory) persistence.Store { return &cachedOwner{Memory: m} }, "fenced",
		},
		"the last sequence number is cached": {
			func(m memory) persistence.Store { return &cachedHighest{Memory: m} }, "conflict",
		},
		"snapshots are cached": {
			func(m memory) persistence.Store { return &cachedSnapshots{Memory: m} }, "the newest snapshot",
		},
	} {
		t.Run(name, func(t *testing.T) {
			failures, log := reopened(t, c.wrap)
			require.Contains(t, failures, c.says)
			require.Contains(t, log, "checking: two stores share one database", "the store was to pass alone")
		})
	}
}

func TestReopenedExplainsAnOpenThatFailsTheEnclosingTest(t *testing.T) {
	database := persistence.NewMemory()
	var latest *process
	failures, log := inVirtualTime(t, func(enclosing testing.TB) {
		persistencetest.Reopened(enclosing, func(testing.TB) persistencetest.Store {
			if latest.isOpen() {
				enclosing.Fatalf("the database is locked")
			}
			latest = newProcess(database)
			return latest
		})
	})
	require.Equal(t, "the database is locked", failures)
	require.Contains(t, log, "report failures to the testing.TB that it receives")
}

func TestReopenedPassesStoresThatShareADatabase(t *testing.T) {
	type memory = *persistence.Memory
	for name, wrap := range map[string]func(memory) persistence.Store{
		"plain": func(m memory) persistence.Store { return m },
		"slow": func(m memory) persistence.Store {
			time.Sleep(20 * time.Second)
			return slowAppends{m}
		},
		"the reader lags":                func(m memory) persistence.Store { return lagging{m} },
		"the database is sometimes busy": func(m memory) persistence.Store { return &sometimesBusy{Memory: m} },
	} {
		t.Run(name, func(t *testing.T) {
			failures, log := reopened(t, wrap)
			require.Empty(t, failures)
			require.NotContains(t, log, "skipped")
		})
	}
}

func TestReopenedSkipsAStoreThatSuitsOneNode(t *testing.T) {
	// Each function runs if a store is opened while first is still open. It returns the store that
	// open returns, and may use the new store second for that.
	for name, again := range map[string]func(t testing.TB, first, second *process) *process{
		"Fatal":   func(t testing.TB, _, _ *process) *process { t.Fatal("locked"); return nil },
		"require": func(t testing.TB, _, _ *process) *process { require.NoError(t, errors.New("locked")); return nil },
		"Error":   func(t testing.TB, _, _ *process) *process { t.Error("locked"); return nil },
		"Skip":    func(t testing.TB, _, _ *process) *process { t.Skip("locked"); return nil },
		"panic":   func(testing.TB, *process, *process) *process { panic("locked") },
		"nil":     func(testing.TB, *process, *process) *process { return nil },
		"same":    func(_ testing.TB, first, _ *process) *process { return first },
		"waits for the first to close": func(_ testing.TB, first, second *process) *process {
			for first.isOpen() {
				time.Sleep(time.Second)
			}
			return second
		},
		"takes over": func(_ testing.TB, first, second *process) *process {
			first.refuse(persistence.ErrFenced)
			first.onClose = func() error { return persistence.ErrFenced }
			return second
		},
		"is read-only": func(_ testing.TB, _, second *process) *process {
			second.refuse(persistence.ErrUnavailable)
			return second
		},
	} {
		t.Run(name, func(t *testing.T) {
			database := persistence.NewMemory()
			var opened []*process
			failures, log := inVirtualTime(t, func(t testing.TB) {
				var last *process
				persistencetest.Reopened(t, func(t testing.TB) persistencetest.Store {
					p := newProcess(database)
					if last.isOpen() {
						p = again(t, last, p)
					}
					if p != nil {
						last, opened = p, append(opened, p)
						t.Cleanup(func() { require.NoError(t, p.Close()) })
					}
					return p
				})
				if slices.ContainsFunc(opened, (*process).isOpen) {
					t.Errorf("the kit has left a store open")
				}
			})
			require.Empty(t, failures)
			require.Contains(t, log, "skipped: the store suits one node only")
		})
	}
}

func TestReopenedPassesAnOpenFunctionThatNeedsATestingT(t *testing.T) {
	database := persistence.NewMemory()
	persistencetest.Reopened(t, func(t testing.TB) persistencetest.Store {
		t.(*testing.T).Helper()
		return newProcess(database)
	})
}

func TestReopenedReportsFailedCleanupsOfStoresThatShareADatabase(t *testing.T) {
	database, opened := persistence.NewMemory(), 0
	failures, _ := inVirtualTime(t, func(t testing.TB) {
		persistencetest.Reopened(t, func(t testing.TB) persistencetest.Store {
			opened++
			number := opened
			t.Cleanup(func() { t.Errorf("cleanup %d", number) })
			return newProcess(database)
		})
	})
	require.Contains(t, failures, fmt.Sprint("cleanup ", opened))
}

// selected yields the errors of events, and the events for which keep returns true.
func selected(events iter.Seq2[persistence.Envelope, error], keep func(persistence.Envelope) bool) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		for e, err := range events {
			if (err != nil || keep(e)) && !yield(e, err) {
				return
			}
		}
	}
}

// lateCommits assigns offsets some time before it commits. Its reader waits for the appends of its
// own process, but passes over those of other processes.
type lateCommits struct {
	*persistence.Memory
	turn       chan struct{} // holds a token while this process appends or reads
	unfinished *sync.Map     // first uncommitted sequence number by id, for all processes
}

func (s *lateCommits) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if len(events) > 0 {
		s.unfinished.Store(id, events[0].Seq)
		defer s.unfinished.Delete(id)
	}
	err := s.Memory.Append(ctx, id, e, events)
	time.Sleep(time.Millisecond)
	return err
}

func (s *lateCommits) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		s.turn <- struct{}{}
		defer func() { <-s.turn }()
		selected(s.Memory.Events(ctx, f, after), func(e persistence.Envelope) bool {
			first, ok := s.unfinished.Load(e.PersistenceID)
			return !ok || e.Seq < first.(uint64)
		})(yield)
	}
}

// ownEvents reads only the ids that its own process has written.
type ownEvents struct {
	*persistence.Memory
	written sync.Map
}

func (s *ownEvents) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	s.written.Store(id, true)
	return s.Memory.Append(ctx, id, e, events)
}

func (s *ownEvents) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return selected(s.Memory.Events(ctx, f, after), func(e persistence.Envelope) bool {
		_, ok := s.written.Load(e.PersistenceID)
		return ok
	})
}

// cachedOwner doesn't check the fence again for an epoch under which its process has appended.
type cachedOwner struct {
	*persistence.Memory
	owners sync.Map
}

func (s *cachedOwner) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	if owner, _ := s.owners.Load(id); owner == e {
		head, _ := s.ReadHead(ctx, id)
		return s.Memory.Append(ctx, id, head.Fence, events)
	}
	err := s.Memory.Append(ctx, id, e, events)
	if err == nil {
		s.owners.Store(id, e)
	}
	return err
}

// cachedHighest acknowledges an append that follows the last one of its own process, even if
// another process has used that sequence number.
type cachedHighest struct {
	*persistence.Memory
	highest sync.Map
}

func (s *cachedHighest) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	err := s.Memory.Append(ctx, id, e, events)
	if last, _ := s.highest.Load(id); errors.Is(err, persistence.ErrConflict) && last == events[0].Seq-1 {
		err = nil
	}
	if err == nil && len(events) > 0 {
		s.highest.Store(id, events[len(events)-1].Seq)
	}
	return err
}

// cachedSnapshots loads the last snapshot that its own process has saved, if there is one.
type cachedSnapshots struct {
	*persistence.Memory
	saved sync.Map
}

func (s *cachedSnapshots) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	err := s.Memory.SaveSnapshot(ctx, snap)
	if err == nil {
		s.saved.Store(snap.PersistenceID, snap)
	}
	return err
}

func (s *cachedSnapshots) LoadSnapshot(ctx context.Context, id string, to uint64) (persistence.Snapshot, error) {
	if snap, ok := s.saved.Load(id); ok {
		return snap.(persistence.Snapshot), nil
	}
	return s.Memory.LoadSnapshot(ctx, id, to)
}

type slowAppends struct{ *persistence.Memory }

func (s slowAppends) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	time.Sleep(5 * time.Second)
	return s.Memory.Append(ctx, id, e, events)
}

// lagging reads nothing during the first five of every six seconds.
type lagging struct{ *persistence.Memory }

func (s lagging) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	if time.Now().Unix()%6 < 5 {
		return func(func(persistence.Envelope, error) bool) {}
	}
	return s.Memory.Events(ctx, f, after)
}

// sometimesBusy refuses every fifth append, as a database may do when two processes compete for a
// lock. The checks of a single store make fewer appends.
type sometimesBusy struct {
	*persistence.Memory
	appends atomic.Int64
}

func (s *sometimesBusy) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	if s.appends.Add(1)%5 == 0 {
		return persistence.ErrUnavailable
	}
	return s.Memory.Append(ctx, id, e, events)
}
