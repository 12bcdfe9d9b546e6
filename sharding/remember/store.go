package remember

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

const (
	// compactAfter is the number of events at which a shard's history is replaced by a list of its
	// running entities. The events needed for that list don't count.
	compactAfter = 1000
	// appendMax is the maximum number of events in one append to the journal. It limits an append
	// to 3.4 MB.
	appendMax = 4
	// maxIDs is the maximum number of entity ids in one event. Even with the longest ids, the event
	// stays below the journal's size limit for a payload.
	maxIDs = 5000
	// maxAttempts is how often an update is tried while other calls write to the same shard.
	maxAttempts = 100
)

// Store is a [sharding.EntityStore] that keeps the entity ids in a journal. Create one with [New].
type Store struct {
	journal persistence.Journal

	// mu guards shards. It must not be held during a call to the journal: the simulator runs one
	// goroutine at a time, so blocking on mu there would deadlock.
	mu     sync.Mutex
	shards map[sharding.ShardID]*shard // cached shards; a call removes the entry while it uses it
}

// shard caches the state of a shard that this process has opened. One call uses it at a time.
type shard struct {
	epoch  actor.Epoch
	last   uint64 // sequence number of the shard's last event in the journal
	events int    // number of the shard's events that haven't been deleted
	ids    map[string]bool
	stale  bool // a write has failed: read the shard again before the next write
	lost   bool // the journal has lost changes, which must be rewritten from this cache
}

// New returns a store that uses the journal, which may hold other data as well.
func New(journal persistence.Journal) *Store {
	return &Store{journal: journal, shards: map[sharding.ShardID]*shard{}}
}

func idOf(s sharding.ShardID) string {
	return fmt.Sprintf("troupe-entities/%s/%d", s.Sharding, s.Shard)
}

// take removes and returns the cached state of shard id, for the exclusive use of one call. A
// concurrent call receives an empty state instead; the journal's checks of epochs and sequence
// numbers detect conflicting writes.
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

// putBack returns sh to the cache, unless a concurrent call has stored a newer state of the shard.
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

// read loads the ids of a shard's remembered entities from the journal into sh. It first claims the
// shard's persistence id with epoch, which fences the shard's earlier hosts.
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
		case journals.EntitiesRunning:
			clear(ids)
			fallthrough
		case journals.EntitiesStarted:
			for _, n := range names {
				ids[n] = true
			}
		case journals.EntitiesStopped:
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
		// A conflict means that another call wrote first, so retry.
		if !errors.Is(err, persistence.ErrConflict) || attempt == maxAttempts {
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
		sh.ids = known // keep the correct ids for the next attempt
	}
	return err
}

// without returns the ids in a that aren't in b, sorted.
func without(a, b map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(id string) bool { return b[id] })
}

// write records in the journal, and in the cache sh, that the given entities of a shard have
// started or stopped. If both lists are empty, it only checks that no newer host has fenced this
// one.
func (s *Store) write(ctx context.Context, id sharding.ShardID, sh *shard, started, stopped []string) error {
	var events []persistence.Event
	add := func(name string, ids []string) {
		for some := range slices.Chunk(ids, maxIDs) {
			events = append(events, persistence.Event{Seq: sh.last + uint64(len(events)) + 1, Name: name, Payload: encode(some)})
		}
	}
	add(journals.EntitiesStarted, started)
	add(journals.EntitiesStopped, stopped)
	sh.stale = true // cleared below if all appends succeed
	for first := true; first || len(events) > 0; first = false {
		n := len(journals.FittingPrefix(s.journal, idOf(id), events[:min(len(events), appendMax)]))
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
		sh.ids = map[string]bool{} // an emptied map doesn't release its memory
	}
	return nil
}

// compact appends events that list all running entities as started, and deletes the earlier events.
// A replay yields the same entities after each step, so an error loses nothing, and the next
// compaction finishes the job.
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
