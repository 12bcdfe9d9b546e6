package service

import (
	"cmp"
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

// ProjectionConfig has the fields of troupe.ProjectionConfig, which documents them.
type ProjectionConfig struct {
	Role           string
	Projection     projection.Config
	MayMissDeleted bool
	StateBytes     int
}

// ProjectionError adds the projection's name to err.
func ProjectionError(name string, err error) error {
	return fmt.Errorf("projection %s: %w", wire.Excerpt(name), err)
}

// StartProjection starts the named projection as a singleton. Each of its instances calls target for
// the destination of its events.
func StartProjection(cs *Components, name string, of sharding.Region, cfg ProjectionConfig, target func() (projection.Target, error)) (actor.Ref[projection.Command], error) {
	err := cfg.complete(cs, name, of, target)
	if err == nil {
		err = projection.Register(cs.sys.Registry())
	}
	if err != nil {
		return actor.Ref[projection.Command]{}, ProjectionError(name, err)
	}
	singletonName := "projection-" + name
	component.TallyOf(cs.sys).Add(singletonName)
	component.MarkBuiltIn(cs.sys, singletonName)
	ref, err := singleton.Start(cs.cluster, singleton.Config[projection.Command]{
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
	return ref, holdDeletions(cs, cfg, ref)
}

// holdDirectory is a *holds.Directory. With the concrete type in [Components], each package that
// mentions a troupe.Node would also compile the generic types in the directory's fields.
type holdDirectory interface {
	Start() error
	Describe(name, role string, journal persistence.ReadJournal)
	Waive(name string, filter persistence.Filter)
}

// holdDeletions makes the deletions of all nodes wait for the projection behind ref, unless it may
// miss deleted events.
func holdDeletions(cs *Components, cfg ProjectionConfig, ref actor.Ref[projection.Command]) error {
	c := cfg.Projection
	journal := c.Journal
	if two, ok := journal.(entityJournal); ok {
		journal = two.ReadJournal
	}
	cs.holds.Describe(c.Name, cfg.Role, journal)
	if c.MayMissDeleted {
		cs.holds.Waive(c.Name, c.Filter)
		return nil
	}
	return projection.HoldDeletions(cs.sys, c.Name, c.Filter, ref)
}

func (cfg *ProjectionConfig) complete(cs *Components, name string, of sharding.Region, target func() (projection.Target, error)) (err error) {
	c := &cfg.Projection
	if c.Target != nil || !c.Epoch.IsZero() {
		return errors.New("the projection gets its Target and Epoch from the node: leave both fields empty")
	}
	if err := CheckName(name, c.Name); err != nil {
		return err
	}
	c.Name, c.MayMissDeleted = name, c.MayMissDeleted || cfg.MayMissDeleted
	if of != nil {
		if err := cfg.fillFromEntities(cs, of); err != nil {
			return err
		}
	}
	switch {
	case !cs.hasRole(cfg.Role):
		return nil // this node never runs the projection, so it needs no store
	case c.Journal == nil && cs.store == nil:
		return errNoStore
	case c.Journal == nil:
		c.Journal = cs.store
	}
	if c.Target, err = target(); err != nil {
		return err
	}
	return c.Validate()
}

// fillFromEntities fills in the projection's filter, adapters, role and journal from the entity
// type that it projects.
func (cfg *ProjectionConfig) fillFromEntities(cs *Components, of sharding.Region) (err error) {
	c, t := &cfg.Projection, cs.types[of.Name()]
	switch {
	case t == nil || !t.persistent:
		return fmt.Errorf("the entities %q weren't started by EventSourced or DurableState, or with Save: InDatabase: pass nil, and set Filter in the config", of.Name())
	case t.isSaved && c.Filter.Tag != "":
		return fmt.Errorf("Filter.Tag is set, but the entities %q have Save: InDatabase, which stores no tags: select the states in the handler", of.Name())
	case c.Filter.Kind != "" && c.Filter.Kind != of.Name():
		return fmt.Errorf("Filter.Kind is %q, but the entities are %q: leave that field empty", c.Filter.Kind, of.Name())
	}
	c.Filter.Kind, c.Adapters, cfg.Role = of.Name(), cmp.Or(c.Adapters, t.adapters), cmp.Or(cfg.Role, of.Config().Role)
	if c.Journal == nil && cs.hasRole(cfg.Role) {
		c.Journal, err = cs.journalToProject(t.journal)
	}
	return err
}
