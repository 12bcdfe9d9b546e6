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
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/storage/erasures"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// Entities is the handle for one entity type, whose entities receive messages of type M. Its method
// Ref returns the ref to an entity, wherever in the cluster that entity runs.
type Entities[M any] = sharding.Sharding[M]

// Entity identifies the entity that a factory is asked to create.
type Entity = sharding.Entity

// EntityConfig configures persistent entities with the state type S and the command type C. The
// zero value is suitable for production.
type EntityConfig[S, C any] struct {
	// Sharding configures where the entities run. Leave its Name and New empty. Its other zero
	// fields are filled in from [Settings]. If LeaseFailover is set, Leases defaults to the
	// journal's database.
	Sharding sharding.Config[C]
	// Persistence configures how the entities are stored. Leave its ID, Epoch and Reminders empty,
	// because they are set for each entity; the persistence id is "<type name>/<entity id>".
	// Journal and Snapshots default to the node's store. Projections of these entities read from
	// Journal. A node that uses a different journal for the type can't join the cluster.
	Persistence persistence.Config[S]
	// ResendCommands makes this node resend an ask if the entity's host fails before it replies,
	// provided that the command has an id ([persistence.Identified]). The ask then succeeds if the
	// failover completes before its deadline. If the second host fails too, the ask fails.
	//
	// The entity must still remember the command when it arrives again, so raise
	// Persistence.RememberCommands if one entity receives more than that from all nodes during a
	// failover. A command that stores no events may reach Decide twice. Nothing is resent while any host
	// remembers no commands. The setting may differ between nodes. Default false: such an ask fails, and
	// its outcome is unknown.
	ResendCommands bool
}

// entityType is the node's record of one entity type. Projections, outboxes, readers and reminders
// look it up by the type's name.
type entityType struct {
	started    bool
	persistent bool
	// Set if the entities have durable state, but don't load it when they start (SkipRecovery).
	ignoresState bool
	adapters     *persistence.Adapters
	journal      persistence.Journal // the type's own journal; nil if it uses the node's store
	reminders    *entityReminders    // the type's reminder service; nil if it has none

	// The following fields are set once the entity type has started.
	role     string
	commands reflect.Type
	entity   func(id string) actor.PID
	entities interface{ ShardOf(id string) int }
	// readable holds a *readableType if the entities are persistent. It is declared as any because
	// the concrete type would add generic code to every package that uses Node.
	readable any
}

// entityReminders wraps a [reminder.Service] and hides its type parameter, so that programs without
// reminders don't have to compile that generic type.
type entityReminders struct {
	// reflect.Type of *Entities[M], where M is the type of message that the reminders deliver; used
	// to check that the entities receive that type.
	entities reflect.Type
	of       func(id string) persistence.Reminders
	start    func(entity func(id string) actor.PID) error
}

// check returns an error if the reminders r deliver a different type of message from the one that
// their entities receive. The parameter entities is the reflect.Type of the entities' handle,
// *Entities[M]. check returns nil if r is nil.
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

// entityType returns the record of the named entity type, and creates it if necessary.
func (n *Node) entityType(name string) *entityType {
	if n.types[name] == nil {
		n.types[name] = &entityType{}
	}
	return n.types[name]
}

// checkTypes returns an error for each call of [Reminders] whose entity type was never started.
func (n *Node) checkTypes() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(n.types)) {
		if t := n.types[name]; t.reminders != nil && !t.started {
			errs = append(errs, fmt.Errorf("reminders %s: setup has started no entities of that name", wire.Excerpt(name)))
		}
	}
	return errors.Join(errs...)
}

// Sharded starts an entity type whose entities keep their state in memory. newEntity creates an
// entity when its first message arrives, and each entity runs on one node at a time. Call Sharded
// on every node that sends to the entities; a Role in the config limits which nodes host them.
func Sharded[M any](n *Node, name string, newEntity func(e *Entity) actor.Receiver[M], cfg ...sharding.Config[M]) (*Entities[M], error) {
	c, err := componentConfig(n, cfg)
	if err == nil {
		err = n.nameSharding(name, &c.Name, c.New != nil)
	}
	if err != nil {
		return nil, entitiesError(name, err)
	}
	c = config.Entities(c, n.settings.Config)
	c.New = newEntity
	// Pass the node's store, because newEntity may return persistent actors, whose postponed
	// erasures must be completed.
	return startEntities(n, &c, n.backend.Store, n.backend.Store)
}

// entitiesError adds the entity type's name to err. Inlining is disabled, because its generic
// callers would otherwise copy the code into each user's package.
//
//go:noinline
func entitiesError(name string, err error) error {
	return fmt.Errorf("entities %s: %w", wire.Excerpt(name), err)
}

// nameSharding stores the entity type's name in *nameInConfig. It returns an error if the user's
// sharding config has a factory or a different name, or if the type has already started.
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

// hosts reports whether this node runs the entities of a type with the given Role and ProxyOnly
// settings.
func (n *Node) hosts(role string, proxyOnly bool) bool { return !proxyOnly && n.HasRole(role) }

// startEntities starts the sharding of the entity type that c describes, and the type's reminders,
// if any. If this node hosts the type and journal isn't nil, it also starts to complete the type's
// postponed erasures in the stores journal and snapshots.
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

// describe records the sharding handle, the role and the command type of a started entity type.
//
//go:noinline
func (t *entityType) describe(entities interface{ ShardOf(id string) int }, role string, commands reflect.Type) {
	t.entities, t.role, t.commands = entities, role, commands
}

// startType is the non-generic part of startEntities. It calls start, which starts the sharding,
// and then starts the type's postponed erasures and its reminders. The function entity returns the
// ref for an id, and is only called after start has succeeded.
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

// EventSourced starts an entity type whose entities are stored as events; see [persistence.New] and
// [Sharded]. The name is part of the persistence ids, so it must never change. All entities share
// the behaviour, which must be safe for concurrent use.
func EventSourced[S, C, E any](n *Node, name string, behaviour persistence.Behaviour[S, C, E], cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if behaviour == nil {
		return nil, entitiesError(name, errNoBehaviour)
	}
	return EventSourcedFunc(n, name, func(*Entity) persistence.Behaviour[S, C, E] { return behaviour }, cfg...)
}

// EventSourcedFunc is like [EventSourced], but calls newBehaviour to create a separate behaviour
// for each entity. Use it if the behaviour needs the entity's id, for example.
func EventSourcedFunc[S, C, E any, B persistence.Behaviour[S, C, E]](n *Node, name string, newBehaviour func(e *Entity) B, cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if newBehaviour == nil {
		return nil, entitiesError(name, errNoFactory)
	}
	return startPersistent(n, name, cfg, reflect.TypeFor[E](), func(e *Entity, c persistence.Config[S]) actor.Receiver[C] {
		return persistence.New[S, C, E](newBehaviour(e), c)
	})
}

// DurableState starts an entity type whose entities store their whole state at each change; see
// [persistence.NewState]. In all other respects it is like [EventSourced].
func DurableState[S, C any](n *Node, name string, behaviour persistence.StateBehaviour[S, C], cfg ...EntityConfig[S, C]) (*Entities[C], error) {
	if behaviour == nil {
		return nil, entitiesError(name, errNoBehaviour)
	}
	return DurableStateFunc(n, name, func(*Entity) persistence.StateBehaviour[S, C] { return behaviour }, cfg...)
}

// DurableStateFunc is like [DurableState], but calls newBehaviour to create a separate behaviour
// for each entity.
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

// startPersistent starts a persistent entity type. event is the Go type of its events, or nil for a
// durable state type.
func startPersistent[S, C any](n *Node, name string, optional []EntityConfig[S, C], event reflect.Type,
	newEntity func(*Entity, persistence.Config[S]) actor.Receiver[C]) (*Entities[C], error) {
	var cfg EntityConfig[S, C]
	if len(optional) > 0 {
		cfg = optional[0]
	}
	if err := n.checkTypeCall(name, len(optional), &cfg.Sharding.Name, cfg.Sharding.New != nil); err != nil {
		return nil, err
	}
	cfg.Sharding = config.Entities(cfg.Sharding, n.settings.Config)
	if err := checkNoBackups(name, cfg.Sharding.Backups); err != nil {
		return nil, entitiesError(name, err)
	}
	// No field of the config depends on S. Converting it to Config[any] lets all entity types share
	// the non-generic code that fills it in.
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

// checkNoBackups returns an error if the named type of persistent entities has backups. Package sharding
// checks that too, but it doesn't know that the setting may come from a file, and it can't check a proxy.
//
//go:noinline
func checkNoBackups(name string, backups int) error {
	if backups == 0 {
		return nil
	}
	return fmt.Errorf("Backups: the entities are persistent, and recover from their journal: leave Backups out. "+
		"If the section sharding sets it for all types, set backups to 0 in the section entityTypes.%s", name)
}

// checkTypeCall validates a call that starts a persistent entity type, and stores name in
// *nameInConfig. configs is the number of optional configs that the user passed.
func (n *Node) checkTypeCall(name string, configs int, nameInConfig *string, hasFactory bool) error {
	err := n.checkComponentCall(configs)
	if err == nil {
		err = n.nameSharding(name, nameInConfig, hasFactory)
	}
	if err != nil {
		return entitiesError(name, err)
	}
	return nil
}

// storedType describes how the entities of one persistent type, or a persistent singleton, are
// stored.
type storedType struct {
	name         string
	eventSourced bool
	state, event reflect.Type
	config       persistence.Config[any]
	reminders    *entityReminders // service for Effect.Remind; nil if effects can't set reminders
}

// newStoredType describes the named persistent entity type. event is nil for a durable state.
//
//go:noinline
func newStoredType(name string, state, event reflect.Type, cfg persistence.Config[any]) *storedType {
	return &storedType{name: name, eventSourced: event != nil, state: state, event: cmp.Or(event, state), config: cfg}
}

// complete records the persistent type in n.types. If n hosts the entities, it also fills in the
// default stores and validates the config.
func (s *storedType) complete(n *Node, role string, proxyOnly bool) error {
	own := s.config.Journal
	if n.hosts(role, proxyOnly) {
		if err := s.fillEntityStores(n); err != nil {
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
		return reading.DeclareRedactor(n.System(), s.name, s.redactor())
	}
	return nil
}

// redactor returns the description that the management API needs to hide the private fields of
// stored states. Events need none.
func (s *storedType) redactor() reading.Redactor {
	if s.eventSourced {
		return reading.Redactor{}
	}
	return reading.Redactor{State: s.state, Adapters: s.config.Adapters}
}

// declareCommands informs sharding whether the type's entities on this node deduplicate commands.
// If resend is set, it also allows sharding to resend commands that have an id, or returns an error
// if the type can't deduplicate them.
func (s *storedType) declareCommands(n *Node, resend bool, commands reflect.Type, hosts bool) error {
	c, identified := s.commands(), reflect.TypeFor[persistence.Identified]()
	switch {
	case !resend:
	case hosts && !c.Deduplicated:
		return errors.New("ResendCommands: a command that comes again would take effect twice, because Persistence.SkipRecovery is set: remove one of the two")
	case commands.Kind() != reflect.Interface && !commands.Implements(identified) && !reflect.PointerTo(commands).Implements(identified):
		return fmt.Errorf("ResendCommands: a %v has no id: give it the method CommandID of persistence.Identified", commands)
	default:
		declared := s.config.RememberCommands > 0
		c.HasID = func(msg any) bool { return hasCommandID(msg, declared) }
	}
	failover.SetCommands(n.System(), s.name, c)
	return nil
}

// commands describes how the actors treat a repeated command.
func (s *storedType) commands() failover.Commands {
	remembers := !s.config.SkipRecovery
	return failover.Commands{Deduplicated: remembers, IgnoresIDs: !remembers}
}

// hasCommandID reports whether an entity would recognise a duplicate of msg. declared specifies whether
// the entity has RememberCommands, without which the ids of deliveries don't count.
func hasCommandID(msg any, declared bool) bool {
	if _, ok := msg.(persistence.Identified); !ok && msg != nil { // the method may have a pointer receiver
		pointer := reflect.New(reflect.TypeOf(msg))
		pointer.Elem().Set(reflect.ValueOf(msg))
		msg = pointer.Interface()
	}
	_, isDelivery := msg.(interface{ Confirm() })
	command, ok := msg.(persistence.Identified)
	if !ok {
		return false
	}
	key, origin := journals.SplitKey(command.CommandID().Key)
	return key != "" && (declared || !isDelivery && !origin.IsDelivery())
}

// fillEntityStores is like fillStores, but first rejects the fields that differ between entities.
func (s *storedType) fillEntityStores(n *Node) error {
	switch c := &s.config; {
	case c.ID != "" || !c.Epoch.IsZero():
		return errors.New("each entity gets its own ID and Epoch: leave both fields empty")
	case c.Reminders != persistence.Reminders{}:
		return errors.New("each entity gets its own Reminders: leave that field empty, and call troupe.Reminders first")
	}
	return s.fillStores(n, s.name+"/id")
}

// fillStores sets the default journal and snapshot store, and validates the config with the
// persistence id sampleID. An invalid config thus fails the node's start, instead of the start of
// every actor.
func (s *storedType) fillStores(n *Node, sampleID string) error {
	c := &s.config
	switch {
	case c.Journal == nil && n.backend.Store == nil:
		return errNoStore
	case !s.eventSourced && (c.Snapshots != nil || c.SnapshotEvery > 0):
		return errors.New("durable state takes no snapshots: leave Snapshots and SnapshotEvery empty")
	case c.Journal == nil:
		c.Journal = n.backend.Store
		// Recovery needs the snapshot store even without SnapshotEvery, because an earlier release
		// of the application may have taken a snapshot and deleted the events before it.
		if s.eventSourced && c.Snapshots == nil {
			c.Snapshots = n.backend.Store
		}
	}
	sample := *c
	sample.ID = sampleID
	return sample.Validate()
}

// configOf returns the persistence config for the entity e, or an error if e's id doesn't form a
// valid persistence id.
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

// unstorable is the actor that runs in place of an entity whose id isn't valid in a store. The
// invalid id is the sender's mistake, so the actor refuses each message instead of failing, which
// would raise an alarm.
type unstorable[C any] struct{ cause error }

// Receive answers an ask with the invalid-id error, or reports a tell as a dead letter, and then
// passivates the entity.
func (u unstorable[C]) Receive(ctx *actor.Context, msg C) { refuseUnstorable(ctx, msg, u.cause) }

func refuseUnstorable(ctx *actor.Context, msg any, cause error) {
	if ref.PeekSender(ctx).IsZero() {
		ctx.System().Drop(ctx.Self(), msg, actor.PID{}, actor.DropNoRecipient)
	} else {
		ctx.Reply(actor.Failure{Err: cause})
	}
	sharding.Passivate(ctx)
}

// Reminders enables stored timers for the named entity type; see package persistence/reminder. The
// effects of [EventSourced] entities can then set reminders with [persistence.Effect.Remind]. Call
// Reminders before the function that starts the entities.
//
// The function message converts a due reminder into the message that the entity receives. It may be
// nil if a [reminder.Delivery] is assignable to M.
//
// The reminders run on the nodes with the entities' role, unless the config sets a Role. Call
// Reminders on all nodes with that role. Those nodes need a store, and a store without SQL may also
// need [StoreSettings].SQL.
func Reminders[M any](n *Node, name string, message func(d reminder.Delivery) M, cfg ...reminder.Config[M]) (*reminder.Service[M], error) {
	c, err := componentConfig(n, cfg)
	if err == nil && c.Store == nil {
		c.Store, err = n.reminders()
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
		return nil, fmt.Errorf("reminders %s: %w", wire.Excerpt(name), err)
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
