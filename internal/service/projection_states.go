package service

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
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
)

// StateProjection holds the arguments of troupe.StateProjection or troupe.SQLStateProjection in
// non-generic form.
type StateProjection struct {
	Name          string
	Of            sharding.Region
	State         reflect.Type
	InTransaction bool
	Handle        func(ctx context.Context, tx *sql.Tx, id string, s states.State, event projection.Event) error
}

const stateBytesDefault = 64 << 20

// Start starts the projection.
func (p StateProjection) Start(cs *Components, cfg ProjectionConfig) (actor.Ref[projection.Command], error) {
	t, err := p.check(cs, cfg)
	var skips *reading.Skips
	if err == nil {
		skips, err = reading.WatchSkips(cs.sys, p.Name)
	}
	if err != nil {
		return actor.Ref[projection.Command]{}, ProjectionError(p.Name, err)
	}
	ownAdapters := cfg.Projection.Adapters != nil && cfg.Projection.Adapters != t.stored.Config.Adapters
	projector := reading.ProjectorConfig{
		Name: p.Name, BytesMax: cmp.Or(cfg.StateBytes, stateBytesDefault), Checkpoints: cs.store,
		Partial: cfg.Projection.Filter.Tag != "" || ownAdapters, Skips: skips,
	}
	return StartProjection(cs, p.Name, p.Of, cfg, func() (projection.Target, error) { return p.target(cs, t.reading.NewProjector(projector)) })
}

func (p StateProjection) check(cs *Components, cfg ProjectionConfig) (*readableType, error) {
	t, err := findReadable(cs, p.Of, p.State, nil)
	switch {
	case err != nil:
		return nil, err
	case p.Handle == nil:
		return nil, errNoHandler
	case cfg.StateBytes < 0:
		return nil, fmt.Errorf("StateBytes is %d; it can't be negative", cfg.StateBytes)
	case t.stored.Config.DeleteEvents:
		return nil, errors.New("the entities have Persistence.DeleteEvents, so the states after their earlier events can't be rebuilt: " +
			"leave that setting out, or project the events with Projection or SQLProjection")
	}
	return t, nil
}

func (p StateProjection) target(cs *Components, projector *reading.Projector) (projection.Target, error) {
	handle := func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
		return projector.Project(ctx, events, func(id string, s states.State, event projection.Event) error {
			return p.Handle(ctx, tx, id, s, event)
		})
	}
	if p.InTransaction {
		target, err := cs.stores.InTransaction(handle)
		return preparedTarget{target, projector}, err
	}
	return cs.stores.AtLeastOnce(func(ctx context.Context, events []projection.Event) error {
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
