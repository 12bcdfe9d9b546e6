package troupe

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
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
	return startProjection(n, name, of, cfg, func() (projection.Target, error) { return n.atLeastOnce(handle) })
}

func (n *Node) atLeastOnce(handle func(ctx context.Context, events []projection.Event) error) (projection.Target, error) {
	switch {
	case handle == nil:
		return nil, errNoHandler
	case n.backend.Offsets == nil && n.backend.Store == nil:
		return nil, errNoStore
	case n.backend.Offsets == nil:
		return nil, errors.New("the node's store keeps no progress of projections, so that needs a SQL database: " + sqlAdvice)
	}
	offsets, err := n.offsets()
	return projection.AtLeastOnce(offsets, handle), err
}

// SQLProjection starts a [Projection] that writes to the tables of [Node.DB]. The transaction that
// handle receives also stores the offset, so each event takes effect exactly once. handle must
// neither commit nor roll back.
func SQLProjection(n *Node, name string, of sharding.Region, handle func(ctx context.Context, tx *sql.Tx, events []projection.Event) error,
	cfg ...ProjectionConfig) (actor.Ref[projection.Command], error) {
	return startProjection(n, name, of, cfg, func() (projection.Target, error) { return n.inTransaction(handle) })
}

func (n *Node) inTransaction(handle func(ctx context.Context, tx *sql.Tx, events []projection.Event) error) (projection.Target, error) {
	if handle == nil {
		return nil, errNoHandler
	}
	db, err := n.DB()
	if err == nil {
		err = n.dialects.application.require(db)
	}
	return projection.InTransaction(db, handle), err
}

var errNoHandler = errors.New("the handler is nil")

func startProjection(n *Node, name string, of sharding.Region, optional []ProjectionConfig, target func() (projection.Target, error)) (actor.Ref[projection.Command], error) {
	cfg, err := componentConfig(n, optional)
	if err == nil {
		err = cfg.complete(n, name, of, target)
	}
	if err == nil {
		err = projection.Register(n.System().Registry())
	}
	if err != nil {
		return actor.Ref[projection.Command]{}, fmt.Errorf("projection %s: %w", wire.Excerpt(name), err)
	}
	singletonName := "projection-" + name
	component.TallyOf(n.System()).Add(singletonName)
	component.MarkBuiltIn(n.System(), singletonName)
	ref, err := singleton.Start(n.cluster, singleton.Config[projection.Command]{
		Name: singletonName, Role: cfg.Role,
		NewWithEpoch: func(epoch actor.Epoch) actor.Receiver[projection.Command] {
			c := cfg.Projection
			c.Epoch = epoch
			// Each instance needs its own target, because a target may cache states. cfg.complete
			// has already checked that target succeeds.
			c.Target, _ = target()
			return projection.New(c)
		},
	})
	if err != nil {
		return ref, err
	}
	return ref, holdDeletions(n, cfg, ref)
}

// holdDirectory is a *holds.Directory. With the concrete type in [Node], each package that mentions a
// Node would also compile the generic types in the directory's fields.
type holdDirectory interface {
	Start() error
	Describe(name, role string, journal persistence.ReadJournal)
	Waive(name string)
}

// holdDeletions makes the deletions of all nodes wait for the projection behind ref, unless it may
// miss deleted events.
func holdDeletions(n *Node, cfg ProjectionConfig, ref actor.Ref[projection.Command]) error {
	c := cfg.Projection
	if c.MayMissDeleted {
		n.holds.Waive(c.Name)
		return nil
	}
	journal := c.Journal
	if two, ok := journal.(entityJournal); ok {
		journal = two.ReadJournal
	}
	n.holds.Describe(c.Name, cfg.Role, journal)
	return projection.HoldDeletions(n.System(), c.Name, c.Filter, ref)
}

func (cfg *ProjectionConfig) complete(n *Node, name string, of sharding.Region, target func() (projection.Target, error)) (err error) {
	c := &cfg.Projection
	if c.Target != nil || !c.Epoch.IsZero() {
		return errors.New("the projection gets its Target and Epoch from the node: leave both fields empty")
	}
	if err := checkName(name, c.Name); err != nil {
		return err
	}
	c.Name, c.MayMissDeleted = name, c.MayMissDeleted || cfg.MayMissDeleted
	if of != nil {
		if err := cfg.fillFromEntities(n, of); err != nil {
			return err
		}
	}
	switch {
	case !n.HasRole(cfg.Role):
		return nil // this node never runs the projection, so it needs no store
	case c.Journal == nil && n.backend.Store == nil:
		return errNoStore
	case c.Journal == nil:
		c.Journal = n.backend.Store
	}
	if c.Target, err = target(); err != nil {
		return err
	}
	return c.Validate()
}

// fillFromEntities fills in the projection's filter, adapters, role and journal from the entity
// type that it projects.
func (cfg *ProjectionConfig) fillFromEntities(n *Node, of sharding.Region) (err error) {
	c, t := &cfg.Projection, n.types[of.Name()]
	switch {
	case t == nil || !t.persistent:
		return fmt.Errorf("the entities %q weren't started by EventSourced or DurableState: pass nil, and set Filter in the config", of.Name())
	case c.Filter.Kind != "" && c.Filter.Kind != of.Name():
		return fmt.Errorf("Filter.Kind is %q, but the entities are %q: leave that field empty", c.Filter.Kind, of.Name())
	}
	c.Filter.Kind, c.Adapters, cfg.Role = of.Name(), cmp.Or(c.Adapters, t.adapters), cmp.Or(cfg.Role, of.Config().Role)
	if c.Journal == nil && n.HasRole(cfg.Role) {
		c.Journal, err = n.journalToProject(t.journal)
	}
	return err
}
