package persistence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/states"
)

// cursor implements [states.Cursor]. It reads as a recovery does, but without a claim, so the owner may append and delete meanwhile.
type cursor struct {
	store   *storage
	current *recovery            // nil before the first read and after some failures. Work that may be abandoned takes the recovery out of this field
	run     []states.Fingerprint // consecutive events that one replay has returned
}

//go:noinline
func (s *storage) newCursor(sys *actor.System) states.Cursor {
	s.sys, s.counts = sys, countsOf(sys)
	s.cfg.RememberCommands, s.cfg.SkipRecovery, s.cfg.Reminders = 0, false, Reminders{}
	return &cursor{store: s}
}

// upTo returns a copy of the storage that shows the state after an event.
func (s *storage) upTo(seq uint64) *storage {
	past := &storage{durableState: s.durableState, cfg: s.cfg, behaviour: s.behaviour, hooks: s.hooks, sys: s.sys, counts: s.counts}
	past.cfg.RecoverTo = seq
	return past
}

// readAside runs work that reads the store for someone who isn't the owner, and gives its error a class.
func readAside[R any](ctx context.Context, s *storage, work func(*idleTimeout) (R, error)) (R, error) {
	result, err := attempt(ctx, s.sys, s.cfg.recoveryTimeout(), work)
	_, panicked := errors.AsType[*actor.PanicError](err)
	switch {
	case errors.Is(err, errSilent):
		err = fmt.Errorf("%w: %w", ErrUnavailable, err)
	case panicked || errors.Is(err, ErrCorrupt) || errors.Is(err, ErrInvalid) || errors.Is(err, states.ErrGone):
		err = permanent(err)
	}
	return result, err
}

func permanent(err error) error { return errclass.Mark(err, errclass.ErrPermanent) }

// Read implements [states.Cursor].
func (c *cursor) Read(ctx context.Context, seq uint64) (states.State, error) {
	return c.move(ctx, func(l *idleTimeout, earlier *recovery) (*recovery, error) {
		if seq > 0 {
			return c.store.readTo(l, earlier, seq)
		}
		return c.store.readLatest(l, earlier)
	})
}

// ReadBefore implements [states.Cursor].
func (c *cursor) ReadBefore(ctx context.Context, next states.StoredEvent) (states.State, error) {
	basis := c.store.fingerprint(eventOf(next))
	if r := c.current; r != nil && r.seq == next.Seq-1 {
		related, err := c.areOneHistory(ctx, r.basis, basis)
		if err != nil {
			return c.state(), fmt.Errorf("read %q: %w", c.store.cfg.ID, err)
		}
		if related {
			r.basis = basis
			return c.state(), nil
		}
	}
	return c.move(ctx, func(l *idleTimeout, earlier *recovery) (*recovery, error) {
		return c.store.readBasedOn(l, earlier, next.Seq-1, basis)
	})
}

// areOneHistory reports whether the journal has had two consecutive events at the same time. It
// reads ahead, so a projection that is catching up needs one query for many events of an entity.
func (c *cursor) areOneHistory(ctx context.Context, first, second states.Fingerprint) (_ bool, err error) {
	seenTogether := func() bool { return slices.Contains(c.run, first) && slices.Contains(c.run, second) }
	if first == second || seenTogether() {
		return true, nil
	}
	c.run, err = readAside(ctx, c.store, func(l *idleTimeout) ([]states.Fingerprint, error) {
		return c.store.fingerprintsFrom(l, second.Seq-1)
	})
	return seenTogether(), err
}

func eventOf(e states.StoredEvent) Event {
	return Event{Seq: e.Seq, Epoch: e.Epoch, Time: e.Time, Name: e.Name, Payload: e.Payload}
}

// move replaces the cursor's recovery with the result of a read.
func (c *cursor) move(ctx context.Context, read func(l *idleTimeout, earlier *recovery) (*recovery, error)) (states.State, error) {
	earlier := c.current
	c.current = nil
	r, err := readAside(ctx, c.store, func(l *idleTimeout) (*recovery, error) { return read(l, earlier) })
	var state states.State
	if r != nil && (err == nil || r.seq > 0 && !errors.Is(err, errclass.ErrPermanent)) {
		c.current = r
		state = c.state()
	}
	if err != nil {
		return state, fmt.Errorf("read %q: %w", c.store.cfg.ID, err)
	}
	return state, nil
}

func (c *cursor) state() states.State {
	r := c.current
	return states.State{Value: reflect.ValueOf(r.state).Elem().Interface(), Seq: r.seq, Deleted: r.lastChange == DeletedName, Basis: r.basis}
}

// readTries is how often a read of the latest state begins, because the owner may delete the events that are being read.
const readTries = 4

// readLatest reads the state after the last event. It continues an earlier read unless that is nil.
func (s *storage) readLatest(l *idleTimeout, earlier *recovery) (r *recovery, err error) {
	for range readTries {
		var highest uint64
		highest, err = s.cfg.Journal.HighestSeq(l, s.cfg.ID)
		switch {
		case err != nil:
			return earlier, err
		case highest == 0:
			return newRecovery(s, l, 0), nil
		case s.durableState:
			r, err = s.readWhole(l, highest, SeqMax)
		default:
			r, err = s.readTo(l, earlier, highest)
		}
		if errors.Is(err, states.ErrGone) && !s.durableState {
			r, err = s.readNewestSnapshot(l, highest, err)
		}
		if !errors.Is(err, states.ErrGone) && !errors.Is(err, errReplaced) {
			return r, err
		}
		earlier = nil
	}
	return nil, fmt.Errorf("%w: %v", ErrUnavailable, err)
}

// readNewestSnapshot returns the state in the newest snapshot, if the snapshot contains the event seq. Otherwise it returns cause. A reader
// that is slower than the owner's deletions can't replay, but finds such a snapshot.
func (s *storage) readNewestSnapshot(l *idleTimeout, seq uint64, cause error) (*recovery, error) {
	r := newRecovery(s.upTo(SeqMax), l, SeqMax)
	if err := r.loadSnapshot(); err != nil {
		return nil, err
	}
	if r.seq < seq {
		return nil, cause
	}
	return r, r.findDeletion()
}

// readTo reads the state after the event seq. It continues an earlier read if the journal still has
// that read's basis and the events in between. After an error, the result is the state that the
// read has reached, or nil.
func (s *storage) readTo(l *idleTimeout, earlier *recovery, seq uint64) (*recovery, error) {
	if s.durableState {
		return s.readWhole(l, seq, seq)
	}
	// A replay may take several queries. After a failover between two of them, it would join the lost
	// history to the new one. So the last event is read first, and the replay must end with it.
	target, err := s.fingerprintAt(l, seq)
	if err != nil && !errors.Is(err, ErrCorrupt) { // a snapshot may contain a damaged event
		return earlier, err
	}
	return s.readBasedOn(l, earlier, seq, target)
}

// readBasedOn is readTo for a caller that has already read target, which is the event seq or a later
// one. That event becomes the basis of the result.
func (s *storage) readBasedOn(l *idleTimeout, earlier *recovery, seq uint64, target states.Fingerprint) (*recovery, error) {
	if earlier != nil && earlier.seq <= seq && earlier.basis.Seq > 0 {
		if err := s.resume(l, earlier, seq, target); !s.needsRebuild(earlier, err) {
			return earlier, err
		}
	}
	return s.readAnew(l, seq, target)
}

// resume continues a read up to the event seq, and makes target its basis.
func (s *storage) resume(l *idleTimeout, r *recovery, seq uint64, target states.Fingerprint) error {
	r.limit, r.highest = l, seq
	from, journal := r.seq, s.expecting(target)
	var err error
	switch {
	case r.basis == target && from == seq:
	case r.basis == target:
		err = r.replay(journal.Replay(l, s.cfg.ID, from+1, seq))
	case r.basis.Seq == from: // one query both checks the basis and reads the new events
		err = r.replay(s.after(r.basis, journal.Replay(l, s.cfg.ID, from, seq)))
	default:
		if stored, err := s.isStored(l, r.basis); !stored {
			return cmp.Or(err, errReplaced)
		}
		err = r.replay(journal.Replay(l, s.cfg.ID, from+1, seq))
	}
	if err == nil || r.seq > from { // otherwise the old basis may not have been checked
		r.basis = target
	}
	return r.classify(err)
}

// needsRebuild reports whether a read from the start may succeed where resume has failed.
func (s *storage) needsRebuild(r *recovery, failure error) bool {
	if errors.Is(failure, errReplaced) || errors.Is(failure, states.ErrGone) || errors.Is(failure, ErrInvalid) {
		return true
	}
	isUnusable := errors.Is(failure, ErrCorrupt) || errors.Is(failure, errclass.ErrPermanent)
	if !isUnusable || s.cfg.Snapshots == nil {
		return false
	}
	// Unless a snapshot contains the unusable event, a long replay would only fail there again.
	snap, err := s.cfg.Snapshots.LoadSnapshot(r.limit, s.cfg.ID, r.highest)
	return err != nil || snap.Seq >= r.seq
}

// readAnew reads the state after the event seq as a recovery does, and makes target its basis.
func (s *storage) readAnew(l *idleTimeout, seq uint64, target states.Fingerprint) (*recovery, error) {
	past := s.upTo(seq)
	past.cfg.Journal = s.expecting(target)
	r := newRecovery(past, l, seq)
	err := r.restore()
	if err = r.classify(err); err == nil && r.lastChange == "" && r.snapshot > 0 {
		if err := r.findDeletion(); err != nil {
			return nil, err // a resumed read wouldn't look for the deletion again
		}
	}
	if errors.Is(err, errReplaced) {
		return nil, err
	}
	r.basis = target
	return r, err
}

// classify tells the failures of the program, and events that the journal lacks, from other errors of a replay.
func (r *recovery) classify(err error) error {
	cfg := &r.store.cfg
	switch {
	case err == nil:
		return nil
	case r.undecodable || r.evolving != "":
		return permanent(err)
	case !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrInvalid):
		return err
	}
	for first, readErr := range cfg.Journal.Replay(r.limit, cfg.ID, r.seq+1, r.highest) {
		if readErr != nil && !errors.Is(readErr, ErrCorrupt) {
			return readErr
		}
		if readErr != nil || first.Seq == r.seq+1 || r.unread != nil {
			return err
		}
		break
	}
	return gone(r.seq + 1)
}

func gone(seq uint64) error {
	return fmt.Errorf("%w: event %d was deleted, or isn't stored yet", states.ErrGone, seq)
}

// findDeletion notes whether the snapshot of a recovery was saved after a deletion, with no event in between.
func (r *recovery) findDeletion() error {
	cfg := &r.store.cfg
	for e, err := range cfg.Journal.Replay(r.limit, cfg.ID, r.snapshot-min(r.snapshot-1, maxDeletionEvents), r.snapshot) {
		if err != nil && !errors.Is(err, ErrCorrupt) { // the state doesn't need a damaged event before its snapshot
			return err
		}
		if e.Name != HandledName {
			r.lastChange = e.Name
		}
	}
	return nil
}

// readWhole reads the last durable state of the append that ends with the event seq, or of a later append up to the event to.
func (s *storage) readWhole(l *idleTimeout, seq, to uint64) (*recovery, error) {
	r := newRecovery(s, l, seq)
	// The last event is usually the state. Earlier events are outdated states, which may be large or
	// damaged, so they are read only if the last event is a record.
	last, newest, err := s.lastChangeIn(l, seq, to)
	if err == nil && last.Seq == 0 {
		last, newest, err = s.lastChangeIn(l, seq-min(seq, maxDeletionEvents)+1, to)
	}
	if err != nil {
		return nil, err
	}
	if newest.Seq < seq {
		return nil, gone(seq)
	}
	if last.Seq > 0 {
		if err := r.applyNext(last); err != nil {
			return nil, err
		}
	}
	r.seq, r.basis = newest.Seq, s.fingerprint(newest)
	return r, nil
}

// lastChangeIn returns the last state or deletion in a range, and the range's newest event. There may
// be no such change: while an entity has no state, its appends contain only records.
func (s *storage) lastChangeIn(l *idleTimeout, from, to uint64) (change, newest Event, _ error) {
	for e, err := range s.cfg.Journal.Replay(l, s.cfg.ID, from, to) {
		if err != nil {
			return change, newest, err
		}
		newest = e
		if e.Name != HandledName {
			change = e
		}
		l.progress()
	}
	return change, newest, nil
}

// applyNext applies an event, whatever numbers lie between the state and the event.
func (r *recovery) applyNext(e Event) error {
	r.seq, r.highest = e.Seq-1, e.Seq
	return permanent(r.replay(func(yield func(Event, error) bool) { yield(e, nil) }))
}

// Apply implements [states.Cursor].
func (c *cursor) Apply(stored states.StoredEvent) (states.State, error) {
	r := c.current
	c.current = nil
	l := newIdleTimeout(context.Background(), &c.store.counts.deadlines, c.store.cfg.recoveryTimeout(), func(error) {})
	defer l.end()
	if r == nil {
		r = newRecovery(c.store, l, 0)
	}
	e := eventOf(stored)
	r.limit, r.basis = l, c.store.fingerprint(e)
	if err := r.applyNext(e); err != nil {
		return states.State{}, fmt.Errorf("read %q: %w", c.store.cfg.ID, err)
	}
	c.current = r
	return c.state(), nil
}

// IsStored implements [states.Cursor].
func (c *cursor) IsStored(ctx context.Context, event states.Fingerprint) (bool, error) {
	return readAside(ctx, c.store, func(l *idleTimeout) (bool, error) { return c.store.isStored(l, event) })
}

// HighestSeq implements [states.Cursor].
func (c *cursor) HighestSeq(ctx context.Context) (uint64, error) {
	cfg := &c.store.cfg
	return readAside(ctx, c.store, func(l *idleTimeout) (uint64, error) { return cfg.Journal.HighestSeq(l, cfg.ID) })
}

// Contradicts implements [states.Cursor].
func (c *cursor) Contradicts(earlier states.State) bool {
	latest := c.state()
	switch {
	case latest.Seq != earlier.Seq || latest.Seq == 0:
		return latest.Seq < earlier.Seq
	case latest.Basis.Seq > 0 && earlier.Basis.Seq > 0:
		return latest.Basis != earlier.Basis
	case reflect.DeepEqual(latest.Value, earlier.Value):
		return false
	}
	// A snapshot has replaced the last event, so only the values can be compared, in the form that a
	// snapshot gives them. A state that doesn't equal itself, as with a NaN, proves nothing.
	before, after := c.throughSnapshot(earlier), c.throughSnapshot(latest)
	return before != nil && !reflect.DeepEqual(before, after) && reflect.DeepEqual(after, c.throughSnapshot(latest))
}

// throughSnapshot encodes a state as a snapshot and decodes it again. It returns nil if that fails.
func (c *cursor) throughSnapshot(state states.State) statePointer {
	pointer := reflect.New(reflect.TypeOf(c.current.state).Elem())
	if state.Value != nil {
		pointer.Elem().Set(reflect.ValueOf(state.Value))
	}
	snap, err := c.store.encodeSnapshot(pointer.Interface(), state.Seq)
	if err != nil {
		return nil
	}
	content, err := archive{c.store}.read(snap)
	if err != nil {
		return nil
	}
	return content.state
}

// Replayed implements [states.Cursor].
func (c *cursor) Replayed() uint64 {
	if c.current == nil {
		return 0
	}
	return c.current.seq - max(c.current.snapshot, c.current.deletion)
}

// Snapshot implements [states.Cursor].
func (c *cursor) Snapshot() (name string, payload []byte, err error) {
	state := c.state()
	snap, err := c.store.encodeSnapshot(c.current.state, state.Seq)
	if err != nil {
		return "", nil, err
	}
	snap = snapshotParts{}.around(snap, c.current.omissions)
	read, err := archive{c.store}.read(snap)
	if err != nil {
		return "", nil, err
	}
	isDeclared := c.store.cfg.SnapshotEvery > 0 || c.store.behaviour.signature().snapshotter
	if !isDeclared && !reflect.DeepEqual(read.state, c.current.state) {
		return "", nil, fmt.Errorf("a decoded %T differs from the original, as it does with unexported fields or local times", state.Value)
	}
	return snap.Name, snap.Payload, nil
}
