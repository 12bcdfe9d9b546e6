package service

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// InDatabase is the type of troupe.InDatabase. It only marks the choice: troupe.Sharded replaces it by
// [SavedType].Store. All its methods fail, because they are reached only if that hasn't happened.
type InDatabase struct{}

var errNotSharded = errors.New("troupe.InDatabase needs the database of a node, which only troupe.Sharded supplies: " +
	"start the entities with that function, or set Save to the result of sharding.In")

// Check implements [warm.Store].
func (InDatabase) Check(warm.State) error { return errNotSharded }

// Load implements [warm.Store].
func (InDatabase) Load(context.Context, *actor.System, warm.Key) ([]byte, string, error) {
	return nil, "", errNotSharded
}

// Save implements [warm.Store].
func (InDatabase) Save(context.Context, *actor.System, warm.Key, warm.Write) (string, error) {
	return "", errNotSharded
}

// Preparer implements [warm.Store].
func (InDatabase) Preparer(string, []byte, *warm.Losses) warm.Preparer {
	return func([]byte) ([]byte, error) { return nil, errNotSharded }
}

// SavedType describes an entity type with troupe.InDatabase. To readers, projections and operators, it is a
// type of durable states.
type SavedType struct {
	*StoredType
	// Store replaces InDatabase in the config of the sharding.
	Store    warm.Store
	newActor func(*sharding.Entity) any // the program's factory
}

// savedSource is implemented by the actors of package persistence, and erasureSource by the stores that they return.
type (
	savedSource interface {
		SavedStates(sys *actor.System, initial func(entityID string) warm.State) warm.Store
	}
	erasureSource interface {
		CompleteErasure(ctx context.Context, id string) error
	}
)

var errNoDatabase = errors.New("Save is troupe.InDatabase, but the node has no database: set Options.Drivers and -data, " +
	"or set a Role that this node doesn't have, or pass a store of your own to sharding.In")

// NewSavedType records the named type in cs, like [StoredType.Complete]. newActor is the type's factory.
func NewSavedType(cs *Components, name, role string, proxyOnly bool, newActor func(*sharding.Entity) any) (*SavedType, error) {
	hosts := cs.Hosts(role, proxyOnly)
	if hosts && cs.store == nil {
		return nil, EntitiesError(name, errNoDatabase)
	}
	s := &SavedType{newActor: newActor}
	// If the factory rejects the placeholder, or a proxy has none, the state may have any registered type. Only
	// typed readers need to know more.
	state := warm.TypeOf(s.sample(new(sharding.Entity)))
	s.StoredType = NewStoredType(name, cmp.Or(state, reflect.TypeFor[any]()), nil, persistence.Config[any]{})
	s.isUntyped = state == nil
	if err := s.Complete(cs, role, proxyOnly); err != nil {
		return nil, err
	}
	initial := func(entityID string) warm.State {
		if describe, ok := states.DescriberOf(cs.sys, name); ok {
			if e, err := describe(entityID); err == nil {
				return s.sample(e.(*sharding.Entity))
			}
		}
		return warm.State{}
	}
	s.Store = s.newDurableState(nil, s.Config).(savedSource).SavedStates(cs.sys, initial)
	t := cs.entityType(name)
	t.isSaved, t.completeErasure = true, s.Store.(erasureSource).CompleteErasure
	return s, nil
}

// sample returns the state that the factory gives to the entity e, or the zero State if the factory panics.
func (s *SavedType) sample(e *sharding.Entity) warm.State {
	defer contain.Panic(func(*actor.PanicError) {})
	return warm.StateOf(s.newActor(e))
}

// StartReading is like [StoredType.StartReading].
func (s *SavedType) StartReading(cs *Components, role string, proxyOnly, remembered bool) error {
	return s.StoredType.StartReading(cs, role, proxyOnly, remembered, s.newDurableState)
}

// newDurableState returns a durable state, never to be spawned, that can read the stored states of the type.
// e is nil if no initial state is needed.
func (s *SavedType) newDurableState(e *sharding.Entity, c persistence.Config[any]) any {
	return persistence.NewState[any, any](savedState{of: s, entity: e}, c)
}

// savedState is the behaviour for [SavedType.newDurableState]. It implements [states.Saved].
type savedState struct {
	persistence.StateBehaviour[any, any] // nil, because no command arrives
	of                                   *SavedType
	entity                               *sharding.Entity
}

func (b savedState) StateType() states.StateType { return states.StateType{Type: b.of.state} }

// InitialState implements [persistence.Initializer]. A panic of the factory fails the read.
func (b savedState) InitialState() any {
	if b.entity == nil || b.of.isUntyped {
		return nil
	}
	return warm.ValueOf(warm.StateOf(b.of.newActor(b.entity)))
}

// NoState gives an actor a warm state that stays empty, and so is never saved.
type NoState struct{ none any }

// WarmState implements handoff.Stateful.
func (n *NoState) WarmState() warm.State { return warm.Of(&n.none) }
