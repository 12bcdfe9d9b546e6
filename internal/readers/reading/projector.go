package reading

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// ProjectorConfig configures a [Projector].
type ProjectorConfig struct {
	// Name is the name of the projection.
	Name string
	// BytesMax limits the total size of the entity states that are cached in memory.
	BytesMax int
	// Checkpoints is the store in which the projection saves states that are evicted from memory.
	// If it is nil, they aren't saved.
	Checkpoints persistence.SnapshotStore
	// Partial indicates that the projection may receive only some of the events that change an
	// entity's state.
	Partial bool
	// Skips records the events that the projection has skipped on this node.
	Skips *Skips
}

// Projector computes, for each event that a projection receives, the entity's state after that
// event. It caches the states of recently seen entities, and reads other states from the journal. A
// Projector serves one running projection, and isn't safe for concurrent use.
type Projector struct {
	of          *Type
	cfg         ProjectorConfig
	checkpoints checkpoints
	recent      *simplelru.LRU[string, *projected] // cached states of recently seen entities, by entity id
	bytes       int
	batch       uint64          // number of the current batch; Prepare increments it
	warned      map[string]bool // texts of the warnings that have already been logged
}

// projected is the state of one entity in a [Projector]'s cache.
type projected struct {
	cursor states.Cursor
	// state is the entity's state. It shares memory with the cursor that applies further events to
	// it.
	state states.State
	batch uint64 // number of the last batch that used this state
	bytes int
	// gap is the range of events that was jumped over by loading a snapshot, after an unusable
	// event. It is normally zero.
	gap gap
}

// slowRead is the duration above which reading a state is considered to have used too much of the
// timeout of the projection's handler.
const slowRead = time.Second

// cursorBytes estimates the memory that a cursor uses, excluding the entity's state.
const cursorBytes = 2 << 10

// NewProjector returns a [Projector] for the entities of t, with an empty cache.
func (t *Type) NewProjector(cfg ProjectorConfig) *Projector {
	p := &Projector{of: t, cfg: cfg, warned: map[string]bool{}}
	p.checkpoints = checkpoints{store: cfg.Checkpoints, projection: cfg.Name}
	p.recent, _ = simplelru.NewLRU(math.MaxInt, func(_ string, e *projected) { p.bytes -= e.bytes }) // the size is positive
	return p
}

// Prepare loads into the cache the state that each entity had before its first event in batch, as
// far as memory allows. Call it before Project and outside the projection target's transaction, so
// that the transaction rarely waits for the journal. If Prepare fails, the states that it has read
// stay cached.
func (p *Projector) Prepare(ctx context.Context, batch []projection.Event) error {
	p.batch++
	if p.of.cfg.Durable {
		return nil
	}
	bytes, began := 0, p.of.sys.Clock().Now()
	p.advanceRecent(ctx, batch)
	for _, event := range batch {
		id, ok := p.entityOf(event)
		if entity, inMemory := p.recent.Peek(id); !ok || inMemory && entity.batch == p.batch {
			continue
		}
		entity, err := p.takeBefore(ctx, id, event.Event)
		switch {
		case errors.Is(err, states.ErrGone):
			// Stop, or a later event of this entity would be mistaken for its first; Project may
			// find a snapshot.
			return nil
		case errors.Is(err, errclass.ErrPermanent):
			return err
		case entity != nil:
			bytes += entity.bytes
			p.keep(ctx, id, entity)
		}
		if err != nil {
			return projection.Outage(err)
		}
		if bytes > p.cfg.BytesMax/2 {
			break
		}
	}
	if took := p.of.sys.Clock().Now().Sub(began); len(batch) == 1 && took > slowRead { // a timeout would count against the event
		return projection.Outage(fmt.Errorf("reading the state has taken %v, so the handler gets its time in the next attempt", took))
	}
	return nil
}

// entityOf returns the id of the entity that stored event. ok is false if the persistence id
// doesn't belong to this entity type, which happens because the projection's filter also matches
// ids of the form "type|id".
func (p *Projector) entityOf(event projection.Event) (id string, ok bool) {
	return strings.CutPrefix(event.PersistenceID, p.of.persistenceID(""))
}

// asOutage prepares err, the error of a read for batch, for returning to the projection. If batch
// has a single event, it marks err as an outage, so that the projection doesn't blame that event.
// For a larger batch it leaves err unmarked: the projection then retries the events one by one,
// instead of repeating the reads for the whole batch. An error that is marked as permanent is
// returned unchanged.
func asOutage(batch []projection.Event, err error) error {
	if len(batch) > 1 || errors.Is(err, errclass.ErrPermanent) {
		return err
	}
	return projection.Outage(err)
}

// Project calls handle for each event in batch, with the entity's id and a copy of its state after
// the event. Events whose state can't be computed any more are omitted. Call [Projector.Prepare]
// with the same batch first.
func (p *Projector) Project(ctx context.Context, batch []projection.Event, handle func(string, states.State, projection.Event) error) error {
	for _, event := range batch {
		id, ok := p.entityOf(event)
		if !ok {
			continue
		}
		entity, err := p.takeAfter(ctx, id, event.Event)
		if errors.Is(err, errSuperseded) {
			p.warnOnce(event.PersistenceID, err, "a projection of states leaves out events whose earlier history is deleted, and goes on with later states")
			continue
		}
		if err != nil {
			return asOutage(batch, err)
		}
		if entity.gap.hides(event.Event) {
			p.keep(ctx, id, entity)
			continue
		}
		state := p.copyAndMeasure(entity)
		state.Seq = event.Seq // the snapshot at the end of a gap may include records after the event
		p.keep(ctx, id, entity)
		if err := handle(id, state, event); err != nil {
			return err
		}
	}
	return nil
}

func (p *Projector) copyAndMeasure(entity *projected) states.State {
	state, bytes := p.of.detach(entity.state)
	entity.bytes = bytes + cursorBytes
	return state
}

var errSuperseded = errors.New("a snapshot or a deletion has replaced the events of the state")

// take removes an entity's state from the cache and returns it, for processing the event e. The
// caller puts the state back with keep when it is done, so a state that a failure leaves half
// updated is not reused. If no state is cached, take returns a new, empty state.
//
// The cached state can already be past e for two reasons:
//
//   - e is being processed again. take returns a new, empty state and sets isRepeated.
//   - The state has jumped ahead to a snapshot, because an event before e is unusable (see [gap]).
//     take returns the cached state.
func (p *Projector) take(ctx context.Context, id string, e persistence.Event) (entity *projected, isRepeated bool, err error) {
	entity, inMemory := p.recent.Peek(id)
	p.recent.Remove(id)
	if inMemory && (entity.state.Seq < e.Seq || entity.state.Seq == e.Seq && entity.batch == p.batch || entity.gap.covers(e)) {
		return entity, false, nil
	}
	checkpoint, err := p.checkpoints.load(ctx, e.PersistenceID, e.Seq)
	if err != nil {
		return nil, false, err
	}
	snapshots := &withCheckpoint{SnapshotStore: p.of.cfg.Persistence.Snapshots, checkpoint: checkpoint}
	if snapshots.cursor, err = p.of.newCursor(id, snapshots); err != nil {
		return nil, false, err
	}
	return &projected{cursor: snapshots.cursor, bytes: cursorBytes}, inMemory, nil
}

// takeBefore removes an entity's state from the cache, and advances it to just before the event e.
// After an error, the result is nil or holds an earlier state.
func (p *Projector) takeBefore(ctx context.Context, id string, e persistence.Event) (*projected, error) {
	entity, isRepeated, err := p.take(ctx, id, e)
	if err != nil || !needsHistory(e) {
		return entity, err
	}
	isNew := entity.state.Seq == 0
	err = p.advance(ctx, entity, e)
	if isNew {
		p.copyAndMeasure(entity)
	}
	if isRepeated && err == nil { // if the event fails again, the next retry starts from here
		p.saveCheckpoint(ctx, id, entity)
	}
	return entity, err
}

// takeAfter removes an entity's state from the cache, and advances it to just after the event e.
func (p *Projector) takeAfter(ctx context.Context, id string, e persistence.Event) (*projected, error) {
	entity, _, err := p.take(ctx, id, e)
	if err == nil && e.Name == persistence.DeletedName {
		err = p.checkpoints.erase(ctx, e.PersistenceID)
	}
	if err != nil {
		return nil, err
	}
	// A state that this batch has already used needn't be checked against the journal again. Unless
	// the projection is partial, only Troupe's internal records can have been stored between that
	// state and e.
	isCurrent := entity.batch == p.batch && (!p.cfg.Partial || entity.state.Seq+1 >= e.Seq)
	if !isCurrent && !p.of.cfg.Durable && needsHistory(e) {
		err = p.advance(ctx, entity, e)
	}
	switch {
	case errors.Is(err, states.ErrGone):
		return entity, entity.readSnapshotAt(ctx, e)
	case err != nil || entity.state.Seq >= e.Seq: // the event is in a gap, or an adapter has split it
		return entity, err
	}
	entity.gap = gap{}
	entity.state, err = entity.cursor.Apply(storedEventOf(e))
	return entity, err
}

// readSnapshotAt reads the state after e from a snapshot, for the case that the events before e are
// deleted. It returns errSuperseded if only a later state is available.
func (entity *projected) readSnapshotAt(ctx context.Context, e persistence.Event) (err error) {
	entity.state, err = entity.cursor.Read(ctx, e.Seq)
	if errors.Is(err, states.ErrGone) {
		if _, err = entity.cursor.Read(ctx, 0); err == nil { // otherwise the events are lost, not replaced
			err = errSuperseded
		}
	}
	return err
}

// keep adds entity to the cache, and evicts the least recently used entities while the cache
// exceeds BytesMax. The added entity itself is never evicted by this call.
func (p *Projector) keep(ctx context.Context, id string, entity *projected) {
	if p.of.cfg.Durable { // each event is a whole state
		return
	}
	entity.batch = p.batch
	p.recent.Add(id, entity)
	p.bytes += entity.bytes
	for p.bytes > p.cfg.BytesMax && p.recent.Len() > 1 {
		evictedID, evicted, _ := p.recent.RemoveOldest()
		p.saveCheckpoint(ctx, evictedID, evicted)
	}
}

// saveCheckpoint saves the state of entity as a checkpoint, if rebuilding it would take many
// events. A failure is only logged, because checkpoints are an optimisation.
func (p *Projector) saveCheckpoint(ctx context.Context, id string, entity *projected) {
	if p.checkpoints.store == nil || entity.cursor.Replayed() < checkpointAfter {
		return
	}
	persistenceID := p.of.persistenceID(id)
	name, payload, err := entity.cursor.Snapshot()
	if err == nil {
		snap := persistence.Snapshot{Seq: entity.state.Seq, Name: name, Payload: payload, Time: p.of.sys.Clock().Now()}
		err = p.checkpoints.save(ctx, persistenceID, snap, entity.state.Basis)
	}
	if err != nil {
		p.warnOnce(persistenceID, err, "a projection can't save a checkpoint, so it replays whole histories after evictions and failures; "+
			"register the type of the state, set SnapshotEvery for the entities, and correct any field that the error names")
	}
}

func (p *Projector) warnOnce(persistenceID string, cause error, message string) {
	if !p.warned[message] {
		p.warned[message] = true
		p.of.sys.Log().Warn().Str("projection", p.cfg.Name).Str("id", persistenceID).Err(cause).Msg(message)
	}
}
