package ddata

import (
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
)

// Entity merges the changes of a replicated entity (package persistence/replicated) whose state
// is a T, such as an ORSet. Embed it in the behaviour: only Decide is left to write. It doesn't
// need a cluster. Make one with [NewEntity].
//
// An [LWWRegister] in it takes the change that has seen the most others, not the latest by the
// clocks.
type Entity[T Type[T]] struct {
	persistence.Effects[T, Change]
	me    crdt.Replica
	scope codec.Scope
}

// Change is the event of an [Entity]: what a command has changed.
type Change struct {
	// Type is the name of the entity's type of data.
	Type string
	// Delta is the change in the form in which nodes share it.
	Delta []byte
}

// NewEntity returns the entity for a replica with this name, which is that in its
// replicated.Config. Register the events with [Register].
func NewEntity[T Type[T]](sys *actor.System, replica string) Entity[T] {
	return Entity[T]{me: crdt.Replica(xxhash.Sum64String(replica)), scope: sys.Scope()}
}

// Update stores what modify changes in a value, which is the state given to Decide. modify
// returns the new value and must be pure. If it changes nothing, nothing is stored. An element
// that can't be encoded is refused, and so is a result that can't take effect, see [Key.Update].
func (e Entity[T]) Update(value T, modify func(T) T) persistence.Effect[T, Change] {
	name, err := value.typeName(e.scope.Registry)
	if err != nil {
		return e.Refuse(err)
	}
	arg := e.view(value.unwrap().stored(), value)
	v := modify(value.wrap(arg)).unwrap()
	v.rebase(&arg, value.kind())
	switch {
	case v.err != nil:
		return e.Refuse(v.err)
	case v.delta == nil:
		return e.None()
	}
	return e.Persist(Change{Type: name, Delta: crdt.Append(nil, v.storedChange())})
}

// Evolve merges a change of this or another replica. The order makes no difference.
func (e Entity[T]) Evolve(value T, c Change, _ replicated.Origin) T {
	merged, err := merge(value.unwrap().stored(), c.Delta)
	if name, _ := value.typeName(e.scope.Registry); err == nil && name != c.Type && !sameType(e.scope.Registry, name, c.Type) {
		err = fmt.Errorf("it is a change of %s, not of %s", c.Type, name)
	}
	if err != nil {
		panic(fmt.Errorf("merge a change: %w", err)) // the recovery or the write fails with it
	}
	return value.wrap(e.view(merged, value))
}

// view returns this replica's view of a value. earlier is the state from which the value was made.
func (e Entity[T]) view(stored crdt.Value, earlier T) view {
	v := view{env: &env{me: e.me, scope: e.scope}}
	v.load(stored, earlier.unwrap().index, earlier.canonicalizer(e.scope))
	return v
}

// merge merges an encoded change into a value, which may be nil.
func merge(value crdt.Value, delta []byte) (crdt.Value, error) {
	change, _, err := crdt.Read(delta)
	if err != nil {
		return nil, err
	}
	if value == nil {
		return crdt.Whole(change, nil)
	}
	return value.Merge(change, nil)
}
