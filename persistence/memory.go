package persistence

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// Memory is a [Journal], a [ReadJournal] and a [SnapshotStore] in memory: for tests, for
// examples, and as the simple model that other stores are compared with. Its contents end
// with the process. Several systems of one process may share one. The zero value is ready
// for use; a Memory must not be copied. It is safe for concurrent use and never blocks. Its
// only errors are refusals that the interfaces prescribe.
type Memory struct {
	mu           sync.Mutex
	id           string // random id of the journal, generated on first use
	ids          map[string]*memoryID
	sagas        map[string]*memoryID // index of the sagas that aren't deleted, by persistence id
	log          []place              // references to the events of all ids, in append order
	listeners    []listener           // callbacks registered with Notify, oldest first
	nextListener uint64
}

// memoryID holds the data of one persistence id in a [Memory].
type memoryID struct {
	head      Head
	events    []Event    // events that aren't deleted, in sequence order
	places    []uint64   // 1-based position of each stored event in Memory.log
	snapshots []Snapshot // stored snapshots, oldest first
	deleted   deletion
	claims    uint64 // how often the id was claimed
	logged    bool   // whether the id ever had an event; if so, its entry must be kept
}

// NewMemory returns an empty store.
func NewMemory() *Memory { return &Memory{} }

// Claim implements [Journal].
func (m *Memory) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	if err := ready(ctx, id); err != nil {
		return 0, fmt.Errorf("claim: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.entry(id)
	defer m.removeIfEmpty(id, entry)
	head, err := entry.head.Claim(id, epoch)
	if err != nil {
		return 0, fmt.Errorf("claim: %w", err)
	}
	entry.claims++
	if entry.head == (Head{}) {
		claims := entry.claims
		provisional.OnRelease(ctx, func() { m.release(id, entry, claims, epoch) })
	}
	entry.head = head
	return head.Highest, nil
}

// release undoes the claim that created the head of id, so that an id without data uses no memory.
// It does nothing if data has been stored under id, or if id has been claimed again. To detect a
// later claim, it compares the counter entry.claims with claims, the counter's value just after the
// original claim.
func (m *Memory) release(id string, entry *memoryID, claims uint64, epoch actor.Epoch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ids[id] == entry && entry.claims == claims && entry.head == (Head{Fence: epoch}) && len(entry.snapshots) == 0 {
		entry.head = Head{}
		m.removeIfEmpty(id, entry)
	}
}

// removeIfEmpty deletes entry from m.ids if it has no head and no snapshots, and never had an
// event. The caller holds m.mu.
func (m *Memory) removeIfEmpty(id string, entry *memoryID) {
	if entry.head == (Head{}) && len(entry.snapshots) == 0 && !entry.logged {
		delete(m.ids, id)
	}
}

// Append implements [Journal].
func (m *Memory) Append(ctx context.Context, id string, epoch actor.Epoch, events []Event) error {
	if err := CheckAppend(id, events); err != nil {
		return fmt.Errorf("append: %w", err)
	}
	if err := ready(ctx, id); err != nil {
		return fmt.Errorf("append: %w", err)
	}
	listeners, err := m.append(id, epoch, events)
	if err != nil {
		return fmt.Errorf("append: %w", err)
	}
	for _, l := range listeners {
		l.tell()
	}
	return nil
}

func (m *Memory) append(id string, epoch actor.Epoch, events []Event) (tell []listener, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.entry(id)
	defer m.removeIfEmpty(id, entry)
	head, err := entry.head.Append(id, epoch, events)
	if err != nil {
		return nil, err
	}
	m.setHead(id, entry, head)
	for _, e := range events {
		e.PersistenceID, e.Epoch = id, epoch
		entry.events = append(entry.events, copyEvent(e))
		m.log = append(m.log, place{id, e.Seq})
		entry.places = append(entry.places, uint64(len(m.log)))
	}
	if len(events) > 0 {
		entry.logged, tell = true, slices.Clone(m.listeners)
	}
	return tell, nil
}

// DeleteTo implements [Journal].
func (m *Memory) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	if err := ready(ctx, id); err != nil {
		return fmt.Errorf("delete: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.entry(id)
	defer m.removeIfEmpty(id, entry)
	head, err := entry.head.Delete(id, epoch, seq)
	if err != nil {
		return fmt.Errorf("delete: %w", err)
	}
	deleted := head.DeletedTo - entry.head.DeletedTo
	entry.recordDeletion(deleted, scan.IsSuperseded(ctx))
	entry.events, entry.places = slices.Clone(entry.events[deleted:]), slices.Clone(entry.places[deleted:])
	m.setHead(id, entry, head)
	return nil
}

// setHead changes the head of id, whose data is in entry, and updates m.sagas. The caller holds
// m.mu.
func (m *Memory) setHead(id string, entry *memoryID, head Head) {
	entry.head = head
	switch {
	case !strings.HasPrefix(id, sagalist.SagaPrefix):
	case head.Highest == 0 || head.DeletedTo > 0:
		delete(m.sagas, id)
	case m.sagas == nil:
		m.sagas = map[string]*memoryID{id: entry}
	default:
		m.sagas[id] = entry
	}
}

// Replay implements [EventReader].
func (m *Memory) Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		if err := ready(ctx, id); err != nil {
			yield(Event{}, fmt.Errorf("replay: %w", err))
			return
		}
		for _, e := range m.between(id, fromSeq, toSeq) {
			if err := ctx.Err(); err != nil {
				yield(Event{}, fmt.Errorf("replay: %w", err))
				return
			}
			if !yield(copyEvent(e), nil) {
				return
			}
		}
	}
}

// between returns the stored events of id from fromSeq to toSeq inclusive. Their payloads and tags
// aren't copied, and must not be modified.
func (m *Memory) between(id string, fromSeq, toSeq uint64) []Event {
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.ids[id]
	if entry == nil {
		return nil
	}
	first := entry.head.DeletedTo + 1
	fromSeq, toSeq = max(fromSeq, first), min(toSeq, entry.head.Highest)
	if fromSeq > toSeq {
		return nil
	}
	return slices.Clone(entry.events[fromSeq-first : toSeq-first+1])
}

// HighestSeq implements [EventReader].
func (m *Memory) HighestSeq(ctx context.Context, id string) (uint64, error) {
	if err := ready(ctx, id); err != nil {
		return 0, fmt.Errorf("highest sequence number: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if entry := m.ids[id]; entry != nil {
		return entry.head.Highest, nil
	}
	return 0, nil
}

// SaveSnapshot implements [SnapshotStore].
func (m *Memory) SaveSnapshot(ctx context.Context, s Snapshot) error {
	if err := s.Check(); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	if err := ready(ctx, s.PersistenceID); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	s.Payload, s.Time, s.Skipped = copyBytes(s.Payload), utc(s.Time), 0
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.entry(s.PersistenceID)
	if _, err := entry.head.Claim(s.PersistenceID, s.Epoch); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	at := entry.snapshotAt(s.Seq)
	if at < len(entry.snapshots) && entry.snapshots[at].Seq == s.Seq {
		entry.snapshots[at] = s
		return nil
	}
	entry.snapshots = slices.Insert(entry.snapshots, at, s)
	return nil
}

// LoadSnapshot implements [SnapshotStore].
func (m *Memory) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (Snapshot, error) {
	if err := ready(ctx, id); err != nil {
		return Snapshot{}, fmt.Errorf("load snapshot: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.ids[id]
	if entry == nil {
		return Snapshot{}, nil
	}
	after := entry.after(toSeq)
	if after == 0 {
		return Snapshot{}, nil
	}
	s := entry.snapshots[after-1]
	s.Payload = copyBytes(s.Payload)
	return s, nil
}

// DeleteSnapshots implements [SnapshotStore].
func (m *Memory) DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	if err := ready(ctx, id); err != nil {
		return fmt.Errorf("delete snapshots: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.ids[id]
	if entry == nil || fromSeq > toSeq {
		return nil
	}
	entry.snapshots = slices.Delete(entry.snapshots, entry.snapshotAt(fromSeq), entry.after(toSeq))
	return nil
}

func (m *Memory) entry(id string) *memoryID {
	entry := m.ids[id]
	if entry == nil {
		entry = &memoryID{}
		if m.ids == nil {
			m.ids = make(map[string]*memoryID)
		}
		m.ids[id] = entry
	}
	return entry
}

// snapshotAt returns the index of the first snapshot at seq or later.
func (e *memoryID) snapshotAt(seq uint64) int {
	return sort.Search(len(e.snapshots), func(i int) bool { return e.snapshots[i].Seq >= seq })
}

// after returns the index of the first snapshot after seq.
func (e *memoryID) after(seq uint64) int {
	return sort.Search(len(e.snapshots), func(i int) bool { return e.snapshots[i].Seq > seq })
}

// ready returns an error if ctx is done or id isn't a valid persistence id.
func ready(ctx context.Context, id string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return CheckID(id)
}

// copyEvent returns a copy of e that shares no memory with it, in the form in which every
// store returns events.
func copyEvent(e Event) Event {
	e.Payload, e.Tags, e.Time = copyBytes(e.Payload), append([]string(nil), e.Tags...), utc(e.Time)
	return e
}

// copyBytes copies p; an empty p becomes nil.
func copyBytes(p []byte) []byte { return append([]byte(nil), p...) }

// utc drops the zone and the monotonic reading but keeps the zero time.
func utc(t time.Time) time.Time {
	if t.IsZero() {
		return time.Time{}
	}
	return time.Unix(0, t.UnixNano()).UTC()
}
