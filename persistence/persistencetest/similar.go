package persistencetest

import (
	"context"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// similarIDs returns different ids that a database may take for the same one: because it ignores
// case, spaces or accents, normalises Unicode, compares numbers, matches prefixes or patterns, or
// indexes only the beginning of a long text.
func similarIDs() []string {
	long := strings.Repeat("a", journals.IDMax-1)
	return []string{
		"a", "A", "a ", " a", "a|1", "a|10", "a/1", "a%", "a_", "a\x01", "a\x01b", "á", "a\u0301", "ß", "ss", "😀", "😁",
		"1", "01", "1.0", long, long + "a", long + "b",
	}
}

func independentIDs(t testing.TB, j persistence.Journal) {
	ids := similarIDs()
	for i, id := range ids {
		mustAppend(t, j, id, epoch(uint64(i)), 1, uint64(i+1))
	}
	for i, id := range ids {
		wantStored(t, j, id, Events(id, epoch(uint64(i)), 1, uint64(i+1)))
		wantHighest(t, j, id, uint64(i+1))
	}
	for i, id := range ids { // no deletion may have touched the ids that follow it
		wantStored(t, j, id, Events(id, epoch(uint64(i)), 1, uint64(i+1)))
		mustDeleteTo(t, j, id, epoch(uint64(i)), uint64(i+1))
	}
}

func independentSnapshots(t testing.TB, s persistence.SnapshotStore) {
	ids := similarIDs()
	// Each deletion is checked only against the ids after it, and a prefix matches in only one
	// direction. So the second round reverses the order.
	for range 2 {
		for i, id := range ids {
			wantSnapshot(t, s, id, math.MaxUint64, persistence.Snapshot{})
			// The number that all ids share reveals a save that replaces another id's snapshot.
			// The number of its own reveals a load that finds another id's newer snapshot.
			mustSave(t, s, snapshot(id, 1), snapshot(id, uint64(i+2)))
		}
		for i, id := range ids {
			wantSnapshot(t, s, id, 1, snapshot(id, 1))
			wantSnapshot(t, s, id, math.MaxUint64, snapshot(id, uint64(i+2)))
			if err := s.DeleteSnapshots(context.Background(), id, 0, math.MaxUint64); err != nil {
				t.Fatalf("delete of the snapshots of %q: %v", id, err)
			}
		}
		slices.Reverse(ids)
	}
}
