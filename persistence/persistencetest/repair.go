package persistencetest

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
)

// Repairer runs the conformance tests for an implementation of [persistence.Repairer]. open must
// return an empty store that was opened for repairs.
func Repairer(t testing.TB, open func(t testing.TB) repair.Store) {
	t.Helper()
	runAll(t, open, repairChecks)
}

var repairChecks = []check[repair.Store]{
	{"a head says what is stored", readHead},
	{"what is outside of a new head is deleted", setHead},
	{"a head must match the stored events", wrongHead},
	{"the zero head removes an id", removeHead},
	{"an id can begin after events that aren't there", laterHead},
	{"a large deletion leaves nothing behind", largeDeletion},
	{"a copy into the store keeps the order of events", orderedCopy},
}

// expectHead checks that the head of id equals want, and that exactly the events after
// want.DeletedTo and up to want.Highest can be read.
func expectHead(t testing.TB, s repair.Store, id string, want persistence.Head) {
	t.Helper()
	h, err := s.ReadHead(context.Background(), id)
	if err != nil || h != want {
		t.Fatalf("head of %q: %+v, %v; want %+v", id, h, err, want)
	}
	next := want.DeletedTo + 1
	for e, err := range s.Replay(context.Background(), id, 1, persistence.SeqMax) {
		if err != nil || e.Seq != next {
			t.Fatalf("replay of %q: event %d, %v; want %d", id, e.Seq, err, next)
		}
		next++
	}
	if next != want.Highest+1 {
		t.Fatalf("replay of %q ends before event %d; want it to end after %d", id, next, want.Highest)
	}
	seen := 0
	for e, err := range s.Events(context.Background(), persistence.Filter{}, persistence.Offset{}) {
		if err != nil {
			t.Fatalf("events: %v", err)
		}
		if e.PersistenceID == id {
			seen++
		}
	}
	if seen != int(want.Highest-want.DeletedTo) {
		t.Fatalf("readers see %d events of %q; want %d", seen, id, want.Highest-want.DeletedTo)
	}
}

func fill(t testing.TB, s repair.Store, id string) {
	t.Helper()
	if err := s.Append(context.Background(), id, epoch(1), Events(id, epoch(1), 1, 10)); err != nil {
		t.Fatalf("append: %v", err)
	}
	mustSave(t, s, snapshot(id, 4), snapshot(id, 8))
}

func mustSetHead(t testing.TB, s repair.Store, id string, h persistence.Head) {
	t.Helper()
	if err := s.SetHead(context.Background(), id, h); err != nil {
		t.Fatalf("set head of %q to %+v: %v", id, h, err)
	}
	expectHead(t, s, id, h)
}

func readHead(t testing.TB, s repair.Store) {
	expectHead(t, s, "x", persistence.Head{})
	fill(t, s, "x")
	expectHead(t, s, "x", persistence.Head{Highest: 10, Fence: epoch(1)})
	if err := s.DeleteTo(context.Background(), "x", epoch(2), 3); err != nil {
		t.Fatalf("delete: %v", err)
	}
	expectHead(t, s, "x", persistence.Head{Highest: 10, DeletedTo: 3, Fence: epoch(2)})
}

func setHead(t testing.TB, s repair.Store) {
	fill(t, s, "x")
	fill(t, s, "y")
	mustSetHead(t, s, "x", persistence.Head{Highest: 7, DeletedTo: 2, Fence: epoch(3)})
	expectHead(t, s, "y", persistence.Head{Highest: 10, Fence: epoch(1)})
	snap, err := s.LoadSnapshot(context.Background(), "x", persistence.SeqMax)
	if err != nil || snap.Seq != 4 {
		t.Fatalf("snapshot %d, %v; want 4: the one after the last event is deleted", snap.Seq, err)
	}
	// The number of a deleted event is used again.
	if err := s.Append(context.Background(), "x", epoch(3), Events("x", epoch(3), 8, 9)); err != nil {
		t.Fatalf("append after a repair: %v", err)
	}
	expectHead(t, s, "x", persistence.Head{Highest: 9, DeletedTo: 2, Fence: epoch(3)})
	if err := s.Append(context.Background(), "x", epoch(2), Events("x", epoch(2), 10, 10)); !errors.Is(err, persistence.ErrFenced) {
		t.Fatalf("append by a former owner: %v; want ErrFenced", err)
	}
}

func wrongHead(t testing.TB, s repair.Store) {
	fill(t, s, "x")
	for _, h := range []persistence.Head{{Highest: 11}, {Highest: 3, DeletedTo: 4}, {Highest: 20, DeletedTo: 5}} {
		if err := s.SetHead(context.Background(), "x", h); !errors.Is(err, persistence.ErrInvalid) {
			t.Fatalf("set head to %+v: %v; want ErrInvalid", h, err)
		}
	}
	expectHead(t, s, "x", persistence.Head{Highest: 10, Fence: epoch(1)})
}

func removeHead(t testing.TB, s repair.Store) {
	fill(t, s, "x")
	fill(t, s, "y")
	mustSetHead(t, s, "x", persistence.Head{})
	ids, err := s.IDs(context.Background(), "", "", 10)
	if err != nil || !slices.Equal(ids, []string{"y"}) {
		t.Fatalf("ids %v, %v; want y only", ids, err)
	}
	snap, err := s.LoadSnapshot(context.Background(), "x", persistence.SeqMax)
	if err != nil || snap.Seq != 0 {
		t.Fatalf("snapshot %d, %v; want none", snap.Seq, err)
	}
	fill(t, s, "x")
}

func laterHead(t testing.TB, s repair.Store) {
	mustSetHead(t, s, "x", persistence.Head{Highest: 6, DeletedTo: 6, Fence: epoch(1)})
	if err := s.Append(context.Background(), "x", epoch(1), Events("x", epoch(1), 7, 8)); err != nil {
		t.Fatalf("append: %v", err)
	}
	expectHead(t, s, "x", persistence.Head{Highest: 8, DeletedTo: 6, Fence: epoch(1)})
}

func largeDeletion(t testing.TB, s repair.Store) {
	const events, snapshots = 1500, 40
	ctx := context.Background()
	err := s.Append(ctx, "x", epoch(1), Events("x", epoch(1), 1, events))
	for seq := range uint64(snapshots) {
		err = errors.Join(err, s.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: "x", Seq: seq + 1, Epoch: epoch(1), Name: "s"}))
	}
	if err := errors.Join(err, s.DeleteTo(ctx, "x", epoch(1), events-1), s.DeleteSnapshots(ctx, "x", 0, snapshots)); err != nil {
		t.Fatal(err)
	}
	expectHead(t, s, "x", persistence.Head{Highest: events, DeletedTo: events - 1, Fence: epoch(1)})
	if snap, err := s.LoadSnapshot(ctx, "x", persistence.SeqMax); err != nil || snap.Seq != 0 {
		t.Fatalf("snapshot %d is left, %v; want none", snap.Seq, err)
	}
}

func orderedCopy(t testing.TB, to repair.Store) {
	ctx, from := context.Background(), persistence.NewMemory()
	var want, got []string
	for round := uint64(1); round <= 2; round++ { // the second copy continues the first one
		for seq := 2*round - 1; seq <= 2*round; seq++ {
			for _, id := range []string{"user/ada", "order/1", "invoice/1"} {
				if err := from.Append(ctx, id, epoch(seq), Events(id, epoch(seq), seq, seq)); err != nil {
					t.Fatal(err)
				}
				want = append(want, id)
			}
		}
		if _, err := repair.Copy(ctx, from, to, "", true); err != nil {
			t.Fatal(err)
		}
	}
	for e, err := range to.Events(ctx, persistence.Filter{}, persistence.Offset{}) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, e.PersistenceID)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the copy has events of %v; want %v", got, want)
	}
}
