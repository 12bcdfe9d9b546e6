package troupe

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/clustered/erasures"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// Entities are the entities of one type, which take messages of type M. The method Ref returns the
// ref to an entity, wherever in the cluster it runs.
type Entities[M any] = sharding.Sharding[M]

// Entity tells a factory which entity to make.
type Entity = sharding.Entity

// EntityConfig configures persistent entities with states S and commands C. The zero value is fit
// for production.
type EntityConfig[S, C any] struct {
	// Sharding configures where the entities run. Leave Name and New empty. Its zero fields are
	// filled from [Settings].
	Sharding sharding.Config[C]
	// Persistence configures how the entities are stored. Leave ID, Epoch and Reminders empty: the id
	// is the type's name, "/" and the entity's id. Journal and Snapshots default to the node's store.
	Persistence persistence.Config[S]
}

// entityType is what the components of a node know about one type of entities.
type entityType struct {
	started    bool
	persistent bool
	adapters   *persistence.Adapters
	reminders  any // nil, or a *reminder.Service of the type's messages
}

func (n *Node) entityType(name string) *entityType {
	if n.types[name] == nil {
		n.types[name] = &entityType{}
	}
	return n.types[name]
}

// checkTypes reports reminders that no entity would get.
func (n *Node) checkTypes() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(n.types)) {
		if t := n.types[name]; t.reminders != nil && !t.started {
			errs = append(errs, fmt.Errorf("reminders %q: setup has started no entities of that name", name))
		}
	}
	return errors.Join(errs...)
}

// Sharded starts a type of entities that keep their state in memory. An entity is made when its first
// message arrives, and runs on one node at a time. Call Sharded on every node that sends to the
// entities; a Role in the config limits which nodes host them.
func Sharded[M any](n *Node, name string, newEntity func(e *Entity) actor.Receiver[M], cfg ...sharding.Config[M]) (*Entities[M], error) {
	c, err := admit(n, cfg)
	if err == nil {
		c, err = completeSharding(n, name, c)
	}
	if err != nil {
		return nil, fmt.Errorf("entities %q: %w", name, err)
	}
	c.New = newEntity
	if n.backend.Store == nil {
		return startEntities(n, c, nil, nil)
	}
	return startEntities(n, c, n.backend.Store, n.backend.Store) // the factory may make persistent actors
}

func completeSharding[M any](n *Node, name string, c sharding.Config[M]) (sharding.Config[M], error) {
	if c.New != nil {
		return c, errors.New("the config has a factory: leave New empty")
	}
	if t := n.types[name]; t != nil && t.started {
		return c, errors.New("they have started already: give each type a name of its own")
	}
	err := checkName(name, c.Name)
	c.Name = name
	return config.Entities(c, n.settings.Config), err
}

// startEntities starts entities, and completes their postponed erasures in the stores unless journal is nil.
func startEntities[M any](n *Node, c sharding.Config[M], journal persistence.Journal, snapshots persistence.SnapshotStore) (*Entities[M], error) {
	t := n.entityType(c.Name)
	reminders, ok := t.reminders.(*reminder.Service[M])
	if t.reminders != nil && !ok {
		return nil, fmt.Errorf("entities %q: their reminders are a %T, not a %T: make Reminders return the entities' type of messages", c.Name, t.reminders, reminders)
	}
	var ledger *erasures.Ledger
	if journal != nil && !c.ProxyOnly && n.HasRole(c.Role) {
		kind := erasures.Kind{Name: c.Name, Journal: journal, Snapshots: snapshots}
		kind.Removed = func() []membership.Tombstone { return n.cluster.State().Tombstones() }
		var err error
		if ledger, err = erasures.Open(n.System(), kind); err != nil {
			return nil, err
		}
	}
	entities, err := sharding.Start(n.cluster, c)
	if err != nil {
		return nil, err
	}
	if t.started = true; ledger != nil {
		ledger.Start(func(id string) actor.PID { return entities.Ref(id).PID() })
	}
	if reminders != nil {
		if err := reminders.Start(n.cluster, entities.Ref); err != nil {
			return nil, err
		}
	}
	return entities, nil
}

// EventSourced starts a type of entities that are stored as events; see [persistence.New] and
// [Sharded]. The name is part of the persistence ids, so it must never change. All entities share the
// behaviour, which must be safe for concurrent use.
func EventSourced[S, C, E any](n *Node, name string, behaviour persistence.Behaviour[S, C, E], cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if behaviour == nil {
		return nil, fmt.Errorf("entities %q: the behaviour is nil", name)
	}
	return EventSourcedFunc(n, name, func(*Entity) persistence.Behaviour[S, C, E] { return behaviour }, cfg...)
}

// EventSourcedFunc is [EventSourced] with a behaviour for each entity, such as one that knows its id.
func EventSourcedFunc[S, C, E any, B persistence.Behaviour[S, C, E]](n *Node, name string, newBehaviour func(e *Entity) B, cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if newBehaviour == nil {
		return nil, fmt.Errorf("entities %q: the factory is nil", name)
	}
	return startPersistent(n, name, cfg, true, func(e *Entity, c persistence.Config[S]) actor.Receiver[C] {
		return persistence.New[S, C, E](newBehaviour(e), c)
	})
}

// DurableState starts a type of entities whose state is stored whole; see [persistence.NewState].
// Everything else is as for [EventSourced].
func DurableState[S, C any](n *Node, name string, behaviour persistence.StateBehaviour[S, C], cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if behaviour == nil {
		return nil, fmt.Errorf("entities %q: the behaviour is nil", name)
	}
	return DurableStateFunc(n, name, func(*Entity) persistence.StateBehaviour[S, C] { return behaviour }, cfg...)
}

// DurableStateFunc is [DurableState] with a behaviour for each entity.
func DurableStateFunc[S, C any, B persistence.StateBehaviour[S, C]](n *Node, name string, newBehaviour func(e *Entity) B, cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if newBehaviour == nil {
		return nil, fmt.Errorf("entities %q: the factory is nil", name)
	}
	return startPersistent(n, name, cfg, false, func(e *Entity, c persistence.Config[S]) actor.Receiver[C] {
		return persistence.NewState[S, C](newBehaviour(e), c)
	})
}

func startPersistent[S, C any](n *Node, name string, optional []EntityConfig[S, C], eventSourced bool,
	newEntity func(*Entity, persistence.Config[S]) actor.Receiver[C]) (*Entities[C], error) {
	cfg, err := admit(n, optional)
	if err == nil {
		cfg.Sharding, err = completeSharding(n, name, cfg.Sharding)
	}
	if err == nil && !cfg.Sharding.ProxyOnly && n.HasRole(cfg.Sharding.Role) {
		cfg.Persistence, err = completePersistence(n, name, cfg.Persistence, eventSourced)
	}
	if err != nil {
		return nil, fmt.Errorf("entities %q: %w", name, err)
	}
	t := n.entityType(name)
	t.persistent, t.adapters = true, cfg.Persistence.Adapters
	reminders, _ := t.reminders.(*reminder.Service[C])
	cfg.Sharding.New = func(e *Entity) actor.Receiver[C] {
		if err := persistence.CheckID(name + "/" + e.ID()); err != nil {
			return unstorable[C]{fmt.Errorf("%w: %w", sharding.ErrInvalidID, err)}
		}
		c := cfg.Persistence
		if reminders != nil && eventSourced && !c.SkipRecovery {
			c.Reminders = reminders.Of(e.ID())
		}
		c.ID, c.Epoch = name+"/"+e.ID(), e.Epoch()
		return newEntity(e, c)
	}
	return startEntities(n, cfg.Sharding, cfg.Persistence.Journal, cfg.Persistence.Snapshots)
}

// unstorable stands in for an entity whose id no store accepts. The sender is at fault, so it refuses
// each message instead of failing, which would raise an alarm.
type unstorable[C any] struct{ cause error }

// Receive refuses the message.
func (u unstorable[C]) Receive(ctx *actor.Context, msg C) {
	if ctx.Sender().IsZero() {
		ctx.System().Drop(ctx.Self(), msg, actor.PID{}, actor.DropNoRecipient)
	} else {
		ctx.Reply(actor.Failure{Err: u.cause})
	}
	sharding.Passivate(ctx)
}

// completePersistence fills in the stores, and reports now what would stop every entity at its start.
func completePersistence[S any](n *Node, name string, c persistence.Config[S], eventSourced bool) (persistence.Config[S], error) {
	switch {
	case c.ID != "" || !c.Epoch.IsZero():
		return c, errors.New("each entity gets its own ID and Epoch: leave both fields empty")
	case c.Reminders != persistence.Reminders{}:
		return c, errors.New("each entity gets its own Reminders: leave that field empty, and call troupe.Reminders first")
	case c.Journal == nil && n.backend.Store == nil:
		return c, errNoStore
	case !eventSourced && (c.Snapshots != nil || c.SnapshotEvery > 0):
		return c, errors.New("durable state takes no snapshots: leave Snapshots and SnapshotEvery empty")
	case c.Journal == nil:
		c.Journal = n.backend.Store
		// Also without SnapshotEvery: an earlier release may have deleted the events before a snapshot.
		if eventSourced && c.Snapshots == nil {
			c.Snapshots = n.backend.Store
		}
	}
	sample := c
	sample.ID = name + "/id"
	return c, sample.Validate()
}

// Reminders gives the named type of entities stored timers; see package persistence/reminder. The effects
// of [EventSourced] entities can then set them with [persistence.Effect.Remind]. Call Reminders
// before the function that starts the entities. message makes the message that an entity gets; it
// may be nil if a [reminder.Delivery] is an M. The reminders take the role of their entities, unless the
// config has a Role. Call Reminders on all nodes of that role, which need a store.
func Reminders[M any](n *Node, name string, message func(d reminder.Delivery) M, cfg ...reminder.Config[M]) (*reminder.Service[M], error) {
	c, err := admit(n, cfg)
	if c.Store == nil {
		c.Store = n.backend.Reminders
	}
	t := n.types[name]
	switch {
	case err != nil:
	case t != nil && t.reminders != nil:
		err = errors.New("they exist already: call Reminders once for each type of entities")
	case t != nil:
		err = errors.New("the entities have started: call Reminders before the function that starts them")
	case c.Store == nil:
		err = errStoreRequired
	default:
		err = checkName(name, c.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("reminders %q: %w", name, err)
	}
	if c.Name = name; message != nil {
		c.Message = message
	}
	service, err := reminder.New(n.System(), c)
	if err != nil {
		return nil, err
	}
	n.entityType(name).reminders = service
	return service, nil
}
