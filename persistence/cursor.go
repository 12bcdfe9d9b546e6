package persistence

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/states"
)

// cursor implements [states.Cursor]. It reads as a recovery does, but without a claim, so the owner may append and delete meanwhile.
type cursor struct {
	store   *storage
	current *recovery // nil before the first read and after some failures. Work that may be abandoned takes the recovery out of this field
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
	earlier := c.current
	c.current = nil
	r, err := readAside(ctx, c.store, func(l *idleTimeout) (*recovery, error) {
		if seq > 0 {
			return c.store.readTo(l, earlier, seq)
		}
		return c.store.readLatest(l, earlier)
	})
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
	return states.State{Value: reflect.ValueOf(r.state).Elem().Interface(), Seq: r.seq, Deleted: r.lastChange == DeletedName}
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
		case earlier != nil && earlier.seq == highest:
			return earlier, nil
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
		if !errors.Is(err, states.ErrGone) {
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

// readTo reads the state after the event seq. It continues an earlier read if the events in between are still stored. After an
// error, the result is how far the read has got.
func (s *storage) readTo(l *idleTimeout, earlier *recovery, seq uint64) (*recovery, error) {
	if s.durableState {
		return s.readWhole(l, seq, seq)
	}
	if earlier != nil && earlier.seq <= seq {
		earlier.limit, earlier.highest = l, seq
		err := earlier.replay(s.cfg.Journal.Replay(l, s.cfg.ID, earlier.seq+1, seq))
		if !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrInvalid) {
			return earlier, earlier.classify(err)
		}
	}
	r := newRecovery(s.upTo(seq), l, seq)
	if err := r.restore(); err != nil {
		return r, r.classify(err)
	}
	if r.lastChange != "" || r.snapshot == 0 {
		return r, nil
	}
	return r, r.findDeletion()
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
	for e, err := range cfg.Journal.Replay(r.limit, cfg.ID, r.snapshot-min(r.snapshot-1, deletionEventsMax), r.snapshot) {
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
	var last Event // the last state or deletion. While an entity has no state, its appends have only records
	var highest uint64
	for e, err := range s.cfg.Journal.Replay(l, s.cfg.ID, seq-min(seq, deletionEventsMax)+1, to) {
		if err != nil {
			return nil, err
		}
		highest = e.Seq
		if e.Name != HandledName {
			last = e
		}
		l.progress()
	}
	if highest < seq {
		return nil, gone(seq)
	}
	if last.Seq > 0 {
		if err := r.applyNext(last); err != nil {
			return nil, err
		}
	}
	r.seq = highest
	return r, nil
}

// applyNext applies an event, whatever numbers lie between the state and the event.
func (r *recovery) applyNext(e Event) error {
	r.seq, r.highest = e.Seq-1, e.Seq
	return permanent(r.replay(func(yield func(Event, error) bool) { yield(e, nil) }))
}

// Apply implements [states.Cursor].
func (c *cursor) Apply(seq uint64, name string, payload []byte) (states.State, error) {
	r := c.current
	c.current = nil
	l := newIdleTimeout(context.Background(), &c.store.counts.deadlines, c.store.cfg.recoveryTimeout(), func(error) {})
	defer l.end()
	if r == nil {
		r = newRecovery(c.store, l, 0)
	}
	r.limit = l
	if err := r.applyNext(Event{Seq: seq, Name: name, Payload: payload}); err != nil {
		return states.State{}, fmt.Errorf("read %q: %w", c.store.cfg.ID, err)
	}
	c.current = r
	return c.state(), nil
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
