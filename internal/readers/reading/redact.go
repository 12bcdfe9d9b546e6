package reading

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/ops/inspection"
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

var errUnconvertible = errors.New("this release can't convert the stored value to the type of the state, " +
	"so it can't tell what Inspect would hide; use a release that can read this state")

// Event decodes a stored event, and returns the result of its Inspect method, if it has one.
// The caller must still apply the methods of its parts. ok is false after an error, and
// for Troupe's internal records that have no Go type.
func (k Redactor) Event(scope codec.Scope, e persistence.Event) (shown any, ok bool, err error) {
	isState := k.State != nil && e.Name != persistence.DeletedName && e.Name != journals.HandledName && !journals.IsSystemEvent(e.Name, nil)
	// If the state has interfaces, only the converted value tells whether there is an Inspect method.
	if isState && inspection.MayHide(k.State) {
		states, err := k.Adapters.Decode(scope, e)
		converted := err == nil && len(states) == 1 && k.isState(states[0])
		if converted && (k.Hides() || inspection.MayBeInParts(states[0]) || inspection.HasMethod(reflect.TypeOf(states[0]))) {
			shown, err = inspection.ApplyAll(states[0])
			return shown, err == nil, err
		}
		if !converted {
			return nil, false, errUnconvertible
		}
	}
	stored, err := (*persistence.Adapters)(nil).Decode(scope, e)
	if err != nil || len(stored) == 0 {
		return nil, false, err
	}
	// A saga's event has an Inspect method that omits the program's data. The saga's state is shown
	// only if this node knows that it hides nothing.
	if event, ok := stored[0].(interface{ InspectWithState() any }); ok && e.Name == journals.SagaProgress && k.State != nil && !k.Hides() {
		return event.InspectWithState(), true, nil
	}
	shown, err = inspection.ApplyAll(stored[0])
	return shown, err == nil, err
}

// isState reports whether v is a state, or a pointer to one.
func (k Redactor) isState(v any) bool {
	t := reflect.TypeOf(v)
	return t != nil && (t.AssignableTo(k.State) || t == reflect.PointerTo(k.State) || reflect.PointerTo(t) == k.State)
}

// Hides reports whether the type of the state, or of one of its parts, has an Inspect method.
func (k Redactor) Hides() bool { return inspection.Hides(k.State) }

// JSON decodes a state that is stored as JSON, and returns it as redacted by its Inspect method, if
// it has one.
func (k Redactor) JSON(stored []byte) (shown any, err error) {
	defer contain.Panic(func(*actor.PanicError) { err = errUnconvertible })
	state := reflect.New(k.State)
	if json.Unmarshal(stored, state.Interface()) != nil {
		return nil, errUnconvertible
	}
	return inspection.ApplyAll(state.Elem().Interface())
}
