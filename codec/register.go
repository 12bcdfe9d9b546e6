package codec

import (
	"encoding"
	"fmt"
	"reflect"
	"sync"
	"unicode"
	"unicode/utf8"
)

const (
	nameMax        = 255
	sizeMaxDefault = 1 << 20
)

// Appender is implemented by types that encode themselves. The method has a value receiver,
// appends to b, and returns the extended slice.
type Appender interface {
	AppendWire(s Scope, b []byte) ([]byte, error)
}

// Decoder is implemented by types that decode themselves. The method has a pointer receiver,
// gets the whole body, and must not keep it. It should ignore bytes at the end, where newer
// senders put new fields.
type Decoder interface {
	DecodeWire(s Scope, b []byte) error
}

// Option is an option of [Register]: [Control], [HighPriority], [MaxSize], [Alias], [WithSerializer],
// a [Permission], or a [Dialect].
type Option interface{ apply(*Type) error }

// Lane is the option that chooses the connection for a type's messages.
type Lane uint8

// Control sends a type on the control connection, which never queues behind user traffic.
// Use it only for small protocol messages.
const Control Lane = 1

func (l Lane) apply(t *Type) error {
	if l != Control {
		return fmt.Errorf("lane %d is unknown; the only valid one is codec.Control", l)
	}
	t.control = true
	return nil
}

// Priority is the option that says which messages a node accepts when it is short of
// memory.
type Priority uint8

// HighPriority marks small messages that keep a system running or free memory. A node that
// is short of memory still accepts them from other nodes when it refuses all other work.
// Types with [Control] don't need it.
const HighPriority Priority = 1

func (p Priority) apply(t *Type) error {
	if p != HighPriority {
		return fmt.Errorf("priority %d is unknown; the only valid one is codec.HighPriority", p)
	}
	t.priority = true
	return nil
}

// MaxSize is the option that limits the encoded size of a type in bytes. Default 1 MiB.
// remote.Config sets another limit, for all messages.
type MaxSize int

func (m MaxSize) apply(t *Type) error {
	if m <= 0 {
		return fmt.Errorf("max size %d: must be positive", int(m))
	}
	t.sizeMax = int(m)
	return nil
}

// Alias is the option that gives a type another name for decoding, such as its former name.
type Alias string

func (a Alias) apply(t *Type) error {
	t.aliases = append(t.aliases, string(a))
	return checkName(string(a))
}

// Register makes values of type T encodable under a name, which must never change. It fails
// with [ErrClash] if the name or the type is taken. It also refuses a type whose values
// couldn't be encoded or decoded, or would come back different, and says why. Reasons are
// an interface, one encoding method without its counterpart, encoding methods promoted from
// an embedded field, an unexported field without the tag "-", a channel or function, two
// fields with one name, and a pointer to something that may be nil; [DialectLegacy] waives
// most of them for types that are already stored. The same registration may be repeated.
//
// Use Register for a single type in a program without package troupe. A service calls troupe.Node.Register.
func Register[T any](reg *Registry, name string, opts ...Option) error {
	typ := reflect.TypeFor[T]()
	if reg == nil {
		return fmt.Errorf("register %v as %q: the registry is nil", typ, name)
	}
	if err := checkName(name); err != nil {
		return fmt.Errorf("register %v: %w", typ, err)
	}
	t := &Type{name: name, goType: typ, sizeMax: sizeMaxDefault}
	for _, o := range opts {
		if err := o.apply(t); err != nil {
			return fmt.Errorf("register %v as %q: %w", typ, name, err)
		}
	}
	if old, ok := reg.tables().byType[typ]; ok {
		asked := t.by
		t.enc, t.dec, t.place, t.how, t.id, t.by = old.enc, old.dec, old.place, old.how, old.id, old.by
		if asked != nil {
			t.id = asked.ID()
		}
		return reg.add(t) // a repetition, or a clash that add explains
	}
	if err := chooseDialects[T](reg, t); err != nil {
		return fmt.Errorf("register %v as %q: %w", typ, name, err)
	}
	return reg.add(t)
}

// checkName requires printable names, because they appear in logs, journals and metrics.
func checkName(name string) error {
	if name == "" {
		return fmt.Errorf("the name is empty")
	}
	if len(name) > nameMax {
		return fmt.Errorf("the name is %d bytes long, more than %d", len(name), nameMax)
	}
	if !utf8.ValidString(name) {
		return fmt.Errorf("name %q is not UTF-8", name)
	}
	for _, c := range name {
		if unicode.IsSpace(c) || !unicode.IsPrint(c) {
			return fmt.Errorf("name %q contains %q; use letters, digits and punctuation", name, c)
		}
	}
	return nil
}

func choose[T any](reg *Registry, t *Type) error {
	typ := t.goType
	if typ.Kind() == reflect.Interface {
		return fmt.Errorf("interfaces can't be registered; register the concrete types that are sent")
	}
	if t.by != nil {
		return chooseSerializer[T](reg, t, t.by, t.by)
	}
	self := typ // the type with the methods
	if typ.Kind() == reflect.Pointer {
		self = typ.Elem()
	}
	own, err := pairOf(self, true, &wireFormat)
	switch {
	case err != nil:
		return err
	case own != nil && own.pointer && self == typ:
		return fmt.Errorf("AppendWire has a pointer receiver, but messages are values: give it a value receiver or register the pointer type")
	case own != nil:
		chooseWire[T](t)
		return nil
	}
	if s := reg.detect(typ, func(s Serializer) Serializer { return s }); s != nil {
		return chooseSerializer[T](reg, t, s, s)
	}
	if _, ok := typ.MethodByName("ProtoReflect"); ok {
		return fmt.Errorf("it is a protocol buffers message: first call reg.Use(protobuf.Serializer{}), from module codec/protobuf")
	}
	if own, _ := pairOf(self, true, &binaryFormat); own != nil && own.enc == "AppendBinary" && (self != typ || !own.pointer) {
		chooseBinary[T](t)
		return nil
	}
	return chooseMsgpack[T](reg, t)
}

// decodeTarget returns the value on which decoding methods are called: a new S for T = *S,
// and a new *T otherwise.
func decodeTarget[T any]() any {
	if typ := reflect.TypeFor[T](); typ.Kind() == reflect.Pointer {
		return reflect.New(typ.Elem()).Interface()
	}
	return new(T)
}

// decoded turns a decode target back into the message.
func decoded[T any](target any) any {
	if p, ok := target.(*T); ok {
		return *p
	}
	return target // T is a pointer type and the target is the message
}

// notA returns the error for a msg that is not a T.
func notA[T any](msg any) error { return notOf(msg, reflect.TypeFor[T]()) }

func notOf(msg any, typ reflect.Type) error { return fmt.Errorf("got a %T, want a %v", msg, typ) }

// valueOf returns msg if it is a T that can be encoded.
func valueOf[T any](msg any) (any, error) {
	if _, ok := msg.(T); !ok {
		return nil, notA[T](msg)
	}
	if v := reflect.ValueOf(msg); v.Kind() == reflect.Pointer && v.IsNil() {
		return nil, fmt.Errorf("a nil %v can't be encoded", v.Type())
	}
	return msg, nil
}

func chooseWire[T any](t *Type) {
	t.how, t.id = "wire", IDWire
	if t.goType.Kind() != reflect.Pointer {
		t.enc = func(s Scope, b []byte, msg any) ([]byte, error) {
			if _, ok := msg.(T); !ok { // so it can't be nil either
				return b, notA[T](msg)
			}
			return msg.(Appender).AppendWire(s, b)
		}
		t.dec, t.place = decodeInto[T](), decodeAlone[T]
		return
	}
	t.enc = func(s Scope, b []byte, msg any) ([]byte, error) {
		v, err := valueOf[T](msg)
		if err != nil {
			return b, err
		}
		return v.(Appender).AppendWire(s, b)
	}
	t.dec = func(s Scope, body []byte) (any, error) {
		target := decodeTarget[T]()
		if err := target.(Decoder).DecodeWire(s, body); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		return decoded[T](target), nil
	}
}

// decodeSlot is a reusable place to decode values into. The message is a copy of it, which is the
// only allocation.
type decodeSlot[T any] struct {
	value *T
	into  Decoder // the same pointer as value
	dirty bool    // a method failed and may have left data in it
}

func newDecodeSlot[T any]() *decodeSlot[T] {
	v := new(T)
	return &decodeSlot[T]{value: v, into: any(v).(Decoder)}
}

// decode decodes a value. Afterwards the spot is zero again, unless it is dirty.
func (p *decodeSlot[T]) decode(s Scope, body []byte) (any, error) {
	p.dirty = true
	if err := p.into.DecodeWire(s, body); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	msg := any(*p.value)
	var zero T
	*p.value = zero
	p.dirty = false
	return msg, nil
}

// decodeInto returns a decoding function for concurrent use.
func decodeInto[T any]() func(Scope, []byte) (any, error) {
	decodeSlots := sync.Pool{New: func() any { return newDecodeSlot[T]() }}
	return func(s Scope, body []byte) (any, error) {
		p := decodeSlots.Get().(*decodeSlot[T])
		msg, err := p.decode(s, body)
		if err == nil {
			decodeSlots.Put(p)
		}
		return msg, err
	}
}

// decodeAlone is decodeInto for a single goroutine, which needs only one spot.
func decodeAlone[T any]() func(Scope, []byte) (any, error) {
	p := newDecodeSlot[T]()
	return func(s Scope, body []byte) (any, error) {
		if p.dirty {
			p = newDecodeSlot[T]()
		}
		return p.decode(s, body)
	}
}

func chooseBinary[T any](t *Type) {
	t.how, t.id = "binary", IDBinary
	t.enc = func(_ Scope, b []byte, msg any) ([]byte, error) {
		v, err := valueOf[T](msg)
		if err != nil {
			return b, err
		}
		return v.(encoding.BinaryAppender).AppendBinary(b)
	}
	t.dec = func(_ Scope, body []byte) (any, error) {
		target := decodeTarget[T]()
		if err := target.(encoding.BinaryUnmarshaler).UnmarshalBinary(body); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		return decoded[T](target), nil
	}
}
