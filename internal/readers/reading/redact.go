package reading

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Redactor describes how one type of durable states or sagas stores its state. The zero Redactor
// applies to all other persistence ids, whose events are shown as stored, unless the event itself
// has an Inspect method.
type Redactor struct {
	// State is the Go type of the state.
	State reflect.Type
	// Adapters convert stored values to State. They may be nil.
	Adapters *persistence.Adapters
}

// DeclareRedactor records k as the description of the states whose persistence ids begin with name
// and a slash.
func DeclareRedactor(sys *actor.System, name string, k Redactor) error {
	return component.Put(sys, name, k)
}

// DeclareRedactorOfID records k as the description of one persistence id, such as a singleton's.
func DeclareRedactorOfID(sys *actor.System, persistenceID string, k Redactor) error {
	return component.Put(sys, keyOfID(persistenceID), k)
}

// keyOfID returns a registry key that differs from all names of types, which contain no slash.
func keyOfID(persistenceID string) string { return "/" + persistenceID }

// RedactorOf returns the [Redactor] that was declared for persistenceID or else for its type, or the
// zero Redactor if none was. It fails only if the registry of kinds is unavailable.
func RedactorOf(sys *actor.System, persistenceID string) (Redactor, error) {
	kinds, err := component.RegistryOf[Redactor](sys)
	if err != nil {
		return Redactor{}, err
	}
	if k, ok := kinds.Get(keyOfID(persistenceID)); ok {
		return k, nil
	}
	name, _, _ := strings.Cut(persistenceID, "/")
	k, _ := kinds.Get(name)
	return k, nil
}

// hasInspect reports whether typ or a pointer to typ implements actor.Inspector. typ may be nil.
func hasInspect(typ reflect.Type) bool {
	inspector := reflect.TypeFor[actor.Inspector]()
	return typ != nil && (typ.Implements(inspector) || reflect.PointerTo(typ).Implements(inspector))
}

// Redact returns the result of the Inspect method of v, or v if it has no such method.
func Redact(v any) (shown any, err error) {
	if !hasInspect(reflect.TypeOf(v)) {
		return v, nil
	}
	defer contain.Panic(func(p *actor.PanicError) {
		err = fmt.Errorf("the Inspect method of %T has panicked", v)
		if cause, ok := p.Value.(runtime.Error); ok {
			err = fmt.Errorf("%w: %w", err, cause)
		}
	})
	if i, ok := v.(actor.Inspector); ok {
		return i.Inspect(), nil
	}
	pointer := reflect.New(reflect.TypeOf(v))
	pointer.Elem().Set(reflect.ValueOf(v))
	return pointer.Interface().(actor.Inspector).Inspect(), nil
}

var errUnconvertible = errors.New("this release can't convert the stored value to the type of the state, " +
	"so it can't tell what Inspect would hide; use a release that can read this state")

// Event decodes a stored event, and returns it in redacted form. ok is false after an error, and
// for Troupe's internal records that have no Go type.
func (k Redactor) Event(scope codec.Scope, e persistence.Event) (shown any, ok bool, err error) {
	isState := k.State != nil && e.Name != persistence.DeletedName && e.Name != persistence.HandledName && !journals.IsSystemEvent(e.Name, nil)
	// If the state is an interface, only the converted value tells whether there is an Inspect method.
	if isState && (k.Hides() || k.State.Kind() == reflect.Interface) {
		states, err := k.Adapters.Decode(scope, e)
		converted := err == nil && len(states) == 1
		if converted && hasInspect(reflect.TypeOf(states[0])) {
			shown, err = Redact(states[0])
			return shown, err == nil, err
		}
		if !converted || k.Hides() {
			return nil, false, errUnconvertible
		}
	}
	stored, err := (*persistence.Adapters)(nil).Decode(scope, e)
	if err != nil || len(stored) == 0 {
		return nil, false, err
	}
	// A saga's event has an Inspect method that omits the program's data. That method is skipped
	// only if this node knows that the saga's state hides nothing.
	if e.Name == journals.SagaProgress && k.State != nil && !k.Hides() {
		return stored[0], true, nil
	}
	shown, err = Redact(stored[0])
	return shown, err == nil, err
}

// Hides reports whether the type of the state has an Inspect method.
func (k Redactor) Hides() bool { return hasInspect(k.State) }

// JSON decodes a state that is stored as JSON, and returns it as redacted by its Inspect method, if
// it has one.
func (k Redactor) JSON(stored []byte) (shown any, err error) {
	defer contain.Panic(func(*actor.PanicError) { err = errUnconvertible })
	state := reflect.New(k.State)
	if json.Unmarshal(stored, state.Interface()) != nil {
		return nil, errUnconvertible
	}
	return Redact(state.Elem().Interface())
}
