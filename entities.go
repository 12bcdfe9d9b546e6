package troupe

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/clustered/erasures"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/clustered/redact"
	"github.com/troupe-go/troupe/internal/local/asker"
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
	// filled from [Settings]. With LeaseFailover, Leases defaults to the database of the journal.
	Sharding sharding.Config[C]
	// Persistence configures how the entities are stored. Leave ID, Epoch and Reminders empty: the id
	// is the type's name, "/" and the entity's id. Journal and Snapshots default to the node's store.
	// The projections of the entities read their Journal, and a node with another one can't join.
	Persistence persistence.Config[S]
	// ResendCommands makes this node send an ask again if its command has an id ([persistence.Identified]), and the entity's host
	// fails before the answer. The ask then succeeds if its deadline outlasts the failover. It needs Persistence.RememberCommands,
	// which must exceed the number of commands that an entity gets from all nodes during a failover. A command that leads to no events
	// may reach Decide twice. Nothing is sent again while some host lacks RememberCommands, or runs release 0.5. The setting may
	// differ between nodes. If the second host fails too, the ask fails. Default false: such an ask fails, and its outcome is unknown.
	ResendCommands bool
}

// entityType is what the components of a node know about one type of entities.
type entityType struct {
	started      bool
	persistent   bool
	ignoresState bool // a durable state with SkipRecovery
	adapters     *persistence.Adapters
	journal      persistence.Journal // nil: the node's store
	reminders    *entityReminders    // nil: none

	// These are set once the type has started.
	role     string
	commands reflect.Type
	entity   func(id string) actor.PID
	entities interface{ ShardOf(id string) int }
	readable any // a *readableType if the entities are persistent; as a precise type, it would add generic code to all users of Node
}

// entityReminders is a [reminder.Service] without its type parameter, so that a program without reminders doesn't compile one.
type entityReminders struct {
	entities reflect.Type // the *Entities that take the messages
	of       func(id string) persistence.Reminders
	start    func(entity func(id string) actor.PID) error
}

// check refuses entities with another type of messages.
func (r *entityReminders) check(entities reflect.Type) error {
	if r == nil || r.entities == entities {
		return nil
	}
	service := func(entities reflect.Type) string {
		_, argument, _ := strings.Cut(entities.String(), "[")
		return "*reminder.Service[" + argument
	}
	return fmt.Errorf("their reminders are a %s, not a %s: make Reminders return the entities' type of messages", service(r.entities), service(entities))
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
		err = n.nameSharding(name, &c.Name, c.New != nil)
	}
	if err != nil {
		return nil, entitiesError(name, err)
	}
	c = config.Entities(c, n.settings.Config)
	c.New = newEntity
	return startEntities(n, &c, n.backend.Store, n.backend.Store) // the factory may make persistent actors
}

// entitiesError isn't inlined, because generic functions would take a copy into each user's package.
//
//go:noinline
func entitiesError(name string, err error) error { return fmt.Errorf("entities %q: %w", name, err) }

// nameSharding checks the config of a type of entities, and puts the type's name into it.
func (n *Node) nameSharding(name string, nameInConfig *string, hasFactory bool) error {
	if hasFactory {
		return errors.New("the config has a factory: leave New empty")
	}
	if t := n.types[name]; t != nil && t.started {
		return errors.New("they have started already: give each type a name of its own")
	}
	err := checkName(name, *nameInConfig)
	*nameInConfig = name
	return err
}

// hosts reports whether the node runs entities with these settings.
func (n *Node) hosts(role string, proxyOnly bool) bool { return !proxyOnly && n.HasRole(role) }

// startEntities starts entities, and completes their postponed erasures in the stores unless journal is nil.
func startEntities[M any](n *Node, c *sharding.Config[M], journal persistence.Journal, snapshots persistence.SnapshotStore) (*Entities[M], error) {
	var entities *Entities[M]
	kind := erasures.Kind{Name: c.Name, Journal: journal, Snapshots: snapshots}
	err := n.startType(kind, n.hosts(c.Role, c.ProxyOnly), reflect.TypeOf(entities), func() (err error) {
		entities, err = sharding.Start(n.cluster, *c)
		return err
	}, func(id string) actor.PID { return entities.Ref(id).PID() })
	if err != nil {
		return nil, err
	}
	n.entityType(c.Name).describe(entities, c.Role, reflect.TypeFor[M]())
	return entities, nil
}

//go:noinline
func (t *entityType) describe(entities interface{ ShardOf(id string) int }, role string, commands reflect.Type) {
	t.entities, t.role, t.commands = entities, role, commands
}

// startType is the part of startEntities that is compiled once. entity may be called after start has succeeded.
func (n *Node) startType(kind erasures.Kind, hosts bool, entities reflect.Type, start func() error, entity func(id string) actor.PID) (err error) {
	t := n.entityType(kind.Name)
	if err := t.reminders.check(entities); err != nil {
		return entitiesError(kind.Name, err)
	}
	if hosts && t.persistent {
		if err := n.reportJournal(hostedType{kind.Name, t.journal, kind.Snapshots}); err != nil {
			return entitiesError(kind.Name, err)
		}
	}
	var ledger *erasures.Ledger
	if kind.Journal != nil && hosts {
		kind.Removed = func() []membership.Tombstone { return n.cluster.State().Tombstones() }
		if ledger, err = erasures.Open(n.System(), kind); err != nil {
			return err
		}
	}
	if err := start(); err != nil {
		return err
	}
	t.started, t.entity = true, entity
	if ledger != nil {
		ledger.Start(entity)
	}
	if t.reminders == nil {
		return nil
	}
	return t.reminders.start(entity)
}

// EventSourced starts a type of entities that are stored as events; see [persistence.New] and
// [Sharded]. The name is part of the persistence ids, so it must never change. All entities share the
// behaviour, which must be safe for concurrent use.
func EventSourced[S, C, E any](n *Node, name string, behaviour persistence.Behaviour[S, C, E], cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if behaviour == nil {
		return nil, entitiesError(name, errNoBehaviour)
	}
	return EventSourcedFunc(n, name, func(*Entity) persistence.Behaviour[S, C, E] { return behaviour }, cfg...)
}

// EventSourcedFunc is [EventSourced] with a behaviour for each entity, such as one that knows its id.
func EventSourcedFunc[S, C, E any, B persistence.Behaviour[S, C, E]](n *Node, name string, newBehaviour func(e *Entity) B, cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if newBehaviour == nil {
		return nil, entitiesError(name, errNoFactory)
	}
	return startPersistent(n, name, cfg, reflect.TypeFor[E](), func(e *Entity, c persistence.Config[S]) actor.Receiver[C] {
		return persistence.New[S, C, E](newBehaviour(e), c)
	})
}

// DurableState starts a type of entities whose state is stored whole; see [persistence.NewState].
// Everything else is as for [EventSourced].
func DurableState[S, C any](n *Node, name string, behaviour persistence.StateBehaviour[S, C], cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if behaviour == nil {
		return nil, entitiesError(name, errNoBehaviour)
	}
	return DurableStateFunc(n, name, func(*Entity) persistence.StateBehaviour[S, C] { return behaviour }, cfg...)
}

// DurableStateFunc is [DurableState] with a behaviour for each entity.
func DurableStateFunc[S, C any, B persistence.StateBehaviour[S, C]](n *Node, name string, newBehaviour func(e *Entity) B, cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if newBehaviour == nil {
		return nil, entitiesError(name, errNoFactory)
	}
	return startPersistent(n, name, cfg, nil, func(e *Entity, c persistence.Config[S]) actor.Receiver[C] {
		return persistence.NewState[S, C](newBehaviour(e), c)
	})
}

var (
	errNoBehaviour = errors.New("the behaviour is nil")
	errNoFactory   = errors.New("the factory is nil")
)

// startPersistent starts entities with a type of events, or with nil durable states.
func startPersistent[S, C any](n *Node, name string, optional []EntityConfig[S, C], event reflect.Type,
	newEntity func(*Entity, persistence.Config[S]) actor.Receiver[C]) (*Entities[C], error) {
	var cfg EntityConfig[S, C]
	if len(optional) > 0 {
		cfg = optional[0]
	}
	if err := n.admitType(name, len(optional), &cfg.Sharding.Name, cfg.Sharding.New != nil); err != nil {
		return nil, err
	}
	cfg.Sharding = config.Entities(cfg.Sharding, n.settings.Config)
	// No field depends on S, so the conversion lets all types share the code that completes the config.
	stored := newStoredType(name, reflect.TypeFor[S](), event, persistence.Config[any](cfg.Persistence))
	if err := stored.complete(n, cfg.Sharding.Role, cfg.Sharding.ProxyOnly); err != nil {
		return nil, err
	}
	if err := n.fillLeases(cfg.Sharding.Role, stored.config.Journal, &cfg.Sharding.LeaseFailover, &cfg.Sharding.Leases); err != nil {
		return nil, entitiesError(name, err)
	}
	if err := stored.declareCommands(n, cfg.ResendCommands, reflect.TypeFor[C](), n.hosts(cfg.Sharding.Role, cfg.Sharding.ProxyOnly)); err != nil {
		return nil, entitiesError(name, err)
	}
	cfg.Sharding.New = func(e *Entity) actor.Receiver[C] {
		c, err := stored.configOf(e)
		if err != nil {
			return unstorable[C]{err}
		}
		return newEntity(e, persistence.Config[S](c))
	}
	entities, err := startEntities(n, &cfg.Sharding, stored.config.Journal, stored.config.Snapshots)
	if err != nil {
		return nil, err
	}
	newActor := func(e *Entity, c persistence.Config[any]) any { return newEntity(e, persistence.Config[S](c)) }
	return entities, stored.startReading(n, cfg.Sharding.Role, cfg.Sharding.ProxyOnly, newActor)
}

// admitType checks a call that starts persistent entities, and puts their name into their config.
func (n *Node) admitType(name string, configs int, nameInConfig *string, hasFactory bool) error {
	err := n.admitConfigs(configs)
	if err == nil {
		err = n.nameSharding(name, nameInConfig, hasFactory)
	}
	if err != nil {
		return entitiesError(name, err)
	}
	return nil
}

// storedType says how the entities of one type are stored.
type storedType struct {
	name         string
	eventSourced bool
	state, event reflect.Type
	config       persistence.Config[any]
	reminders    *entityReminders // nil: effects set none
}

//go:noinline
func newStoredType(name string, state, event reflect.Type, cfg persistence.Config[any]) *storedType {
	return &storedType{name: name, eventSourced: event != nil, state: state, event: cmp.Or(event, state), config: cfg}
}

// complete records the type in the node, and fills in the config if the node hosts the entities.
func (s *storedType) complete(n *Node, role string, proxyOnly bool) error {
	own := s.config.Journal
	if n.hosts(role, proxyOnly) {
		if err := s.fillStores(n); err != nil {
			return entitiesError(s.name, err)
		}
	}
	t := n.entityType(s.name)
	t.persistent, t.adapters, t.journal = true, s.config.Adapters, own
	t.ignoresState = !s.eventSourced && s.config.SkipRecovery
	if s.eventSourced && !s.config.SkipRecovery {
		s.reminders = t.reminders
	}
	if !s.eventSourced {
		return redact.Declare(n.System(), s.name, redact.Kind{State: s.state, Adapters: s.config.Adapters})
	}
	return nil
}

// declareCommands tells sharding whether the entities on this node deduplicate commands, and which commands it may send again.
func (s *storedType) declareCommands(n *Node, resend bool, commands reflect.Type, hosts bool) error {
	c := failover.Commands{Deduplicated: s.config.RememberCommands > 0}
	switch {
	case !resend:
	case hosts && !c.Deduplicated:
		return errors.New("ResendCommands: a command that comes again would take effect twice: set Persistence.RememberCommands")
	case commands.Kind() != reflect.Interface && !commands.Implements(reflect.TypeFor[persistence.Identified]()):
		return fmt.Errorf("ResendCommands: a %v has no id: give it the method CommandID of persistence.Identified", commands)
	default:
		c.HasID = hasCommandID
	}
	failover.SetCommands(n.System(), s.name, c)
	return nil
}

func hasCommandID(msg any) bool {
	command, ok := msg.(persistence.Identified)
	return ok && command.CommandID().Key != ""
}

// fillStores fills in the stores, and reports now what would stop every entity at its start.
func (s *storedType) fillStores(n *Node) error {
	c := &s.config
	switch {
	case c.ID != "" || !c.Epoch.IsZero():
		return errors.New("each entity gets its own ID and Epoch: leave both fields empty")
	case c.Reminders != persistence.Reminders{}:
		return errors.New("each entity gets its own Reminders: leave that field empty, and call troupe.Reminders first")
	case c.Journal == nil && n.backend.Store == nil:
		return errNoStore
	case !s.eventSourced && (c.Snapshots != nil || c.SnapshotEvery > 0):
		return errors.New("durable state takes no snapshots: leave Snapshots and SnapshotEvery empty")
	case c.Journal == nil:
		c.Journal = n.backend.Store
		// Also without SnapshotEvery: an earlier release may have deleted the events before a snapshot.
		if s.eventSourced && c.Snapshots == nil {
			c.Snapshots = n.backend.Store
		}
	}
	sample := *c
	sample.ID = s.name + "/id"
	return sample.Validate()
}

// configOf returns the config of one entity, or why no store accepts its id.
func (s *storedType) configOf(e *Entity) (persistence.Config[any], error) {
	c := s.config
	c.ID, c.Epoch = s.name+"/"+e.ID(), e.Epoch()
	if err := persistence.CheckID(c.ID); err != nil {
		return c, fmt.Errorf("%w: %w", sharding.ErrInvalidID, err)
	}
	if s.reminders != nil {
		c.Reminders = s.reminders.of(e.ID())
	}
	return c, nil
}

// unstorable stands in for an entity whose id no store accepts. The sender is at fault, so it refuses
// each message instead of failing, which would raise an alarm.
type unstorable[C any] struct{ cause error }

// Receive refuses the message.
func (u unstorable[C]) Receive(ctx *actor.Context, msg C) { refuseUnstorable(ctx, msg, u.cause) }

func refuseUnstorable(ctx *actor.Context, msg any, cause error) {
	if asker.Peek(ctx).IsZero() {
		ctx.System().Drop(ctx.Self(), msg, actor.PID{}, actor.DropNoRecipient)
	} else {
		ctx.Reply(actor.Failure{Err: cause})
	}
	sharding.Passivate(ctx)
}

// Reminders gives the named type of entities stored timers; see package persistence/reminder. The effects
// of [EventSourced] entities can then set them with [persistence.Effect.Remind]. Call Reminders
// before the function that starts the entities. message makes the message that an entity gets; it
// may be nil if a [reminder.Delivery] is an M. The reminders take the role of their entities, unless the
// config has a Role. Call Reminders on all nodes of that role, which need a store. A store without SQL
// may also need [StoreSettings].SQL.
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
		err = n.errNoReminders()
	default:
		err = checkName(name, c.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("reminders %q: %w", name, err)
	}
	c.Name = name
	if message != nil {
		c.Message = message
	}
	service, err := reminder.New(n.System(), c)
	if err != nil {
		return nil, err
	}
	n.entityType(name).reminders = &entityReminders{
		entities: reflect.TypeFor[*Entities[M]](), of: service.Of,
		start: func(entity func(id string) actor.PID) error {
			return service.Start(n.cluster, func(id string) actor.Ref[M] { return actor.Narrow[M](entity(id)) })
		},
	}
	return service, nil
}
