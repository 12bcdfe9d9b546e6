package sqlite

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

const (
	// maxProbeWait is how long the reads of a probe may take.
	maxProbeWait = 5 * time.Second
	// probeID follows the name of a type in the persistence id that a probe reads.
	probeID = "/troupe-probe"
)

// probe finds the stores behind wrappers, which hide all methods except those of an interface. It travels in the
// context of a read, and each store that gets the read adds itself.
type probe struct {
	mu    sync.Mutex
	found []*Store
}

type probeKey struct{}

// answerProbe adds the store to the probe in ctx, if there is one.
func (s *Store) answerProbe(ctx context.Context) {
	p, ok := ctx.Value(probeKey{}).(*probe)
	if !ok {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.found, s) {
		p.found = append(p.found, s)
	}
}

// storesBehind returns the SQLite stores to which journals and snapshot stores lead. The results of the reads don't matter.
func storesBehind(ctx context.Context, journals map[string]persistence.Journal, snapshots map[string]persistence.SnapshotStore) []*Store {
	p := &probe{}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, probeKey{}, p), maxProbeWait)
	defer cancel()
	var reads sync.WaitGroup
	ask := func(store any, read func()) {
		reads.Go(func() {
			defer func() { _ = recover() }() // a wrapper that panics fails its entities, and not the node
			if direct, ok := store.(interface{ answerProbe(context.Context) }); ok {
				direct.answerProbe(ctx)
			} else if store != nil {
				read()
			}
		})
	}
	for _, kind := range slices.Sorted(maps.Keys(journals)) {
		journal := journals[kind]
		ask(journal, func() { _, _ = journal.HighestSeq(ctx, kind+probeID) })
	}
	for _, kind := range slices.Sorted(maps.Keys(snapshots)) {
		store := snapshots[kind]
		ask(store, func() { _, _ = store.LoadSnapshot(ctx, kind+probeID, persistence.SeqMax) })
	}
	go func() {
		reads.Wait()
		cancel()
	}()
	<-ctx.Done()
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.found), func(s *Store) bool { return s == nil })
}
