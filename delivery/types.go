package delivery

import (
	"reflect"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery/internal/core"
)

// messageType is the type of the messages of a producer or a consumer. The two ends first compare
// Go names, which is all that earlier releases know, and all that unregistered types have. If those
// differ, the ends match if the consumer decodes the producer's registered name into its own type.
// The registry is read at that moment, because a type may be registered after the start.
type messageType struct {
	goType   reflect.Type
	registry *codec.Registry
}

func typeOf[M any](sys *actor.System) messageType {
	return messageType{reflect.TypeFor[M](), sys.Registry()}
}

func (t messageType) goName() string { return t.goType.String() }

// registeredName returns the registered name as a type of the protocol, or "" if there is none.
func (t messageType) registeredName() string {
	registered, err := t.registry.OfType(t.goType)
	if err != nil {
		return ""
	}
	return core.RegisteredType(registered.Name())
}

// matches reports whether a type of the protocol names this type.
func (t messageType) matches(typ string) bool {
	name, ok := core.RegisteredName(typ)
	if !ok {
		return typ == t.goName()
	}
	registered, err := t.registry.Named(name)
	return err == nil && registered.GoType() == t.goType
}

// acceptedTypes are the types for which [Accept] was called in a system. An entity may have several
// interceptors of Accept, and an interceptor must pass on the invitations for the others.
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
