package persistencetest_test

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// Each of these stores breaks one rule, and the kit must report which.
func TestKitCatchesBrokenJournals(t *testing.T) {
	for name, c := range map[string]struct {
		open func() persistence.Journal
		says string
	}{
		"claims don't fence":          {func() persistence.Journal { return noFence{persistence.NewMemory()} }, "fenced"},
		"numbers aren't compared":     {func() persistence.Journal { return renumbering{persistence.NewMemory()} }, "conflict"},
		"a batch is stored by halves": {func() persistence.Journal { return halves{persistence.NewMemory()} }, "gap inside"},
		"a replay loses its last":     {func() persistence.Journal { return shortReplay{persistence.NewMemory()} }, "holds"},
		"deleting forgets the number": {func() persistence.Journal { return &forgetful{Memory: persistence.NewMemory()} }, "highest"},
		"payloads are shared":         {func() persistence.Journal { return sharing{persistence.NewMemory(), map[string][]byte{}} }, "payload"},
	} {
		t.Run(name, func(t *testing.T) {
			caught := catch(func(t testing.TB) {
				persistencetest.Journal(t, func(testing.TB) persistence.Journal { return c.open() })
			})
			require.NotEmpty(t, caught, "the kit passed a broken journal")
			require.Contains(t, caught[0], c.says)
		})
	}
}

func TestKitCatchesBrokenSnapshotStores(t *testing.T) {
	caught := catch(func(t testing.TB) {
		persistencetest.Snapshots(t, func(testing.TB) persistence.SnapshotStore { return oldestFirst{persistence.NewMemory()} })
	})
	require.NotEmpty(t, caught)
	require.Contains(t, caught[0], `snapshot of "x" up to 13`)
}

// plain hides the optional interfaces and the bounded reads of a store.
type plain struct{ persistence.Store }

func (p plain) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return p.Store.Events(withoutValues{ctx}, f, after)
}

type withoutValues struct{ context.Context }

func (withoutValues) Value(any) any { return nil }

func TestKitLogsWhatItSkipsAndGoesOn(t *testing.T) {
	r := &recorder{TB: t}
	persistencetest.Journal(r, func(testing.TB) persistence.Journal { return plain{persistence.NewMemory()} })
	persistencetest.ReadJournal(r, func(testing.TB) persistencetest.ReadableJournal { return plain{persistence.NewMemory()} })
	persistencetest.Snapshots(r, func(testing.TB) persistence.SnapshotStore {
		return struct{ persistence.SnapshotStore }{persistence.NewMemory()}
	})
	require.Empty(t, r.failures)
	skipped := slices.DeleteFunc(r.log, func(line string) bool { return !strings.HasPrefix(line, "skipped: ") })
	missing := []string{"AppendChecker", "Submitter", "bounded reads", "bounded reads", "Notifier", "IDReader", "Journal"}
	require.Len(t, skipped, len(missing))
	for i, what := range missing {
		require.Contains(t, skipped[i], what)
	}
}

func TestKitSkipsOnlyTheSubtestsThatDoNotApply(t *testing.T) {
	var subtests []testing.TB
	persistencetest.ReadJournal(t, func(t testing.TB) persistencetest.ReadableJournal {
		subtests = append(subtests, t)
		return plain{persistence.NewMemory()}
	})
	require.Len(t, slices.DeleteFunc(subtests, func(t testing.TB) bool { return !t.Skipped() }), 4)
}

// limited is a journal whose CheckAppendLimits and Append each have their own size limit.
type limited struct {
	persistence.Journal
	checked, stored int
}

func atMost(limit int, events []persistence.Event) error {
	for _, e := range events {
		limit -= len(e.Payload)
	}
	if limit < 0 {
		return fmt.Errorf("%w: too large", persistence.ErrInvalid)
	}
	return nil
}

func (j limited) CheckAppendLimits(_ string, events []persistence.Event) error {
	return atMost(j.checked, events)
}

func (j limited) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	if err := atMost(j.stored, events); err != nil {
		return err
	}
	return j.Journal.Append(ctx, id, e, events)
}

func TestKitHoldsAJournalToItsOwnLimits(t *testing.T) {
	failures := func(checked, stored int) string {
		return strings.Join(catch(func(t testing.TB) {
			persistencetest.Journal(t, func(testing.TB) persistence.Journal { return limited{persistence.NewMemory(), checked, stored} })
		}), "\n")
	}
	require.Empty(t, failures(256<<10, 256<<10))
	require.Contains(t, failures(256<<10, 512<<10), "which CheckAppendLimits refuses")
	require.Contains(t, failures(512<<10, 256<<10), "which CheckAppendLimits accepts")
}

// recorder is a testing.TB that records failures instead of failing.
type recorder struct {
	testing.TB
	failures, log []string
}

func (r *recorder) Helper() {}
func (r *recorder) Logf(format string, args ...any) {
	r.log = append(r.log, fmt.Sprintf(format, args...))
}

func (r *recorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

// catch runs f until it returns or fails fatally, and returns the failures that it reported.
func catch(f func(t testing.TB)) []string {
	r := &recorder{}
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(r)
	}()
	<-done
	return r.failures
}

type noFence struct{ *persistence.Memory }

func (j noFence) Claim(ctx context.Context, id string, _ actor.Epoch) (uint64, error) {
	return j.HighestSeq(ctx, id)
}

type renumbering struct{ *persistence.Memory }

func (j renumbering) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	if err := persistence.CheckAppend(id, events); err != nil {
		return err
	}
	highest, err := j.HighestSeq(ctx, id)
	if err != nil {
		return err
	}
	for i := range events {
		events[i].Seq = highest + uint64(i) + 1
	}
	return j.Memory.Append(ctx, id, e, events)
}

type halves struct{ *persistence.Memory }

func (j halves) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	if len(events) == 0 {
		return j.Memory.Append(ctx, id, e, nil)
	}
	for _, event := range events {
		if err := j.Memory.Append(ctx, id, e, []persistence.Event{event}); err != nil {
			return err
		}
	}
	return nil
}

type shortReplay struct{ *persistence.Memory }

func (j shortReplay) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	highest, err := j.HighestSeq(ctx, id)
	if err != nil || highest == 0 {
		return j.Memory.Replay(ctx, id, from, to)
	}
	return j.Memory.Replay(ctx, id, from, min(to, highest-1))
}

// forgetful derives the highest sequence number from the events that haven't been deleted.
type forgetful struct {
	*persistence.Memory
}

func (j *forgetful) HighestSeq(ctx context.Context, id string) (highest uint64, err error) {
	if _, err := j.Memory.HighestSeq(ctx, id); err != nil {
		return 0, err
	}
	for e, err := range j.Replay(ctx, id, 1, persistence.SeqMax) {
		if err != nil {
			return 0, err
		}
		highest = e.Seq
	}
	return highest, nil
}

// sharing returns the payload that it was given, without copying it.
type sharing struct {
	*persistence.Memory
	payloads map[string][]byte
}

func (j sharing) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	err := j.Memory.Append(ctx, id, e, events)
	if err == nil {
		for _, event := range events {
			j.payloads[fmt.Sprint(id, event.Seq)] = event.Payload
		}
	}
	return err
}

func (j sharing) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for e, err := range j.Memory.Replay(ctx, id, from, to) {
			if p, ok := j.payloads[fmt.Sprint(id, e.Seq)]; ok && strings.HasPrefix(id, "slices") {
				e.Payload = p
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

type oldestFirst struct{ *persistence.Memory }

func (s oldestFirst) LoadSnapshot(ctx context.Context, id string, to uint64) (persistence.Snapshot, error) {
	if err := persistence.CheckID(id); err != nil {
		return persistence.Snapshot{}, err
	}
	for seq := uint64(1); seq <= min(to, 1000); seq++ {
		if snap, err := s.Memory.LoadSnapshot(ctx, id, seq); err != nil || snap.Seq > 0 {
			return snap, err
		}
	}
	return persistence.Snapshot{}, nil
}
