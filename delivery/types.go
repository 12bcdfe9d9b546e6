package delivery

import (
	"reflect"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery/internal/core"
)

// messageType is the message type of a producer or a consumer, used to check that the two are
// compatible.
//
// They first compare Go type names, because earlier releases compare nothing else, and unregistered
// types have no other name. If these differ, they still match if the consumer's registry maps the
// producer's wire name to the consumer's type. The registry is consulted at each comparison,
// because a type may be registered late.
type messageType struct {
	goType   reflect.Type
	registry *codec.Registry
}

func typeOf[M any](sys *actor.System) messageType {
	return messageType{reflect.TypeFor[M](), sys.Registry()}
}

func (t messageType) goName() string { return t.goType.String() }

// registeredName returns the type's wire name in the format of core.Join.Type, or "" if the type
// isn't registered.
func (t messageType) registeredName() string {
	registered, err := t.registry.OfType(t.goType)
	if err != nil {
		return ""
	}
	return core.RegisteredType(registered.Name())
}

// matches reports whether typ, a Go type name or a wire name from a protocol message, denotes t.
func (t messageType) matches(typ string) bool {
	name, ok := core.RegisteredName(typ)
	if !ok {
		return typ == t.goName()
	}
	registered, err := t.registry.Named(name)
	return err == nil && registered.GoType() == t.goType
}

// acceptedTypes is the set of message types for which [Accept] was called in an actor system. An
// entity has one interceptor per accepted type. Each interceptor uses this set to decide whether to
// pass on an invitation for another type or to refuse it.
type acceptedTypes struct {
	mu    sync.RWMutex
	types map[reflect.Type]messageType
}

func acceptedTypesOf(sys *actor.System) (*acceptedTypes, error) {
	return actor.Extension(sys, func(*actor.System) (*acceptedTypes, error) {
		return &acceptedTypes{types: map[reflect.Type]messageType{}}, nil
	})
}

func (a *acceptedTypes) add(t messageType) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.types[t.goType] = t
}

func (a *acceptedTypes) contains(typ string) bool {
	a.mu.RLock()
	defer a.mu.RUnlock()
	for _, t := range a.types { //det:ok any match gives the same result
		if t.matches(typ) {
			return true
		}
	}
	return false
}
