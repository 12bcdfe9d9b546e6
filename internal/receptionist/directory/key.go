package directory

import (
	"reflect"

	"github.com/troupe-go/troupe/codec"
)

// Kind specifies whether a key names a service, a topic or a subscriber group. Its values appear in
// encoded keys.
type Kind string

// The values of [Kind].
const (
	Service Kind = "service"
	Topic   Kind = "topic"
	Group   Kind = "group"
	// Opaque is the kind that [ParseText] gives to a text that isn't in the format of the other kinds.
	Opaque Kind = "opaque"
)

// Address is a [Key] without its message type.
type Address struct {
	Kind Kind
	Name string
	// Group is the name of a subscriber group within the topic. It is set only if Kind is [Group].
	Group string
}

// Key names a service, a topic or a group of a topic.
type Key struct {
	Address
	Type Type
}

// Type describes the message type of a key, in a form that can be compared across nodes. Unknown
// fields are empty.
type Type struct {
	// Registered is the type's wire name, or "" if the type isn't registered.
	Registered string
	// Short is the Go name with the name of the package, such as "shop.Price".
	Short string
	// Package is the import path of a type that isn't registered.
	Package string

	goType reflect.Type // the Go type itself; nil in a decoded key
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

// portable returns t without its reflect.Type, which is the form that other nodes see.
func (t Type) portable() Type {
	t.goType = nil
	return t
}

// identical reports whether t and o belong in the same directory entry. Local types are compared by
// reflect.Type, so that a type keeps its entry if it is given a wire name later.
func (t Type) identical(o Type) bool {
	if t.goType != nil || o.goType != nil {
		return t.goType == o.goType
	}
	return t == o
}

func (t Type) isInterface() bool { return t.goType != nil && t.goType.Kind() == reflect.Interface }

// accepts reports whether msg is assignable to t. It returns true if t's Go type is unknown.
func (t Type) accepts(msg any) bool {
	return t.goType == nil || msg == nil || reflect.TypeOf(msg).AssignableTo(t.goType)
}

type goName struct{ pkg, short string }

// matcher decides whether two [Type] values describe the same message type.
type matcher struct {
	registry   *codec.Registry
	interfaces map[goName]bool // interface types that this process uses in keys
}

// note records that this process uses t in a key, if t is an interface type.
func (m *matcher) note(t Type) {
	if t.isInterface() && t.Package != "" {
		m.interfaces[goName{t.Package, t.Short}] = true
	}
}

// matches reports whether own and other describe the same message type. It compares the most
// precise identity that both have: the reflect.Type, the wire name, or the Go name.
//
// An interface has no wire name that would identify it after its package has moved. Two interfaces
// with the same short name therefore match even if their import paths differ. They don't match if
// this process uses both, which shows that they are distinct types.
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
