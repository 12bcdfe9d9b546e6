package reading

import (
	"context"
	"errors"
	"math"
	"strings"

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
	// Tagged says that the projection gets only some events of an entity. It may miss a deletion, so it saves no checkpoints.
	Tagged bool
}

// Projector gives each event of a projection the state after that event. It keeps the states of recent entities in memory, and reads
// other states from the journal. A Projector serves one instance of a projection, whose calls never overlap.
type Projector struct {
	of          *Type
	cfg         ProjectorConfig
	checkpoints checkpoints
	recent      *simplelru.LRU[string, *projected] // by the id of the entity
	bytes       int
	batch       uint64          // counts the calls of Project
	warned      map[string]bool // by message
}

// projected is the state of an entity in memory.
type projected struct {
	cursor states.Cursor
	state  states.State // shares its memory with cursor
	batch  uint64       // of the last event
	bytes  int
}

// cursorBytes is about the memory of a cursor without its state.
const cursorBytes = 2 << 10

// NewProjector returns a projector without states in memory.
func (t *Type) NewProjector(cfg ProjectorConfig) *Projector {
	p := &Projector{of: t, cfg: cfg, warned: map[string]bool{}}
	if !cfg.Tagged && !t.cfg.Durable {
		p.checkpoints = checkpoints{cfg.Checkpoints, cfg.Name}
	}
	p.recent, _ = simplelru.NewLRU(math.MaxInt, func(_ string, e *projected) { p.bytes -= e.bytes }) // the size is positive
	return p
}

// Project calls handle for each event, with the id of its entity and a copy of the state.
func (p *Projector) Project(ctx context.Context, batch []projection.Event, handle func(string, states.State, projection.Event) error) error {
	p.batch++
	for _, event := range batch {
		id, ok := strings.CutPrefix(event.PersistenceID, p.of.persistenceID(""))
		if !ok { // the kind also selects ids with the separator |, which aren't entities of the type
			continue
		}
		entity, err := p.advance(ctx, id, event.Event)
		switch {
		case errors.Is(err, errSuperseded):
			p.warnOnce(event.PersistenceID, err, "a projection of states leaves out events whose earlier history is deleted, and goes on with later states")
			continue
		case errors.Is(err, errclass.ErrPermanent):
			return err
		case err != nil:
			return projection.Outage(err)
		}
		state, bytes := p.of.detach(entity.state)
		p.keep(ctx, id, entity, bytes)
		if err := handle(id, state, event); err != nil {
			return err
		}
	}
	return nil
}

var errSuperseded = errors.New("a snapshot or a deletion has replaced the events of the state")

// advance takes an entity out of memory, and returns its state after an event. If it fails, the next attempt reads the state again.
func (p *Projector) advance(ctx context.Context, id string, e persistence.Event) (entity *projected, err error) {
	entity, inMemory := p.recent.Peek(id)
	p.recent.Remove(id)
	// Between two events of one batch, an entity has only records.
	sameBatch := inMemory && entity.batch == p.batch
	if sameBatch && entity.state.Seq == e.Seq { // an adapter has split the event
		return entity, nil
	}
	if !inMemory || entity.state.Seq >= e.Seq { // the batch is repeated, or the projection was rewound
		if entity, err = p.begin(ctx, id, e); err != nil {
			return nil, err
		}
		sameBatch = false
	}
	if e.Name == persistence.DeletedName {
		if err := p.checkpoints.erase(ctx, e.PersistenceID); err != nil {
			return nil, err
		}
	}
	if p.of.cfg.Durable || e.Name == persistence.DeletedName || e.Seq == entity.state.Seq+1 || sameBatch && !p.cfg.Tagged {
		entity.state, err = entity.cursor.Apply(e.Seq, e.Name, e.Payload)
		return entity, err
	}
	entity.state, err = entity.cursor.Read(ctx, e.Seq)
	if errors.Is(err, states.ErrGone) {
		if _, err = entity.cursor.Read(ctx, 0); err == nil { // otherwise the events are lost, not replaced
			err = errSuperseded
		}
	}
	return entity, err
}

// begin returns an entity in its initial state.
func (p *Projector) begin(ctx context.Context, id string, e persistence.Event) (*projected, error) {
	checkpoint, err := p.checkpoints.load(ctx, e.PersistenceID, e.Seq)
	if err != nil {
		return nil, err
	}
	cursor, err := p.of.newCursor(id, withCheckpoint{p.of.cfg.Persistence.Snapshots, checkpoint})
	return &projected{cursor: cursor}, err
}

// keep puts an entity into memory, and evicts the least recently used entities beyond the limit. The newest entity always stays.
func (p *Projector) keep(ctx context.Context, id string, entity *projected, stateBytes int) {
	if p.of.cfg.Durable { // each event is a whole state
		return
	}
	entity.batch, entity.bytes = p.batch, stateBytes+cursorBytes
	p.recent.Add(id, entity)
	p.bytes += entity.bytes
	for p.bytes > p.cfg.BytesMax && p.recent.Len() > 1 {
		evictedID, evicted, _ := p.recent.RemoveOldest()
		if p.checkpoints.isWorthSaving(evicted.cursor) {
			p.saveCheckpoint(ctx, p.of.persistenceID(evictedID), evicted)
		}
	}
}

// saveCheckpoint only warns of a failure, because a checkpoint is an optimization.
func (p *Projector) saveCheckpoint(ctx context.Context, persistenceID string, entity *projected) {
	name, payload, err := entity.cursor.Snapshot()
	if err == nil {
		snap := persistence.Snapshot{Seq: entity.state.Seq, Name: name, Payload: payload, Time: p.of.sys.Clock().Now()}
		err = p.checkpoints.save(ctx, persistenceID, snap)
	}
	if err != nil {
		p.warnOnce(persistenceID, err, "a projection can't save the states that don't fit into its memory, so it replays their histories; "+
			"register the type of the state, or raise ProjectionConfig.StateBytes")
	}
}

func (p *Projector) warnOnce(persistenceID string, cause error, message string) {
	if !p.warned[message] {
		p.warned[message] = true
		p.of.sys.Log().Warn().Str("projection", p.cfg.Name).Str("id", persistenceID).Err(cause).Msg(message)
	}
}
