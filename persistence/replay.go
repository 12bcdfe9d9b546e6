package persistence

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/states"
)

// recovered is the result of a recovery.
type recovered struct {
	state    statePointer
	seq      uint64
	snapshot uint64 // the snapshot's event number; 0 without one
	skipped  int    // damaged snapshots that were passed over
	unread   error  // why the newest intact snapshot can't be read
	replayed uint64 // events read after the snapshot
	erase    uint64 // what is stored up to this event should have been deleted
	deletion uint64 // the number of the last deletion that was replayed
	whole    storedState

	window    *dedupWindow
	reminders tokens
	positions positions

	omissions
	lost     ignoredFields // known fields whose effect the state lacks, because their events are deleted or can't be replayed
	lostBy   error         // why an event can't be replayed
	original *Event        // see wholeStates
}

// recovery reads an entity from its store. It builds its own state, so it can be abandoned at any time.
type recovery struct {
	recovered
	store    *storage
	limit    *idleTimeout
	highest  uint64 // the last event to read
	evolving string // the name of the stored event that Evolve is applied to

	lastChange string // the name of the last replayed event that isn't a record

	basis states.Fingerprint // see states.State.Basis; only cursors set it

	// These serve beginBefore.
	passed      uint64 // the newest snapshot that is usable, but lacks the effect of known fields
	minStart    uint64 // the last event that an earlier pass couldn't replay
	undecodable bool   // the event after seq can't be decoded
}

func newRecovery(store *storage, limit *idleTimeout, highest uint64) *recovery {
	r := &recovery{store: store, limit: limit, highest: highest}
	r.state, r.window = store.behaviour.initialState(), newDedupWindow(store.cfg.RememberCommands)
	return r
}

// restore reads the state after the last event. If an event before a usable snapshot can't be replayed, restore begins again
// at a snapshot that contains the event. An outage of the store is no reason to do so.
func (r *recovery) restore() error {
	for {
		err := r.restoreOnce()
		isPermanent := r.undecodable || r.evolving != "" || errors.Is(err, ErrCorrupt)
		failed := r.seq + 1
		if !isPermanent || failed > r.passed || failed <= r.minStart {
			return err
		}
		*r = *newRecovery(r.store, r.limit, r.highest)
		r.minStart, r.lostBy = failed, err
	}
}

func (r *recovery) restoreOnce() error {
	cfg := &r.store.cfg
	if cfg.SkipRecovery {
		return r.skip()
	}
	if err := r.loadSnapshot(); err != nil || r.seq == r.highest {
		return err
	}
	r.limit.progress()
	if !r.store.durableState {
		return r.replay(cfg.Journal.Replay(r.limit, cfg.ID, r.seq+1, r.highest))
	}
	tail, err := r.lastState()
	if err != nil {
		return err
	}
	return r.replay(tail)
}

// loadSnapshot reads the newest usable snapshot, if there is one.
func (r *recovery) loadSnapshot() error {
	cfg := &r.store.cfg
	if cfg.Snapshots == nil {
		return nil
	}
	for to := cmp.Or(cfg.RecoverTo, SeqMax); to > 0; {
		snap, err := cfg.Snapshots.LoadSnapshot(r.limit, cfg.ID, to)
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return err
		}
		if err != nil {
			r.unread = cmp.Or(r.unread, err)
		}
		r.skipped += snap.Skipped
		if err != nil || snap.Seq == 0 {
			return nil
		}
		if snap.Seq > r.highest {
			// Continuing from the journal would give new events the numbers of events that
			// the snapshot contains.
			return fmt.Errorf("%w: snapshot of event %d is ahead of the journal, which ends at %d: "+
				"restore the journal, or delete the snapshots after %d to accept the loss", ErrCorrupt, snap.Seq, r.highest, r.highest)
		}
		content, err := archive{r.store}.read(snap)
		if err == nil && len(content.regained) > 0 {
			return r.beginBefore(snap.Seq, content)
		}
		if err == nil {
			return r.beginAt(snap.Seq, content)
		}
		r.unread = cmp.Or(r.unread, err)
		r.skipped++
		to = snap.Seq - 1
		r.limit.progress()
	}
	return nil
}

// beginBefore passes over a snapshot that lacks the effect of obsolete fields that this release knows. Such fields don't stop the
// deletion of events, so the recovery goes back only as far as the journal allows.
func (r *recovery) beginBefore(seq uint64, content snapshotContent) error {
	cfg := &r.store.cfg
	earliest, err := r.earliestStart(seq)
	if err != nil && !errors.Is(err, ErrCorrupt) { // the replay finds a damaged event again
		return err
	}
	earliest = max(earliest, r.minStart)
	r.passed = seq
	for to := seq - 1; to > 0 && len(content.regained) > 0; {
		r.limit.progress()
		older, err := cfg.Snapshots.LoadSnapshot(r.limit, cfg.ID, to)
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return err
		}
		if err != nil || older.Seq == 0 || older.Seq < earliest {
			break
		}
		if read, err := (archive{r.store}).read(older); err == nil {
			seq, content = older.Seq, read
		}
		to = older.Seq - 1
	}
	if earliest == 0 && len(content.regained) > 0 {
		return nil // all events are replayed
	}
	return r.beginAt(seq, content)
}

// earliestStart returns the lowest number, up to seq, after which the journal has every event that the state needs.
func (r *recovery) earliestStart(seq uint64) (uint64, error) {
	cfg := &r.store.cfg
	for first, err := range cfg.Journal.Replay(r.limit, cfg.ID, 1, seq) {
		if err != nil || first.Name == DeletedName {
			return 0, err
		}
		return first.Seq - 1, nil
	}
	return seq, nil
}

// beginAt takes on the content of the snapshot with a number.
func (r *recovery) beginAt(seq uint64, content snapshotContent) (err error) {
	for _, o := range content.outcomes {
		r.note(o)
	}
	r.state, r.seq, r.snapshot = content.state, seq, seq
	r.omissions, r.lost = content.omissions, content.regained
	n := len(content.outcomes)
	hasTokens := n > 0 && content.outcomes[n-1].id.Key == ""
	if rows := r.store.reminderStore(); rows != nil && !hasTokens {
		r.reminders, err = tokensUpTo(r.limit, rows, seq)
	}
	return err
}

// tellEvery is how often a long recovery logs how far it has got.
const tellEvery = 10 * time.Second

// replay applies history, which has the events after r.seq and up to r.highest.
func (r *recovery) replay(history iter.Seq2[Event, error]) (err error) {
	defer func() {
		if r.evolving != "" { // Evolve has panicked
			v := recover()
			err = fmt.Errorf("event %d (%s): evolve: %w", r.seq+1, r.evolving, &actor.PanicError{Value: v, Stack: debug.Stack()})
		}
	}()
	var events []any // what a stored event means; reused for the next one
	told := r.limit.progress()
	for stored, err := range history {
		if err != nil {
			return err
		}
		if stored.Seq != r.seq+1 && stored.Name != DeletedName {
			return r.missing(stored.Seq)
		}
		events, err = r.read(events[:0], &stored)
		if err != nil {
			r.undecodable = true
			return err
		}
		if err := r.limit.Err(); err != nil { // abandoned by attempt
			return err
		}
		r.evolving = stored.Name
		for _, event := range events {
			r.store.behaviour.evolve(r.state, event)
		}
		r.evolving, r.seq = "", stored.Seq
		r.replayed++
		now := r.limit.progress()
		if now.Sub(told) >= tellEvery {
			told = now
			r.store.sys.Log().Info().Str("id", r.store.cfg.ID).Uint64("event", r.seq).Uint64("last", r.highest).Msg("still recovering")
		}
	}
	if r.seq != r.highest && r.store.readOnly() {
		return fmt.Errorf("%w: Config.RecoverTo is %d, but event %d isn't in the journal: it was deleted, or isn't stored yet", ErrInvalid, r.highest, r.seq+1)
	}
	if r.seq != r.highest {
		return r.missing(r.highest + 1)
	}
	return nil
}

// read takes on a deletion or a record. For any other stored event, it appends what Evolve gets to events.
func (r *recovery) read(events []any, stored *Event) ([]any, error) {
	switch stored.Name {
	case DeletedName:
		r.reset(stored.Seq)
		r.lastChange = DeletedName
		return events, nil
	case HandledName:
		return events, r.readRecord(stored)
	}
	events, err := r.store.readEvents(events, stored)
	if err == nil {
		r.lastChange = stored.Name
		if r.store.durableState {
			r.whole = storedState{true, stored.Tags}
		}
		r.inspect(stored)
	}
	return events, err
}

// readRecord takes on the record in an event [HandledName].
func (r *recovery) readRecord(stored *Event) error {
	o, err := decodeOutcome(stored.Payload)
	if err != nil {
		return fmt.Errorf("event %d (%s): %w", stored.Seq, stored.Name, err)
	}
	r.note(o)
	return nil
}

// note adds a remembered command, positions of feeds, or a change of the reminders.
func (r *recovery) note(o outcome) {
	switch o.id.Key {
	case positionsKey:
		r.positions, r.erase = r.positions.merge(readPositions(o)), max(r.erase, o.id.Number)
	case erasedKey:
		r.window.setErased(o)
	case "":
		r.reminders = r.reminders.apply(o)
	default:
		r.window.add(o)
	}
}

// missing returns the error for a gap that ends before the event next.
func (r *recovery) missing(next uint64) error {
	why := ""
	if r.seq == 0 || r.skipped > 0 {
		why = "; they were deleted, and no sound snapshot contains them"
	}
	err := fmt.Errorf("%w: events %d to %d are not in the journal%s", ErrCorrupt, r.seq+1, next-1, why)
	if r.unread != nil {
		err = fmt.Errorf("%w; %w: register the type that it has, or its old name with codec.Alias, so that it can be read", err, r.unread)
	}
	return err
}
