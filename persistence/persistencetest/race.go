package persistencetest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/persistence"
)

var raceChecks = []check[persistence.Journal]{
	{"of concurrent appends of one number exactly one is stored", func(t testing.TB, j persistence.Journal) { oneWinner(t, j, j) }},
	{"concurrent appends to many ids are all stored", manyIDs},
	{"after a claim has returned, no older write is stored", func(t testing.TB, j persistence.Journal) { claimAgainstWriter(t, j, j) }},
	{"appends that nobody waits for take effect in order", submitted},
}

// oneWinner divides its writers between a and b, which are one journal or two on the same database.
func oneWinner(t testing.TB, a, b persistence.Journal) {
	const id, writers, rounds = "contended", 4, 25
	won := make([]int, rounds+1)
	var wonMu sync.Mutex
	var group sync.WaitGroup
	for w := range writers {
		j := []persistence.Journal{a, b}[w%2]
		group.Go(func() {
			for seq := uint64(1); seq <= rounds; seq++ {
				err := j.Append(context.Background(), id, epoch(1), Events(id, epoch(1), seq, seq))
				if err == nil {
					wonMu.Lock()
					won[seq]++
					wonMu.Unlock()
				} else if !errors.Is(err, persistence.ErrConflict) {
					t.Errorf("append of event %d: %v, want nil or a conflict", seq, err)
				}
			}
		})
	}
	group.Wait()
	for seq := 1; seq <= rounds; seq++ {
		if won[seq] != 1 {
			t.Errorf("event %d was acknowledged %d times, want once", seq, won[seq])
		}
	}
	mustClaim(t, a, id, epoch(1), rounds) // until a claim, a may lag behind b
	wantStored(t, a, id, Events(id, epoch(1), 1, rounds))
}

func manyIDs(t testing.TB, j persistence.Journal) {
	const writers, events = 16, 20
	name := func(w int) string { return fmt.Sprintf("many|%d", w) }
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			id := name(w)
			for seq := uint64(1); seq <= events; seq += 2 {
				if err := j.Append(context.Background(), id, epoch(1), Events(id, epoch(1), seq, seq+1)); err != nil {
					t.Errorf("append to %q: %v", id, err)
					return
				}
			}
		})
	}
	group.Wait()
	for w := range writers {
		wantStored(t, j, name(w), Events(name(w), epoch(1), 1, events))
	}
}

// claimAgainstWriter moves an id back and forth between j and other, which are one journal or two
// on the same database.
func claimAgainstWriter(t testing.TB, j, other persistence.Journal) {
	const id, owners = "handed", 6
	const appendsMax = 500 // ends a writer that a faulty journal never fences
	var group sync.WaitGroup
	defer group.Wait() // a writer must not report a failure after the test has ended
	var highest uint64
	for owner := uint64(1); owner <= owners; owner++ {
		writer := j
		j, other = other, j
		mustClaim(t, writer, id, epoch(owner), highest)
		next := highest + 1
		started := make(chan struct{})
		group.Go(func() { // writes until it is fenced
			for seq := next; seq < next+appendsMax; seq++ {
				err := writer.Append(context.Background(), id, epoch(owner), Events(id, epoch(owner), seq, seq))
				if seq == next {
					close(started)
				}
				if errors.Is(err, persistence.ErrFenced) {
					return
				}
				if err != nil {
					t.Errorf("append of owner %d: %v, want nil or fenced", owner, err)
					return
				}
			}
		})
		<-started
		var err error
		if highest, err = j.Claim(context.Background(), id, epoch(owner+1)); err != nil {
			t.Fatalf("claim: %v", err)
		}
		for _, e := range collect(t, j, id, 1, persistence.SeqMax) {
			if e.Seq > highest {
				t.Fatalf("event %d of epoch %v got in after the claim had returned %d", e.Seq, e.Epoch, highest)
			}
		}
	}
	group.Wait()
	wantHighest(t, j, id, highest)
	var last persistence.Event
	for _, e := range collect(t, j, id, 1, persistence.SeqMax) {
		if e.Seq != last.Seq+1 || e.Epoch.Older(last.Epoch) {
			t.Fatalf("event %d of epoch %v follows event %d of epoch %v", e.Seq, e.Epoch, last.Seq, last.Epoch)
		}
		last = e
	}
}

// submitted tests the optional [persistence.Submitter]: asynchronous appends must take effect in
// order, and report their errors.
func submitted(t testing.TB, j persistence.Journal) {
	s, ok := j.(persistence.Submitter)
	if !ok {
		skip(t, "the journal isn't a persistence.Submitter")
		return
	}
	const ids, events = 20, 10
	results := make(chan error, ids*events)
	submit := func(ctx context.Context, id string, seq uint64) {
		if !s.Submit(ctx, id, epoch(1), Events(id, epoch(1), seq, seq), func(err error) { results <- err }) {
			// Submit declined, for example because its queue is full.
			results <- j.Append(ctx, id, epoch(1), Events(id, epoch(1), seq, seq))
		}
	}
	result := func() error {
		t.Helper()
		err, ok := receive(results, answeredWithin)
		if !ok {
			t.Fatalf("the journal is a persistence.Submitter, but hasn't reported the result of an append within %v", answeredWithin)
		}
		return err
	}
	for seq := uint64(1); seq <= events; seq++ {
		for i := range ids {
			submit(context.Background(), fmt.Sprint("submitted|", i), seq)
		}
	}
	for range ids * events {
		if err := result(); err != nil {
			t.Fatalf("submitted append: %v", err)
		}
	}
	for i := range ids {
		id := fmt.Sprint("submitted|", i)
		wantStored(t, j, id, Events(id, epoch(1), 1, events))
	}
	submit(context.Background(), "submitted|0", events+2)
	wantError(t, "submitted append after a gap", result(), persistence.ErrConflict)
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	submit(ended, "submitted|0", events+1)
	if err := result(); err == nil {
		t.Fatal("an append whose context has ended was acknowledged")
	}
	wantHighest(t, j, "submitted|0", events)
	for i := range ids { // a claim doesn't overtake the append before it
		id := fmt.Sprint("submitted|", i)
		submit(context.Background(), id, events+1)
		if highest, err := j.Claim(context.Background(), id, epoch(1)); err != nil || highest != events+1 {
			t.Fatalf("claim after a submitted append: highest %d, %v", highest, err)
		}
		if err := result(); err != nil {
			t.Fatalf("submitted append before a claim: %v", err)
		}
	}
}
