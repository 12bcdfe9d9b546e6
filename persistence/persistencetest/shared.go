package persistencetest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/troupe-go/troupe/persistence"
)

// sharedChecks run on one pair of stores, so each check uses ids of its own.
var sharedChecks = []check[pair]{
	{"a fence holds for the other store", sharedFence},
	{"an append must follow the other store's last event", sharedNumbers},
	{"each store reads what the other has written and deleted", sharedReads},
	{"of concurrent appends of one number exactly one is stored", func(t testing.TB, p pair) { oneWinner(t, p[0], p[1]) }},
	{"after a claim has returned, no older write is stored", func(t testing.TB, p pair) { claimAgainstWriter(t, p[0], p[1]) }},
	{"readers miss nothing while both stores write", sharedOrder},
	{"an append is ordered after the other store's events that are known", orderedAfterKnown},
}

// twoStores runs sharedChecks, unless the store can't be opened twice.
func twoStores(t testing.TB, open func(t testing.TB) Store) {
	p, ok := openPair(t, open)
	if !ok {
		return
	}
	defer func() {
		if t.Failed() {
			t.Logf("if the store is meant for one node only, let it refuse to open a database that is already open; the kit then skips these checks")
		}
		if err := errors.Join(p[0].Close(), p[1].Close()); err != nil {
			t.Errorf("close: %v", err)
		}
	}()
	runAll(t, func(testing.TB) pair { return p }, sharedChecks)
}

// write is a call that takes an epoch. seq is the sequence number of the id's next event.
type write struct {
	name string
	call func(s Store, id string, count, seq uint64) error
}

// fencingWrites returns the calls that both check the fence and raise it.
func fencingWrites() []write {
	ctx := context.Background()
	return []write{
		{"claim", func(s Store, id string, count, _ uint64) error {
			_, err := s.Claim(ctx, id, epoch(count))
			return err
		}},
		{"append", func(s Store, id string, count, seq uint64) error {
			return s.Append(ctx, id, epoch(count), Events(id, epoch(count), seq, seq))
		}},
		{"append without events", func(s Store, id string, count, _ uint64) error { return s.Append(ctx, id, epoch(count), nil) }},
		{"delete", func(s Store, id string, count, _ uint64) error { return s.DeleteTo(ctx, id, epoch(count), 1) }},
	}
}

func sharedFence(t testing.TB, p pair) {
	refused := fencingWrites()
	save := write{"snapshot", func(s Store, id string, _, _ uint64) error {
		return s.SaveSnapshot(context.Background(), snapshot(id, 1))
	}}
	// A store that keeps its snapshots apart from the journal has no fence for them.
	mustClaim(t, p[0], "fence/own", epoch(2), 0)
	if errors.Is(save.call(p[0], "fence/own", 1, 1), persistence.ErrFenced) {
		refused = append(refused, save)
	}
	for i, takeOver := range fencingWrites() {
		for k, late := range refused {
			// Each combination has its own id, because a refusal may refresh the old owner's cache.
			id, former, current := fmt.Sprintf("fence/%d/%d", i, k), p[(i+k)%2], p[(i+k+1)%2]
			mustClaim(t, former, id, epoch(1), 0)
			mustAppend(t, former, id, epoch(1), 1, 2)
			if err := takeOver.call(current, id, 2, 3); err != nil {
				t.Fatalf("%s under a newer epoch, after the other store has written events 1 and 2: %v", takeOver.name, err)
			}
			what := fmt.Sprintf("%s of the old owner, after the new owner's %s through another store", late.name, takeOver.name)
			wantError(t, what, late.call(former, id, 1, 3), persistence.ErrFenced)
		}
	}
}

func sharedNumbers(t testing.TB, p pair) {
	const id, last = "numbers", 4
	for seq := uint64(1); seq <= last; seq++ {
		faster, slower := p[seq%2], p[(seq+1)%2]
		mustAppend(t, faster, id, epoch(1), seq, seq)
		err := slower.Append(context.Background(), id, epoch(1), Events(id, epoch(1), seq, seq))
		wantError(t, "append of a number that the other store has used", err, persistence.ErrConflict)
	}
	for _, s := range p {
		mustClaim(t, s, id, epoch(1), last)
		wantStored(t, s, id, Events(id, epoch(1), 1, last))
	}
}

func sharedReads(t testing.TB, p pair) {
	const id = "reads"
	ctx := context.Background()
	// Both stores read after each step, so that a cache would hold the previous results.
	wantInBoth := func(highest, events, newestSnapshot uint64) {
		t.Helper()
		for _, s := range p {
			eventually(t, "the highest sequence number in one of two stores", highest, func() (uint64, error) { return s.HighestSeq(ctx, id) })
			eventually(t, "the number of replayed events in one of two stores", events, func() (n uint64, _ error) {
				for _, err := range s.Replay(ctx, id, 1, persistence.SeqMax) {
					if err != nil {
						return n, err
					}
					n++
				}
				return n, nil
			})
			eventually(t, "the newest snapshot in one of two stores", newestSnapshot, func() (uint64, error) {
				snap, err := s.LoadSnapshot(ctx, id, math.MaxUint64)
				return snap.Seq, err
			})
		}
	}
	wantInBoth(0, 0, 0)
	for i, s := range p {
		seq := uint64(i + 1)
		mustAppend(t, s, id, epoch(1), seq, seq)
		mustSave(t, s, snapshot(id, seq))
		wantInBoth(seq, seq, seq)
	}
	mustDeleteTo(t, p[0], id, epoch(1), 1)
	if err := p[0].DeleteSnapshots(ctx, id, 2, 2); err != nil {
		t.Fatalf("delete of a snapshot: %v", err)
	}
	wantInBoth(2, 1, 1)
	// A recovery begins with a claim, and must then find all events at once.
	mustAppend(t, p[0], id, epoch(1), 3, 3)
	mustClaim(t, p[1], id, epoch(2), 3)
	wantStored(t, p[1], id, Events(id, epoch(1), 2, 3))
}
