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
	// maxProbeWait is how long storesBehind waits for its dummy reads.
	maxProbeWait = 5 * time.Second
	// probeID is appended to an entity type's name to form the persistence id for a dummy read; see
	// [probe].
	probeID = "/troupe-probe"
)

// probe discovers SQLite stores that are hidden behind wrappers, where a type assertion can't find
// them. It is passed in the context of a dummy read, and each Store that the read reaches adds
// itself to the probe.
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

// storesBehind returns the SQLite stores among journals and snapshots, including those inside
// wrappers. It finds the latter with a dummy read, whose result it ignores; see [probe].
func storesBehind(ctx context.Context, journals map[string]persistence.Journal, snapshots map[string]persistence.SnapshotStore) []*Store {
	p := &probe{}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, probeKey{}, p), maxProbeWait)
	defer cancel()
	var reads sync.WaitGroup
	ask := func(store any, read func()) {
		reads.Go(func() {
			defer func() { _ = recover() }() // a wrapper's panic must not crash the node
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
