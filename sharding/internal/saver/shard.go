package saver

import (
	"maps"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/backup"
	"github.com/troupe-go/troupe/sharding/internal/copier"
	"github.com/troupe-go/troupe/sharding/internal/saving"
)

// Host is the interface through which a [Shard] calls the shard's actor. No method blocks.
type Host interface {
	// Loaded reports that an entity for which [Shard.Open] has returned false no longer waits for its load.
	Loaded(id string)
	// Flushed reports that the result of [Shard.IsFlushed] may have become true.
	Flushed()
}

// Shard holds the states of one grant that are in use or unsaved. It is safe for concurrent use.
type Shard struct {
	*Saver
	epoch  actor.Epoch
	backup *copier.Shard // nil if the type has no backups
	host   Host

	mu      sync.Mutex
	entries map[string]*entry
	// pending and stuck count the unsaved states whose entities don't run. The saves of the latter keep failing.
	pending, stuck int
	awaitsFlush    bool              // whether Host.Flushed is due when they fall
	hasEnded       bool              // whether the grant has ended; some entities may still linger
	handed         map[string][]byte // collects the states for the next host during a release, if it needs them

	// These fields are empty whenever the lock is free.
	changes  []backup.Change // enter the backup together, so that they need only one message
	onCopied copier.Callback // waits for them, or is nil
	later    []func()        // run once the lock has been released
}

// Shard returns the states of a new grant. backup may be nil.
func (v *Saver) Shard(epoch actor.Epoch, backup *copier.Shard, host Host) *Shard {
	return &Shard{Saver: v, epoch: epoch, backup: backup, host: host, entries: map[string]*entry{}}
}

// HasState reports whether a state from the backup or from a former host is more than the record of a deletion.
func HasState(encoded []byte) bool { return warm.SplitVersion(encoded).State != nil }

// unlock releases the lock, and returns what must be done next, or nil.
func (s *Shard) unlock() (perform func()) {
	later, hasRecorded := s.later, len(s.changes) > 0 || s.onCopied != nil
	if hasRecorded {
		s.backup.Record(s.onCopied, s.changes...)
	}
	s.changes, s.onCopied, s.later = nil, nil, nil
	s.mu.Unlock()
	if len(later) == 0 && !hasRecorded {
		return nil
	}
	return func() {
		if hasRecorded {
			s.backup.Perform()
		}
		for _, f := range later {
			f()
		}
	}
}

func (s *Shard) unlockAndPerform() {
	if perform := s.unlock(); perform != nil {
		perform()
	}
}

// unlockAndPerformSoon is for callers that may hold the lock of a route, which sending an output may need.
func (s *Shard) unlockAndPerformSoon() {
	if perform := s.unlock(); perform != nil {
		s.sys.Executor().Go(perform)
	}
}

// entryOf returns the entry of an entity, which it adds if necessary. inherited is the state from the former
// host, or nil. The caller must hold the lock, and apply an event to a new entry.
func (s *Shard) entryOf(id string, inherited []byte) *entry {
	if e := s.entries[id]; e != nil {
		return e
	}
	if inherited == nil && s.backup != nil {
		inherited = s.backup.State(id)
	}
	e := &entry{shard: s, id: id}
	if inherited != nil {
		v := warm.SplitVersion(inherited)
		e.life, e.state, e.version = saving.Inherited(v.HasVersion, v.IsSaved), v.State, v.Version
		if v.Erases {
			e.erasedBy = e.life.Latest()
		}
		e.recount(saving.State{})
	}
	s.entries[id] = e
	return e
}

// Open reserves the state of an entity that is to start, and reports whether it may. If not, the state is being
// loaded, and [Host].Loaded follows. inherited is the state from the former host, or nil. isRequested is set if a
// message waits for the entity.
func (s *Shard) Open(id string, inherited []byte, isRequested bool) (mayStart bool) {
	s.mu.Lock()
	defer s.unlockAndPerform()
	e := s.entryOf(id, inherited)
	e.step(saving.Open, occasion{Facts: saving.Facts{Requested: isRequested}})
	return e.life.MayStart()
}

// Adopt has an inherited state saved if that is necessary, even if its entity never starts. If inherited is nil,
// it takes the state from the backup. It reports whether the shard keeps the state until then.
func (s *Shard) Adopt(id string, inherited []byte) (isKept bool) {
	s.mu.Lock()
	defer s.unlockAndPerform()
	if s.entries[id] == nil {
		s.entryOf(id, inherited).step(saving.Parked, occasion{})
	}
	return s.entries[id] != nil
}

// Evict removes the states of entities that don't run from the backup, as soon as the store has them.
func (s *Shard) Evict(ids []string) {
	s.mu.Lock()
	defer s.unlockAndPerform()
	for _, id := range ids {
		s.entryOf(id, nil).step(saving.Evicted, occasion{})
	}
}

// Park reports that an entity has no actor, which matters if its start has failed or was cancelled. It may be
// called under the route's lock.
func (s *Shard) Park(id string) {
	s.mu.Lock()
	defer s.unlockAndPerformSoon()
	if e := s.entries[id]; e != nil {
		e.outlet = nil
		e.step(saving.Parked, occasion{})
	}
}

// CancelMove reports that the shard stays on this host. It returns the ids of the states that were to move.
func (s *Shard) CancelMove() (parked []string) {
	s.mu.Lock()
	defer s.unlockAndPerform()
	for _, id := range slices.Sorted(maps.Keys(s.entries)) {
		if e := s.entries[id]; e.life.IsMoving() {
			e.step(saving.MoveCancelled, occasion{})
			parked = append(parked, id)
		}
	}
	return parked
}

// recount updates pending and stuck for an entry that has changed. The caller must hold the lock.
func (s *Shard) recount(before, now saving.State) {
	pending := oneIf(isPending(now)) - oneIf(isPending(before))
	stuck := oneIf(now.IsLeftBehind()) - oneIf(before.IsLeftBehind()) - pending
	s.pending, s.stuck = s.pending+pending, s.stuck+stuck
	if s.awaitsFlush && s.pending == 0 && (pending < 0 || stuck < 0) {
		s.awaitsFlush, s.later = false, append(s.later, s.host.Flushed)
	}
}

func isPending(s saving.State) bool { return s.IsLeftBehind() && !s.IsStuck() }

// IsFlushed reports whether a hand-off needn't wait for any save. If not, [Host].Flushed follows. The last host
// waits even for saves that keep failing, because nobody else could repeat them. s may be nil.
func (s *Shard) IsFlushed(isLast bool) bool {
	if s == nil {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaitsFlush = s.pending > 0 || s.stuck > 0 && isLast
	return !s.awaitsFlush
}

// HasLeftBehind reports whether the shard has unsaved states whose entities don't run.
func (s *Shard) HasLeftBehind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pending+s.stuck > 0
}

// IsSettled is like [Shard.IsFlushed], for one lingering entity. s may be nil.
func (s *Shard) IsSettled(id string) bool {
	if s == nil {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[id]
	return e == nil || !isPending(e.life)
}

// Successor specifies who takes over the states that a shard releases.
type Successor uint8

// The successors.
const (
	ByHandOff Successor = iota // the next host fetches the states, unless it has them from the backup
	ByBackup                   // the shard is stopped by force, so only its backup passes states on
	Nobody                     // this is the last host
)

// End reports the end of the grant, and releases all states except those of the lingering entities.
func (s *Shard) End(lingering []string, to Successor) (handed map[string][]byte) {
	s.mu.Lock()
	s.hasEnded = true
	ids := slices.Sorted(maps.Keys(s.entries))
	s.mu.Unlock()
	return s.Release(slices.DeleteFunc(ids, func(id string) bool {
		_, lingers := slices.BinarySearch(lingering, id)
		return lingers
	}), to)
}

// Release stops saving the states of some entities that don't run, and returns those that the hand-off must pass
// on. It may be called under the route's lock.
func (s *Shard) Release(ids []string, to Successor) (handed map[string][]byte) {
	s.mu.Lock()
	defer s.unlockAndPerformSoon()
	if to == ByHandOff && (s.backup == nil || s.backup.NeedsHandOff()) {
		handed = map[string][]byte{}
	}
	s.handed = handed
	facts := saving.Facts{IsLast: to == Nobody || to == ByBackup && s.backup == nil}
	for _, id := range ids {
		if e := s.entries[id]; e != nil {
			e.step(saving.Released, occasion{Facts: facts})
		}
	}
	s.handed = nil
	return handed
}

// handOver passes a state to the next host. The caller must hold the lock.
func (s *Shard) handOver(e *entry) {
	if v := e.versioned(); s.handed != nil && (v.State != nil || !v.IsSaved) {
		s.handed[e.id] = v.Encode()
	}
}
