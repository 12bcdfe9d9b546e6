package remember

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/internal/clustered/fit"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

const (
	// compactAfter is how many events a shard may have, besides those that list its entities,
	// before they are replaced by such a list.
	compactAfter = 1000
	// appendMax is how many events go into one append: at most 3.4 MB.
	appendMax = 4
	// maxIDs is how many ids go into one event. Even with the longest ids, that is less
	// than the maximum size of a payload.
	maxIDs = 5000
	// maxAttempts is how often an update is tried while other calls write to the same shard.
	maxAttempts = 100
)

// Store is a [sharding.EntityStore] over a journal. Make one with [New].
type Store struct {
	journal persistence.Journal

	// mu is never held while the journal is called: a simulation runs one goroutine at a time.
	mu     sync.Mutex
	shards map[sharding.ShardID]*shard // those that no call is using
}

// shard caches the state of a shard that this process has opened. One call uses it at a time.
type shard struct {
	epoch  actor.Epoch
	last   uint64 // sequence number of the last event
	events int    // number of events that aren't deleted
	ids    map[string]bool
	stale  bool // a write has failed: read the shard again before the next write
	lost   bool // the journal lacks changes that ids has
}

// New returns a store that uses the journal, which may hold other data as well.
func New(journal persistence.Journal) *Store {
	return &Store{journal: journal, shards: map[sharding.ShardID]*shard{}}
}

func idOf(s sharding.ShardID) string {
	return fmt.Sprintf("troupe-entities/%s/%d", s.Sharding, s.Shard)
}

// take returns the cache of a shard for the use of one call. A call that overlaps with another gets an
// empty cache; the journal's epochs and sequence numbers keep the two apart.
func (s *Store) take(id sharding.ShardID) *shard {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.shards[id]
	if found == nil {
		return &shard{stale: true}
	}
	delete(s.shards, id)
	return found
}

// putBack keeps the cache of a shard, unless an overlapping call has left a newer one.
func (s *Store) putBack(id sharding.ShardID, sh *shard) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if other := s.shards[id]; other == nil || other.epoch.Older(sh.epoch) || other.epoch == sh.epoch && other.last <= sh.last {
		s.shards[id] = sh
	}
}

// Open implements [sharding.EntityStore].
func (s *Store) Open(ctx context.Context, id sharding.ShardID, epoch actor.Epoch) ([]string, error) {
	sh := s.take(id)
	defer s.putBack(id, sh)
	if err := s.read(ctx, id, sh, epoch); err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(sh.ids)), nil
}

// read claims the shard's persistence id for the epoch and replays its events.
func (s *Store) read(ctx context.Context, id sharding.ShardID, sh *shard, epoch actor.Epoch) error {
	last, err := s.journal.Claim(ctx, idOf(id), epoch)
	if err != nil {
		return failure("open", id, err)
	}
	ids, events := map[string]bool{}, 0
	for e, err := range s.journal.Replay(ctx, idOf(id), 1, last) {
		if err != nil {
			return failure("read", id, err)
		}
		names, err := decode(e.Payload)
		if err != nil {
			return failure("read", id, err)
		}
		events++
		switch e.Name {
		case systemevent.EntitiesRunning:
			clear(ids)
			fallthrough
		case systemevent.EntitiesStarted:
			for _, n := range names {
				ids[n] = true
			}
		case systemevent.EntitiesStopped:
			for _, n := range names {
				delete(ids, n)
			}
		default:
			return failure("read", id, fmt.Errorf("event %d is a %.64q", e.Seq, e.Name))
		}
	}
	sh.epoch, sh.last, sh.ids, sh.events, sh.stale = epoch, last, ids, events, false
	return nil
}

// failure wraps an error of the journal. If the shard has a newer host, the result is
// [sharding.ErrReplaced].
func failure(what string, id sharding.ShardID, err error) error {
	if errors.Is(err, persistence.ErrFenced) {
		err = fmt.Errorf("%w: %w", sharding.ErrReplaced, err)
	}
	return fmt.Errorf("%s the entities of shard %d of %q: %w", what, id.Shard, id.Sharding, err)
}

// Update implements [sharding.EntityStore].
func (s *Store) Update(ctx context.Context, id sharding.ShardID, epoch actor.Epoch, started, stopped []string) error {
	sh := s.take(id)
	defer s.putBack(id, sh)
	for attempt := 1; ; attempt++ {
		err := s.update(ctx, id, sh, epoch, started, stopped)
		if !errors.Is(err, persistence.ErrConflict) || attempt == maxAttempts { // else another call has written in between
			return err
		}
	}
}

func (s *Store) update(ctx context.Context, id sharding.ShardID, sh *shard, epoch actor.Epoch, started, stopped []string) error {
	if sh.stale || sh.epoch != epoch {
		if err := s.reread(ctx, id, sh, epoch); err != nil {
			return err
		}
	}
	if err := s.write(ctx, id, sh, started, stopped); err != nil {
		return err
	}
	if sh.events >= compactAfter+2*len(sh.ids)/maxIDs {
		s.compact(ctx, id, sh)
	}
	return nil
}

// reread reads a shard again. If the journal has lost events of the current host, as in a failover
// to an asynchronous standby, their changes are written again.
func (s *Store) reread(ctx context.Context, id sharding.ShardID, sh *shard, epoch actor.Epoch) error {
	known, last, same := sh.ids, sh.last, sh.epoch == epoch
	if err := s.read(ctx, id, sh, epoch); err != nil {
		return err
	}
	if !same || sh.last >= last && !sh.lost {
		sh.lost = false
		return nil
	}
	err := s.write(ctx, id, sh, without(known, sh.ids), without(sh.ids, known))
	sh.lost = err != nil
	if sh.lost {
		sh.ids = known // for the next attempt
	}
	return err
}

// without returns the ids in a that aren't in b, sorted.
func without(a, b map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(id string) bool { return b[id] })
}

// write appends the events for a change, and applies it to the cache. Without ids it only checks the epoch.
func (s *Store) write(ctx context.Context, id sharding.ShardID, sh *shard, started, stopped []string) error {
	var events []persistence.Event
	add := func(name string, ids []string) {
		for some := range slices.Chunk(ids, maxIDs) {
			events = append(events, persistence.Event{Seq: sh.last + uint64(len(events)) + 1, Name: name, Payload: encode(some)})
		}
	}
	add(systemevent.EntitiesStarted, started)
	add(systemevent.EntitiesStopped, stopped)
	sh.stale = true // unless all appends return nil
	for first := true; first || len(events) > 0; first = false {
		n := len(fit.Prefix(s.journal, idOf(id), events[:min(len(events), appendMax)]))
		if err := s.journal.Append(ctx, idOf(id), sh.epoch, events[:n]); err != nil {
			return failure("write", id, err)
		}
		sh.last, sh.events, events = sh.last+uint64(n), sh.events+n, events[n:]
	}
	sh.stale = false
	for _, n := range started {
		sh.ids[n] = true
	}
	for _, n := range stopped {
		delete(sh.ids, n)
	}
	if len(sh.ids) == 0 {
		sh.ids = map[string]bool{} // an emptied map keeps the memory of a burst
	}
	return nil
}

// compact lists the running entities as started, and deletes the events before that list. The
// journal has the same entities after each step, so an error loses nothing, and the next compaction
// does the rest.
func (s *Store) compact(ctx context.Context, id sharding.ShardID, sh *shard) {
	before := sh.last
	if s.write(ctx, id, sh, slices.Sorted(maps.Keys(sh.ids)), nil) == nil {
		sh.events = int(sh.last - before)
		_ = s.journal.DeleteTo(ctx, idOf(id), sh.epoch, before)
	}
}

func encode(ids []string) []byte {
	b := wire.AppendUvarint(nil, uint64(len(ids)))
	for _, id := range ids {
		b = wire.AppendString(b, id)
	}
	return b
}

func decode(b []byte) ([]string, error) {
	r := wire.NewReader(b)
	ids := make([]string, r.Count(1))
	for i := range ids {
		ids[i] = r.String()
	}
	return ids, r.Done()
}
