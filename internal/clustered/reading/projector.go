package reading

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/states"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// ProjectorConfig configures a [Projector].
type ProjectorConfig struct {
	// Name is the name of the projection.
	Name string
	// BytesMax limits the states in memory.
	BytesMax int
	// Checkpoints is where the projection saves evicted states; nil for nowhere.
	Checkpoints persistence.SnapshotStore
	// Partial says that the projection may get only some of the events that Evolve gets.
	Partial bool
	// Skips records the events that the projection has skipped on this node.
	Skips *Skips
}

// Projector gives each event of a projection the state after that event. It keeps the states of recent entities in memory, and reads
// other states from the journal. A Projector serves one instance of a projection, whose calls never overlap.
type Projector struct {
	of          *Type
	cfg         ProjectorConfig
	checkpoints checkpoints
	recent      *simplelru.LRU[string, *projected] // by the id of the entity
	bytes       int
	batch       uint64          // counts the calls of Prepare
	warned      map[string]bool // by message
}

// projected is the state of an entity in memory.
type projected struct {
	cursor states.Cursor
	state  states.State // shares its memory with cursor
	batch  uint64       // of the last use
	bytes  int
	gap    gap // zero unless the state is a snapshot beyond an unusable event
}

// slowRead is from when the read of a state takes too much of the handler's time.
const slowRead = time.Second

// cursorBytes is about the memory of a cursor without its state.
const cursorBytes = 2 << 10

// NewProjector returns a projector without states in memory.
func (t *Type) NewProjector(cfg ProjectorConfig) *Projector {
	p := &Projector{of: t, cfg: cfg, warned: map[string]bool{}}
	p.checkpoints = checkpoints{store: cfg.Checkpoints, projection: cfg.Name}
	p.recent, _ = simplelru.NewLRU(math.MaxInt, func(_ string, e *projected) { p.bytes -= e.bytes }) // the size is positive
	return p
}

// Prepare reads the state before each entity's first event in a batch, as far as the states fit into memory. Call it before Project, and
// outside of the target's transaction, which then hardly waits for the journal. What Prepare has read outlasts its failure.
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
			return nil // Project may find a snapshot at the event. A later event of the entity must not pass for its first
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

// entityOf returns the id of an event's entity. The kind also selects ids with the separator |, which aren't entities of the type.
func (p *Projector) entityOf(event projection.Event) (id string, ok bool) {
	return strings.CutPrefix(event.PersistenceID, p.of.persistenceID(""))
}

// asOutage marks an error of the store, which mustn't count against a single event. With several events the error stays unmarked, so
// that the projection handles them one by one instead of repeating all their reads.
func asOutage(batch []projection.Event, err error) error {
	if len(batch) > 1 || errors.Is(err, errclass.ErrPermanent) {
		return err
	}
	return projection.Outage(err)
}

// Project calls handle for each event of the prepared batch, with the id of its entity and a copy of the state.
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

// take takes an entity out of memory, so that its state is read again after a failure. The state is not beyond
// the event, unless the event is in a gap.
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

// takeBefore is take with the state before the event. After an error, the entity has an earlier state, or is nil.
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
	if isRepeated && err == nil { // the event may fail again
		p.saveCheckpoint(ctx, id, entity)
	}
	return entity, err
}

// takeAfter is take with the state after the event.
func (p *Projector) takeAfter(ctx context.Context, id string, e persistence.Event) (*projected, error) {
	entity, _, err := p.take(ctx, id, e)
	if err == nil && e.Name == persistence.DeletedName {
		err = p.checkpoints.erase(ctx, e.PersistenceID)
	}
	if err != nil {
		return nil, err
	}
	// A state that this batch has used needs no second check. Unless the projection is partial, only
	// records can lie between such a state and the event.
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

// readSnapshotAt reads the state after an event whose predecessors are deleted.
func (entity *projected) readSnapshotAt(ctx context.Context, e persistence.Event) (err error) {
	entity.state, err = entity.cursor.Read(ctx, e.Seq)
	if errors.Is(err, states.ErrGone) {
		if _, err = entity.cursor.Read(ctx, 0); err == nil { // otherwise the events are lost, not replaced
			err = errSuperseded
		}
	}
	return err
}

// keep puts an entity into memory, and evicts the least recently used entities beyond the limit. The newest entity always stays.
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

// saveCheckpoint saves the state of a long history. It only warns of a failure, because a checkpoint is an optimization.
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
			"register the type of the state, and set SnapshotEvery for the entities")
	}
}

func (p *Projector) warnOnce(persistenceID string, cause error, message string) {
	if !p.warned[message] {
		p.warned[message] = true
		p.of.sys.Log().Warn().Str("projection", p.cfg.Name).Str("id", persistenceID).Err(cause).Msg(message)
	}
}
