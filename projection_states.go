package troupe

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
)

// StateProjection starts a [Projection] whose handler receives each event together with the
// entity's state after that event, so the handler doesn't have to duplicate Evolve. After a
// [persistence.Effects.Delete], State.Deleted is set. If an adapter splits one stored event into
// several, each of them is passed with the state after the last one.
//
// The states after a damaged event can't be computed. If the entity has a later snapshot, the
// projection skips the events in between, logs a warning, and continues from that snapshot.
//
// The projection rebuilds states from events, so StateProjection returns an error for an entity
// type with DeleteEvents. Recent states are cached in memory, up to [ProjectionConfig].StateBytes.
// Each event costs a copy of the state, so use [Projection] if states have thousands of entries.
func StateProjection[S any](n *Node, name string, of sharding.Region, handle func(ctx context.Context, state State[S], event projection.Event) error,
	cfg ...ProjectionConfig) (actor.Ref[projection.Command], error) {
	p := stateProjection{name: name, of: of, state: reflect.TypeFor[S]()}
	if handle != nil {
		p.handle = func(ctx context.Context, _ *sql.Tx, id string, s states.State, event projection.Event) error {
			return handle(ctx, stateOf[S](id, s), event)
		}
	}
	return p.start(n, cfg)
}

// SQLStateProjection starts a [StateProjection] that writes to the tables of [Node.DB]. Each event
// takes effect exactly once; see [SQLProjection].
func SQLStateProjection[S any](n *Node, name string, of sharding.Region, handle func(ctx context.Context, tx *sql.Tx, state State[S], event projection.Event) error,
	cfg ...ProjectionConfig) (actor.Ref[projection.Command], error) {
	p := stateProjection{name: name, of: of, state: reflect.TypeFor[S](), inTransaction: true}
	if handle != nil {
		p.handle = func(ctx context.Context, tx *sql.Tx, id string, s states.State, event projection.Event) error {
			return handle(ctx, tx, stateOf[S](id, s), event)
		}
	}
	return p.start(n, cfg)
}

// stateProjection holds the arguments of [StateProjection] or [SQLStateProjection] in non-generic
// form.
type stateProjection struct {
	name          string
	of            sharding.Region
	state         reflect.Type
	inTransaction bool
	handle        func(ctx context.Context, tx *sql.Tx, id string, s states.State, event projection.Event) error
}

const stateBytesDefault = 64 << 20

func (p stateProjection) start(n *Node, optional []ProjectionConfig) (actor.Ref[projection.Command], error) {
	cfg, err := componentConfig(n, optional)
	var t *readableType
	if err == nil {
		t, err = p.check(n, cfg)
	}
	var skips *reading.Skips
	if err == nil {
		skips, err = reading.WatchSkips(n.System(), p.name)
	}
	if err != nil {
		return actor.Ref[projection.Command]{}, fmt.Errorf("projection %s: %w", wire.Excerpt(p.name), err)
	}
	ownAdapters := cfg.Projection.Adapters != nil && cfg.Projection.Adapters != t.stored.config.Adapters
	projector := reading.ProjectorConfig{
		Name: p.name, BytesMax: cmp.Or(cfg.StateBytes, stateBytesDefault), Checkpoints: n.backend.Store,
		Partial: cfg.Projection.Filter.Tag != "" || ownAdapters, Skips: skips,
	}
	return startProjection(n, p.name, p.of, optional, func() (projection.Target, error) { return p.target(n, t.reading.NewProjector(projector)) })
}

func (p stateProjection) check(n *Node, cfg ProjectionConfig) (*readableType, error) {
	t, err := findReadable(n, p.of, p.state, nil)
	switch {
	case err != nil:
		return nil, err
	case p.handle == nil:
		return nil, errNoHandler
	case cfg.StateBytes < 0:
		return nil, fmt.Errorf("StateBytes is %d; it can't be negative", cfg.StateBytes)
	case t.stored.config.DeleteEvents:
		return nil, errors.New("the entities have Persistence.DeleteEvents, so the states after their earlier events can't be rebuilt: " +
			"leave that setting out, or project the events with Projection or SQLProjection")
	}
	return t, nil
}

func (p stateProjection) target(n *Node, projector *reading.Projector) (projection.Target, error) {
	handle := func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
		return projector.Project(ctx, events, func(id string, s states.State, event projection.Event) error {
			return p.handle(ctx, tx, id, s, event)
		})
	}
	if p.inTransaction {
		target, err := n.inTransaction(handle)
		return preparedTarget{target, projector}, err
	}
	return n.atLeastOnce(func(ctx context.Context, events []projection.Event) error {
		if err := projector.Prepare(ctx, events); err != nil {
			return err
		}
		return handle(ctx, nil, events)
	})
}

// preparedTarget wraps a projection target, and loads the entity states for each batch of events
// before the target begins its transaction.
type preparedTarget struct {
	projection.Target
	projector *reading.Projector
}

// Apply implements [projection.Target].
func (t preparedTarget) Apply(ctx context.Context, name string, epoch actor.Epoch, events []projection.Event, from, to projection.Progress) error {
	if err := t.projector.Prepare(ctx, events); err != nil {
		return err
	}
	return t.Target.Apply(ctx, name, epoch, events, from, to)
}
