package troupe

import (
	"context"
	"database/sql"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/service"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
)

// ProjectionConfig configures a [Projection] or a [SQLProjection]. The zero value is suitable for
// production.
type ProjectionConfig struct {
	// Role is the role of the nodes that may run the projection. Default: that of its entities.
	Role string
	// Projection configures how events are read and retried. Leave its Name, Target and Epoch
	// empty. Journal, Filter.Kind and Adapters default to the settings of the projected entity
	// type. Journal defaults to the node's store if no entity type is given, and must be set if the
	// type's journal isn't a persistence.ReadJournal.
	Projection projection.Config
	// MayMissDeleted lets entities delete events that the projection hasn't handled yet, so that it
	// never delays an erasure. Default false: deletions on all nodes wait for the projection, even
	// while it isn't running; see [projection.HoldDeletions].
	MayMissDeleted bool
	// StateBytes is the size of the in-memory cache of entity states in a [StateProjection] or a
	// [SQLStateProjection]. Default 64 MiB, which holds about 30,000 small states. With a lower
	// value, states have to be read from the store more often.
	StateBytes int
}

// Projection starts a projection that passes the events of an entity type to handle, in order and
// at least once; see package persistence/projection. The parameter "of" is the entity type; if it
// is nil, the Filter in the config selects the events. The projection runs on one node at a time,
// and a cluster's projections are spread evenly over the nodes that have been ready at least once.
// The offset is stored under name, which must never change.
func Projection(n *Node, name string, of sharding.Region, handle func(ctx context.Context, events []projection.Event) error,
	cfg ...ProjectionConfig) (actor.Ref[projection.Command], error) {
	return startProjection(n, name, of, cfg, func() (projection.Target, error) { return n.stores.AtLeastOnce(handle) })
}

// SQLProjection starts a [Projection] that writes to the tables of [Node.DB]. The transaction that
// handle receives also stores the offset, so each event takes effect exactly once. handle must
// neither commit nor roll back.
func SQLProjection(n *Node, name string, of sharding.Region, handle func(ctx context.Context, tx *sql.Tx, events []projection.Event) error,
	cfg ...ProjectionConfig) (actor.Ref[projection.Command], error) {
	return startProjection(n, name, of, cfg, func() (projection.Target, error) { return n.stores.InTransaction(handle) })
}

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
	p := service.StateProjection{Name: name, Of: of, State: reflect.TypeFor[S]()}
	if handle != nil {
		p.Handle = func(ctx context.Context, _ *sql.Tx, id string, s states.State, event projection.Event) error {
			return handle(ctx, stateOf[S](id, s), event)
		}
	}
	return startStateProjection(n, p, cfg)
}

// SQLStateProjection starts a [StateProjection] that writes to the tables of [Node.DB]. Each event
// takes effect exactly once; see [SQLProjection].
func SQLStateProjection[S any](n *Node, name string, of sharding.Region, handle func(ctx context.Context, tx *sql.Tx, state State[S], event projection.Event) error,
	cfg ...ProjectionConfig) (actor.Ref[projection.Command], error) {
	p := service.StateProjection{Name: name, Of: of, State: reflect.TypeFor[S](), InTransaction: true}
	if handle != nil {
		p.Handle = func(ctx context.Context, tx *sql.Tx, id string, s states.State, event projection.Event) error {
			return handle(ctx, tx, stateOf[S](id, s), event)
		}
	}
	return startStateProjection(n, p, cfg)
}

func startProjection(n *Node, name string, of sharding.Region, optional []ProjectionConfig, target func() (projection.Target, error)) (actor.Ref[projection.Command], error) {
	cfg, err := componentConfig(n, optional)
	if err != nil {
		return actor.Ref[projection.Command]{}, service.ProjectionError(name, err)
	}
	return service.StartProjection(n.components, name, of, service.ProjectionConfig(cfg), target)
}

func startStateProjection(n *Node, p service.StateProjection, optional []ProjectionConfig) (actor.Ref[projection.Command], error) {
	cfg, err := componentConfig(n, optional)
	if err != nil {
		return actor.Ref[projection.Command]{}, service.ProjectionError(p.Name, err)
	}
	return p.Start(n.components, service.ProjectionConfig(cfg))
}
