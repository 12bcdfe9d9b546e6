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

// Entity helps to implement a replicated entity (package persistence/replicated) whose state is a
// CRDT of type T, such as an ORSet. Create it with [NewEntity] and embed it in your behaviour,
// which then only has to implement Decide. It doesn't need a cluster.
//
// A replica never waits for the others, so a removal cancels only the additions that it has
// received, like an update at the level [Local].
//
// An [LWWRegister] in the state uses a logical clock instead of the wall clock: of two concurrent
// writes, the one that was preceded by more writes wins.
type Entity[T Type[T]] struct {
	persistence.Effects[T, Change]
	me    crdt.Replica
	scope codec.Scope
}

// Change is the event type of an [Entity]. It holds the CRDT delta that one command produced.
type Change struct {
	// Type is the name of the entity's CRDT type, such as "ORSet of string".
	Type string
	// Delta is the change, in the binary encoding that replication uses.
	Delta []byte
}

// NewEntity returns an Entity that makes changes on behalf of the named replica. The name must
// match the replica's name in its replicated.Config. Register the event type with [Register].
func NewEntity[T Type[T]](sys *actor.System, replica string) Entity[T] {
	return Entity[T]{me: crdt.Replica(xxhash.Sum64String(replica)), scope: sys.Scope()}
}

// Update returns an effect that persists the changes which modify makes to value. Pass the state
// that Decide received as value. modify returns the new value and must be pure. If it changes
// nothing, nothing is stored. The command is refused if an element can't be encoded, if modify reads
// one that can't be decoded, or if its result can't be applied as a change of its argument; see
// [Key.Update]. If Decide reads the state outside modify, it should check the state's Err.
func (e Entity[T]) Update(value T, modify func(T) T) persistence.Effect[T, Change] {
	name, err := value.typeName(e.scope.Registry)
	if err != nil {
		return e.Refuse(err)
	}
	arg := e.untyped(value.unwrap().stored(), value)
	v := modified(value.wrap(arg), modify)
	v.rebase(&arg, value.kind())
	switch {
	case v.err != nil:
		return e.Refuse(v.err)
	case v.delta == nil:
		return e.None()
	}
	return e.Persist(Change{Type: name, Delta: crdt.Append(nil, v.storedChange())})
}

// Evolve merges the event c, from this or another replica, into value. The result doesn't depend on
// the order of the events.
func (e Entity[T]) Evolve(value T, c Change, _ replicated.Origin) T {
	merged, err := merge(value.unwrap().stored(), c.Delta)
	if name, _ := value.typeName(e.scope.Registry); err == nil && name != c.Type && !sameType(e.scope.Registry, name, c.Type) {
		err = fmt.Errorf("it is a change of %s, not of %s", c.Type, name)
	}
	if err != nil {
		panic(fmt.Errorf("merge a change: %w", err)) // fails the entity's recovery or write
	}
	return value.wrap(e.untyped(merged, value))
}

// untyped wraps the CRDT value in the parameter stored, so that changes to the result are
// attributed to this replica. The parameter earlier is the entity's previous state; elements that
// were decoded for that state aren't decoded again.
func (e Entity[T]) untyped(stored crdt.Value, earlier T) untyped {
	v := untyped{env: &env{me: e.me, scope: e.scope}}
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
