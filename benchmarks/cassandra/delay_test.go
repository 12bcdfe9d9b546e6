package cassandra_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/accounts"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// follower is the handler of a projection. It counts the events, and refuses gaps.
type follower struct {
	progress chan struct{}

	mu      sync.Mutex
	seqs    map[string]uint64
	handled int
	at      time.Time // when the last new event was handled
	gap     error
}

// follow starts a projection that stores its progress in its journal.
func follow(tb testing.TB, sys *actor.System, s store, filter persistence.Filter) *follower {
	f := &follower{progress: make(chan struct{}, 1), seqs: map[string]uint64{}}
	_, err := actor.SpawnTyped(sys, "", func() actor.Receiver[projection.Command] {
		return projection.New(projection.Config{Name: filter.Kind, Journal: s, Filter: filter, Target: projection.AtLeastOnce(s.Offsets(), f.handle)})
	})
	require.NoError(tb, err)
	return f
}

func (f *follower) handle(_ context.Context, events []projection.Event) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range events {
		switch next := f.seqs[e.PersistenceID] + 1; {
		case e.Seq > next:
			f.gap = fmt.Errorf("the projection has missed event %d of %s", next, e.PersistenceID)
		case e.Seq == next:
			f.seqs[e.PersistenceID] = next
			f.handled++
			f.at = time.Now()
		}
	}
	select {
	case f.progress <- struct{}{}:
	default:
	}
	return nil
}

// await waits until count events have been handled, and returns the time of the last one.
func (f *follower) await(ctx context.Context, count int) (time.Time, error) {
	for {
		f.mu.Lock()
		handled, at, gap := f.handled, f.at, f.gap
		f.mu.Unlock()
		if handled == count || gap != nil {
			return at, gap
		}
		select {
		case <-f.progress:
		case <-ctx.Done():
			return at, fmt.Errorf("the projection has handled %d events, want %d: %w", handled, count, ctx.Err())
		}
	}
}

// delays appends single events to an id of a new kind, and measures from the call of Append to the handler of a projection.
func delays(tb testing.TB, writer, reader store, samples int) compare.Figures {
	kind := rand.Text()
	ctx, cancel := context.WithTimeout(tb.Context(), patient)
	defer cancel()
	f := follow(tb, startAccounts(tb, reader, 0).System(), reader, persistence.Filter{Kind: kind})
	var appends, delays []float64
	for seq := 1; seq <= 1+samples; seq++ {
		// Multiples of the golden ratio spread the appends evenly over the projection's period of polling.
		_, phase := math.Modf(float64(seq) * math.Phi)
		time.Sleep(time.Duration(phase * float64(journals.PollEvery)))
		began := time.Now()
		require.NoError(tb, writer.Append(ctx, kind+"/1", accounts.Epoch, accounts.Stored(seq, seq)))
		appends = append(appends, milliseconds(time.Since(began)))
		handled, err := f.await(ctx, seq)
		require.NoError(tb, err)
		delays = append(delays, milliseconds(handled.Sub(began)))
	}
	appends, delays = appends[1:], delays[1:] // the first event waits for the projection's start
	return compare.Figures{"append-ms": median(appends), "delay-ms": median(delays), "longest-ms": slices.Max(delays)}
}
