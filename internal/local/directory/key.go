package directory

import (
	"reflect"

	"github.com/troupe-go/troupe/codec"
)

// Kind says what a key names. Its values are part of the encodings of keys.
type Kind string

// The kinds.
const (
	Service Kind = "service"
	Topic   Kind = "topic"
	Group   Kind = "group"
	// Opaque is the kind of any other text that a program sends to the receptionist as a key.
	Opaque Kind = "opaque"
)

// Address is a key without its type.
type Address struct {
	Kind Kind
	Name string
	// Group is the name of the group of the topic Name, if Kind is [Group].
	Group string
}

// Key names a service, a topic or a group of a topic.
type Key struct {
	Address
	Type Type
}

// Type describes the messages of a key. Fields are empty if they aren't known.
type Type struct {
	// Registered is the name in the registry.
	Registered string
	// Short is the Go name with the name of the package, such as "shop.Price".
	Short string
	// Package is the import path of a type that isn't registered.
	Package string

	goType reflect.Type // nil in a key that was decoded
}

// NewKey returns the key of a service or a topic.
func NewKey(reg *codec.Registry, kind Kind, name string, messages reflect.Type) Key {
	t := Type{Short: messages.String(), goType: messages}
	if registered, err := reg.OfType(messages); err == nil {
		t.Registered = registered.Name()
	} else {
		t.Package = packageOf(messages)
	}
	return Key{Address{Kind: kind, Name: name}, t}
}

func packageOf(t reflect.Type) string {
	for t.Name() == "" {
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map, reflect.Chan:
			t = t.Elem()
		default:
			return ""
		}
	}
	return t.PkgPath()
}

// InGroup returns the key of a group of the topic k.
func (k Key) InGroup(group string) Key {
	k.Kind, k.Group = Group, group
	return k
}

// IsSubscription reports whether the key is that of a topic or of a group.
func (k Key) IsSubscription() bool { return k.Kind == Topic || k.Kind == Group }

// portable returns what other nodes know of the type.
func (t Type) portable() Type {
	t.goType = nil
	return t
}

// identical reports whether two descriptions belong in one entry. A Go type keeps its entry when
// it is registered later.
func (t Type) identical(o Type) bool {
	if t.goType != nil || o.goType != nil {
		return t.goType == o.goType
	}
	return t == o
}

func (t Type) isInterface() bool { return t.goType != nil && t.goType.Kind() == reflect.Interface }

// accepts reports whether msg has the type, as far as the type is known.
func (t Type) accepts(msg any) bool {
	return t.goType == nil || msg == nil || reflect.TypeOf(msg).AssignableTo(t.goType)
}

type goName struct{ pkg, short string }

// matcher decides whether two descriptions mean the same type.
type matcher struct {
	registry   *codec.Registry
	interfaces map[goName]bool // that this process uses in keys
}

// note records a type that this process uses.
func (m *matcher) note(t Type) {
	if t.isInterface() && t.Package != "" {
		m.interfaces[goName{t.Package, t.Short}] = true
	}
}

// matches compares by the best identity that both sides have: the Go type, the registered name, or
// the Go name. An interface can't be registered, so it may move to another package of the same name,
// unless this process uses both interfaces.
func (m *matcher) matches(own, other Type) bool {
	switch {
	case own.goType != nil && other.goType != nil:
		return own.goType == other.goType
	case own.Registered != "" && other.Registered != "":
		return own.Registered == other.Registered || m.canonical(own.Registered) == m.canonical(other.Registered)
	case own.Short != other.Short:
		return false
	case own.Package == other.Package || own.Package == "" || other.Package == "":
		return true
	}
	return own.isInterface() && !m.interfaces[goName{other.Package, other.Short}]
}

func (m *matcher) canonical(name string) string {
	if t, err := m.registry.Named(name); err == nil {
		return t.Name()
	}
	return name
}
