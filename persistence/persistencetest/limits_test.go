package persistencetest_test

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

func journalFailures(open func() persistence.Journal) string {
	return strings.Join(catch(func(t testing.TB) {
		persistencetest.Journal(t, func(testing.TB) persistence.Journal { return open() })
	}), "\n")
}

func snapshotFailures(open func() persistence.SnapshotStore) string {
	return strings.Join(catch(func(t testing.TB) {
		persistencetest.Snapshots(t, func(testing.TB) persistence.SnapshotStore { return open() })
	}), "\n")
}

// undeclared refuses appends above a size, but isn't an AppendChecker.
type undeclared struct{ persistence.Journal }

// fewEvents declares a limit on the number of events, but none on their size.
type fewEvents struct{ persistence.Journal }

func (fewEvents) CheckAppendLimits(_ string, events []persistence.Event) error {
	if len(events) > 600 {
		return fmt.Errorf("%w: too many events", persistence.ErrInvalid)
	}
	return nil
}

func TestKitRefusesAJournalThatCannotHoldTheLargestAppend(t *testing.T) {
	require.Contains(t, journalFailures(func() persistence.Journal {
		return undeclared{limited{Journal: persistence.NewMemory(), stored: journals.AppendBytesMax - 1}}
	}), "append of 10000 events with 16777216 bytes")
	require.Contains(t, journalFailures(func() persistence.Journal {
		return fewEvents{limited{Journal: persistence.NewMemory(), stored: 8 << 20}}
	}), "append of 600 events")
}

// editing changes each valid snapshot before it is saved.
type editing struct {
	persistence.SnapshotStore
	edit func(*persistence.Snapshot)
}

func (s editing) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	if snap.Check() == nil {
		s.edit(&snap)
	}
	return s.SnapshotStore.SaveSnapshot(ctx, snap)
}

func TestKitRefusesAStoreThatCannotHoldTheLargestSnapshot(t *testing.T) {
	short.Skip(t, "it copies snapshots of 64 MiB")
	for says, edit := range map[string]func(*persistence.Snapshot){
		"payload of 67108863 bytes": func(s *persistence.Snapshot) { s.Payload = s.Payload[:min(len(s.Payload), persistence.SnapshotMax-1)] },
		"name is":                   func(s *persistence.Snapshot) { s.Name = s.Name[:min(len(s.Name), journals.NameMax-1)] },
	} {
		failures := snapshotFailures(func() persistence.SnapshotStore { return editing{persistence.NewMemory(), edit} })
		require.Contains(t, failures, says)
		require.Less(t, len(failures), 2000, "the message must not contain the payload")
	}
}

// shortPayloads is a journal whose reader cuts payloads off at 64 KiB.
type shortPayloads struct{ *persistence.Memory }

func (j shortPayloads) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		for e, err := range j.Memory.Events(ctx, f, after) {
			e.Payload = e.Payload[:min(len(e.Payload), 64<<10)]
			if !yield(e, err) {
				return
			}
		}
	}
}

func TestKitRefusesAReaderThatCannotReadTheLargestEvent(t *testing.T) {
	require.Contains(t, strings.Join(catch(func(t testing.TB) {
		persistencetest.ReadJournal(t, func(testing.TB) persistencetest.ReadableJournal { return shortPayloads{persistence.NewMemory()} })
	}), "\n"), "the largest event: payload")
}

// confusing applies one operation to every known id that same reports as equal to the given one.
type confusing struct {
	*persistence.Memory
	op   string
	same func(given, known string) bool
	ids  map[string]bool
}

// matches returns the ids that op affects, beginning with id itself.
func (s confusing) matches(op, id string) []string {
	all := []string{id}
	for known := range s.ids {
		if op == s.op && known != id && id != "" && s.same(id, known) {
			all = append(all, known)
		}
	}
	return all
}

func (s confusing) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	if err := s.Memory.SaveSnapshot(ctx, snap); err != nil {
		return err
	}
	s.ids[snap.PersistenceID] = true
	for _, other := range s.matches("save", snap.PersistenceID)[1:] {
		_ = s.Memory.DeleteSnapshots(ctx, other, snap.Seq, snap.Seq)
	}
	return nil
}

func (s confusing) LoadSnapshot(ctx context.Context, id string, to uint64) (newest persistence.Snapshot, err error) {
	for _, id := range s.matches("load", id) {
		var snap persistence.Snapshot
		snap, err = s.Memory.LoadSnapshot(ctx, id, to)
		if snap.Seq > newest.Seq {
			newest = snap
		}
	}
	return newest, err
}

func (s confusing) DeleteSnapshots(ctx context.Context, id string, from, to uint64) (err error) {
	for _, id := range s.matches("delete", id) {
		err = s.Memory.DeleteSnapshots(ctx, id, from, to)
	}
	return err
}

func TestKitRefusesSnapshotsThatConfuseSimilarIDs(t *testing.T) {
	after := func(f func(string) string) func(a, b string) bool {
		return func(a, b string) bool { return f(a) == f(b) }
	}
	for name, same := range map[string]func(given, known string) bool{
		"case":            strings.EqualFold,
		"trailing spaces": after(func(id string) string { return strings.TrimRight(id, " ") }),
		"normalisation":   after(strings.NewReplacer("a\u0301", "á").Replace),
		"truncation":      after(func(id string) string { return id[:min(len(id), journals.IDMax-1)] }),
		"prefix":          func(given, known string) bool { return strings.HasPrefix(known, given+"/") },
		"wildcard":        func(given, known string) bool { return given == "a_" && len(known) == 2 },
	} {
		for _, op := range []string{"save", "load", "delete"} {
			t.Run(name+" in "+op, func(t *testing.T) {
				require.Contains(t, snapshotFailures(func() persistence.SnapshotStore {
					return confusing{persistence.NewMemory(), op, same, map[string]bool{}}
				}), "snapshot of")
			})
		}
	}
}

// caselessDeletion also deletes the events of the id in upper case.
type caselessDeletion struct{ *persistence.Memory }

func (j caselessDeletion) DeleteTo(ctx context.Context, id string, e actor.Epoch, seq uint64) error {
	if head, _ := j.ReadHead(ctx, strings.ToUpper(id)); head.Highest > 0 {
		_ = j.Memory.DeleteTo(ctx, strings.ToUpper(id), head.Fence, seq)
	}
	return j.Memory.DeleteTo(ctx, id, e, seq)
}

func TestKitRefusesADeletionThatConfusesSimilarIDs(t *testing.T) {
	require.Contains(t, journalFailures(func() persistence.Journal { return caselessDeletion{persistence.NewMemory()} }), `"A" holds 1 events, want 2`)
}
