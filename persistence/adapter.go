package persistence

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Adapters translate between the events stored in a journal and the program's current event types.
// Create them once with [NewAdapters], and pass them to every actor and projection that reads these
// events. A nil *Adapters translates nothing. Adapters are immutable and safe for concurrent use.
//
// Adapters also apply to snapshots and durable states ([NewState]). An adapter for a state must
// return exactly one value.
type Adapters struct {
	reg  *codec.Registry
	read map[string]*Adapter // adapters applied on reading, by stored wire name
	// byType holds the adapter for reading each registered type. It is used for those wire names of
	// the type that have no adapter of their own.
	byType map[*codec.Type]*Adapter
	write  map[reflect.Type]*Adapter // adapters applied on writing, by the event's Go type
}

// Adapter translates events of one type. Make one with [FromJournal], [ToJournal] or
// [Drop].
type Adapter struct {
	writes    bool         // whether the adapter applies on writing (ToJournal), not on reading
	name      string       // wire name of the stored events to adapt; empty for ToJournal
	from, to  reflect.Type // input and output event types of the adapter; nil for Drop
	translate func(event any) []any
	aliased   bool // whether the adapted wire name is an alias (codec.Alias)
}

// FromJournal returns an adapter that replaces each event stored under the wire name name by the
// events that f returns: none, one or many. Old is the type that is registered under this name. The
// results aren't adapted again.
//
// Old may have several wire names (see codec.Alias). An event stored under one of the other names
// uses that name's own adapter, if there is one. Otherwise:
//
//   - If name is the main wire name of Old, this adapter applies to the event.
//   - If name is an alias, this adapter applies only if f replaces the event by events of types
//     other than Old. An f that returns an Old shows that the type is still in use, and current
//     events must not be converted.
//
// Recoveries call f years later, so its result must depend only on its argument.
func FromJournal[Old, New any](name string, f func(Old) []New) Adapter {
	a := Adapter{name: name, from: reflect.TypeFor[Old](), to: reflect.TypeFor[New]()}
	if f != nil {
		a.translate = func(event any) []any {
			events := f(event.(Old))
			all := make([]any, len(events))
			for i, e := range events {
				all[i] = e
			}
			return all
		}
	}
	return a
}

// ToJournal returns an adapter that converts each event of type New with f before it is stored. New
// needn't be registered. Reading the stored value must yield an event that the actor accepts, which
// usually requires a matching [FromJournal] adapter.
func ToJournal[New, Stored any](f func(New) Stored) Adapter {
	a := Adapter{writes: true, from: reflect.TypeFor[New](), to: reflect.TypeFor[Stored]()}
	if f != nil {
		a.translate = func(event any) []any { return []any{f(event.(New))} }
	}
	return a
}

// Drop returns an adapter that leaves out the events stored under name. They aren't decoded, so
// their type needn't exist any more. If name is a type's registered name, its aliases are dropped
// too.
func Drop(name string) Adapter { return Adapter{name: name} }

// NewAdapters validates and combines adapters for a system with the registry reg. Register the
// types first. NewAdapters fails if a type isn't registered or doesn't match an adapter's function,
// or if two adapters apply to the same wire name or type.
func NewAdapters(reg *codec.Registry, adapters ...Adapter) (*Adapters, error) {
	adapters = slices.Clone(adapters)
	all := &Adapters{reg: reg, byType: map[*codec.Type]*Adapter{}, read: map[string]*Adapter{}, write: map[reflect.Type]*Adapter{}}
	for i := range adapters {
		if err := all.add(&adapters[i]); err != nil {
			return nil, err
		}
	}
	for i := range adapters {
		if err := all.check(reg, &adapters[i]); err != nil {
			return nil, err
		}
		all.extend(&adapters[i])
	}
	return all, nil
}

// label names the adapter in errors.
func (a *Adapter) label() string {
	if a.writes {
		return fmt.Sprintf("adapter for %v", a.from)
	}
	return "adapter for " + a.name
}

func (a *Adapters) add(one *Adapter) error {
	old := a.read[one.name]
	if one.writes {
		old = a.write[one.from]
	}
	switch {
	case one.name == "" && !one.writes:
		return fmt.Errorf("%w: an adapter without a name", ErrInvalid)
	case one.name == DeletedName || one.name == journals.HandledName:
		return fmt.Errorf("%w: %s: this event belongs to package persistence", ErrInvalid, one.label())
	case one.from != nil && one.translate == nil:
		return fmt.Errorf("%w: %s: its function is nil", ErrInvalid, one.label())
	case old != nil:
		return fmt.Errorf("%w: %s: there are two", ErrInvalid, one.label())
	case !one.writes:
		a.read[one.name] = one
	case one.from.Kind() == reflect.Interface:
		return fmt.Errorf("%w: %s: it is an interface; write one for each type that implements it", ErrInvalid, one.label())
	default:
		a.write[one.from] = one
	}
	return nil
}

func (a *Adapters) check(reg *codec.Registry, one *Adapter) error {
	if one.from == nil {
		return nil
	}
	if !one.writes {
		stored, err := reg.Named(one.name)
		if err != nil {
			return fmt.Errorf("%s: %w", one.label(), err)
		}
		if !stored.GoType().AssignableTo(one.from) {
			return fmt.Errorf("%w: %s: its function takes a %v, but the registered type is %v", ErrInvalid, one.label(), one.from, stored.GoType())
		}
	}
	if one.to.Kind() == reflect.Interface { // the concrete types are checked for each event
		return nil
	}
	err := a.storable(reg, one.to)
	if one.writes { // the result is stored without further adaptation, so it must be registered
		_, err = reg.OfType(one.to)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", one.label(), err)
	}
	return nil
}

// extend makes the adapter one apply to all wire names of the type that it reads. An adapter for
// the type's registered name takes precedence over one for an alias.
func (a *Adapters) extend(one *Adapter) {
	if one.writes || a.reg == nil {
		return
	}
	t, err := a.reg.Named(one.name)
	if err != nil { // a dropped type needn't exist
		return
	}
	one.aliased = t.Name() != one.name
	switch {
	case one.aliased && a.read[t.Name()] != nil:
	case one.aliased && one.from == nil: // the type is still in use under its registered name
	case a.byType[t] == nil:
		a.byType[t] = one
	}
}

// writes reports whether a [ToJournal] adapter converts the values of typ.
func (a *Adapters) writes(typ reflect.Type) bool { return a != nil && a.write[typ] != nil }

// storable returns an error if typ is neither registered nor converted by a [ToJournal] adapter.
func (a *Adapters) storable(reg *codec.Registry, typ reflect.Type) error {
	if a.writes(typ) {
		return nil
	}
	_, err := reg.OfType(typ)
	return err
}

// reader returns the adapter for events stored under name, or nil.
func (a *Adapters) reader(name string) *Adapter {
	if a == nil {
		return nil
	}
	if one := a.read[name]; one != nil || len(a.byType) == 0 {
		return one
	}
	t, _ := a.reg.Named(name) // decoding reports an unknown name
	return a.byType[t]
}

// reads reports whether there is an adapter for events stored under name.
func (a *Adapters) reads(name string) bool { return a.reader(name) != nil }

// drops reports whether events stored under name are left out.
func (a *Adapters) drops(name string) bool {
	one := a.reader(name)
	return one != nil && one.from == nil
}

// Encode applies any [ToJournal] adapter to event, and returns the wire name and payload to store.
// s is the actor system's codec scope, or a scope with at least the system's registry.
func (a *Adapters) Encode(s codec.Scope, event any) (name string, payload []byte, err error) {
	return a.appendTo(nil, s, event)
}

// appendTo is like Encode, but appends the payload to b.
func (a *Adapters) appendTo(b []byte, s codec.Scope, event any) (name string, payload []byte, err error) {
	if a != nil {
		if one := a.write[reflect.TypeOf(event)]; one != nil {
			stored, err := one.run(event)
			if err != nil {
				return "", nil, err
			}
			event = stored[0]
		}
	}
	return s.Registry.Encode(s, b, event)
}

// Decode decodes a stored event and applies its adapter, if any. It returns one event, or as many
// as the adapter returns. The event [DeletedName] decodes to a [Deleted]. Troupe's internal events
// (bookkeeping, and the records of remembered entities) decode to no events.
//
// s is the actor system's codec scope, or a scope with at least the system's registry. Errors
// include the event's persistence id, sequence number and name.
func (a *Adapters) Decode(s codec.Scope, stored Event) ([]any, error) {
	if stored.Name == DeletedName {
		return []any{Deleted{}}, nil
	}
	if stored.Name == journals.HandledName || journals.IsUntypedEvent(stored.Name) {
		return nil, nil
	}
	events, err := a.decode(s, stored.Name, stored.Payload)
	if err != nil {
		return nil, fmt.Errorf("event %d of %q: %w", stored.Seq, stored.PersistenceID, err)
	}
	return events, nil
}

// DecodeSnapshot decodes the state in snap and applies its adapter, as a recovery would.
func (a *Adapters) DecodeSnapshot(s codec.Scope, snap Snapshot) (any, error) {
	encoded, _, err := journals.UnwrapSnapshot(snap.Name, snap.Payload)
	if err != nil {
		return nil, fmt.Errorf("snapshot of event %d: %w", snap.Seq, err)
	}
	state, err := a.decodeOne(s, encoded.Name, encoded.Payload)
	if err != nil {
		return nil, fmt.Errorf("snapshot of event %d: %w", snap.Seq, err)
	}
	return state, nil
}

func (a *Adapters) decode(s codec.Scope, name string, payload []byte) ([]any, error) {
	one := a.reader(name)
	if one != nil && one.from == nil { // a Drop adapter discards the event without decoding it
		return nil, nil
	}
	event, err := s.Registry.Decode(s, name, payload)
	if err != nil {
		return nil, err
	}
	if one == nil {
		return []any{event}, nil
	}
	events, err := one.run(event)
	if one.aliased && name != one.name && !one.retires(events, err) {
		return []any{event}, nil
	}
	if err != nil {
		return nil, err
	}
	for _, e := range events {
		if e == nil {
			return nil, fmt.Errorf("%s: it returned a nil event", one.label())
		}
		if err := a.storable(s.Registry, reflect.TypeOf(e)); err != nil {
			return nil, fmt.Errorf("%s: it returned an event that can't be stored: %w", one.label(), err)
		}
	}
	return events, nil
}

// retires reports whether the adapter converts its input type entirely to other types, which
// suggests that the input type is obsolete. events and err are the results of running the adapter
// on one event.
//
// This matters for an adapter that is declared for an alias of a wire name. If the type is
// obsolete, the adapter also applies to events stored under the type's other names. Otherwise those
// events may be current ones, and must stay unchanged.
func (a *Adapter) retires(events []any, err error) bool {
	if err != nil {
		return !a.from.AssignableTo(a.to)
	}
	return len(events) > 0 && !slices.ContainsFunc(events, func(e any) bool { return reflect.TypeOf(e) == a.from })
}

// run calls the adapter's function on event, and returns a panic as an error.
func (a *Adapter) run(event any) (events []any, err error) {
	defer contain.Panic(func(p *actor.PanicError) { events, err = nil, fmt.Errorf("%s: %w", a.label(), p) })
	return a.translate(event), nil
}

// decodeOne decodes a payload that must yield exactly one value: a state, or an event without an
// adapter. Without an adapter, it avoids allocating a slice.
func (a *Adapters) decodeOne(s codec.Scope, name string, payload []byte) (any, error) {
	if !a.reads(name) {
		return s.Registry.Decode(s, name, payload)
	}
	states, err := a.decode(s, name, payload)
	if err != nil {
		return nil, err
	}
	if len(states) != 1 {
		return nil, fmt.Errorf("%s: it returned %d states, not one", a.reader(name).label(), len(states))
	}
	return states[0], nil
}
