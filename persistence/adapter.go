package persistence

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/internal/local/contain"
)

// Adapters translate between what a journal contains and the event types of today's
// program. Make them once with [NewAdapters] and give them to every actor and projection
// that reads these events. A nil *Adapters translates nothing. Adapters are immutable and
// safe for concurrent use.
//
// They apply to snapshots and whole states too ([NewState]). Those must become exactly one
// state.
type Adapters struct {
	reg    *codec.Registry
	read   map[string]*Adapter       // by the name of the stored event
	byType map[*codec.Type]*Adapter  // for the names of a type that have no adapter in read
	write  map[reflect.Type]*Adapter // by the type of today's event
}

// Adapter translates events of one type. Make one with [FromJournal], [ToJournal] or
// [Drop].
type Adapter struct {
	writes    bool         // made by ToJournal
	name      string       // of the stored event, unless it writes
	from, to  reflect.Type // what translate takes and returns; nil for Drop
	translate func(event any) []any
	aliased   bool // name is an alias of its type
}

// FromJournal returns an adapter that replaces each event stored under name by the events
// that f returns: none, one or many. Old is the type that is registered under this name. The
// results aren't adapted again. The adapter also gets the events under the type's other names
// (codec.Alias), unless those have their own adapter. If name is an alias, the adapter applies to the other
// names only where it replaces an event by events of other types.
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

// ToJournal returns an adapter that stores what f returns in place of events of type New.
// New needn't be registered. What is stored must become an event of the actor again when it
// is read, which usually takes a [FromJournal] too.
func ToJournal[New, Stored any](f func(New) Stored) Adapter {
	a := Adapter{writes: true, from: reflect.TypeFor[New](), to: reflect.TypeFor[Stored]()}
	if f != nil {
		a.translate = func(event any) []any { return []any{f(event.(New))} }
	}
	return a
}

// Drop returns an adapter that leaves out the events stored under name. They aren't decoded,
// so their type needn't exist any more. If name is a type's registered name, its aliases are dropped too.
func Drop(name string) Adapter { return Adapter{name: name} }

// NewAdapters returns adapters for a system with the registry reg. Register the types first.
// It fails if a type is missing or isn't the one that an adapter takes, and if there are two
// adapters for one name or type.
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
	case one.name == DeletedName || one.name == HandledName:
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
	if one.to.Kind() == reflect.Interface { // checked when an event appears
		return nil
	}
	err := a.storable(reg, one.to)
	if one.writes { // what it makes is stored as it is
		_, err = reg.OfType(one.to)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", one.label(), err)
	}
	return nil
}

// extend makes an adapter apply to all names of its type. The adapter for the registered name takes precedence.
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

// storable returns an error if events of a type can't be stored.
func (a *Adapters) storable(reg *codec.Registry, typ reflect.Type) error {
	if a != nil && a.write[typ] != nil {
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

// Encode returns an event as it is stored. s is the scope of the system, or has at least its
// registry.
func (a *Adapters) Encode(s codec.Scope, event any) (name string, payload []byte, err error) {
	return a.appendTo(nil, s, event)
}

// appendTo is Encode into the room after b.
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

// Decode returns what a stored event means today: one event, or as many as its adapter
// returns. A deleted state is a [Deleted]; for a [HandledName], and for the records of remembered
// entities, there is none. s is the scope of the system, or has at least its registry. Errors name
// the persistence id, the number and the name of the event.
func (a *Adapters) Decode(s codec.Scope, stored Event) ([]any, error) {
	if stored.Name == DeletedName {
		return []any{Deleted{}}, nil
	}
	if stored.Name == HandledName || systemevent.IsUntyped(stored.Name) {
		return nil, nil
	}
	events, err := a.decode(s, stored.Name, stored.Payload)
	if err != nil {
		return nil, fmt.Errorf("event %d of %q: %w", stored.Seq, stored.PersistenceID, err)
	}
	return events, nil
}

// DecodeSnapshot returns the state in a snapshot, as a recovery would read it today.
func (a *Adapters) DecodeSnapshot(s codec.Scope, snap Snapshot) (any, error) {
	snap, _, err := unwrapMessage(snap)
	if err != nil {
		return nil, fmt.Errorf("snapshot of event %d: %w", snap.Seq, err)
	}
	state, err := a.decodeOne(s, snap.Name, snap.Payload)
	if err != nil {
		return nil, fmt.Errorf("snapshot of event %d: %w", snap.Seq, err)
	}
	return state, nil
}

func (a *Adapters) decode(s codec.Scope, name string, payload []byte) ([]any, error) {
	one := a.reader(name)
	if one != nil && one.from == nil { // dropped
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

// retires reports whether a result of run shows that the adapter replaces its type by other types. Otherwise the type may
// still be in use, so an adapter for an alias corrects, drops or fails only on what was stored under the alias.
func (a *Adapter) retires(events []any, err error) bool {
	if err != nil {
		return !a.from.AssignableTo(a.to)
	}
	return len(events) > 0 && !slices.ContainsFunc(events, func(e any) bool { return reflect.TypeOf(e) == a.from })
}

// run translates an event. A panic becomes an error.
func (a *Adapter) run(event any) (events []any, err error) {
	defer contain.Panic(func(p *actor.PanicError) { events, err = nil, fmt.Errorf("%s: %w", a.label(), p) })
	return a.translate(event), nil
}

// decodeOne is decode for what must become exactly one value: a state, or an event without an
// adapter. The latter allocates no list.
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
