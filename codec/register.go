package codec

import (
	"encoding"
	"fmt"
	"reflect"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/troupe-go/troupe/internal/wire"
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

// Decoder is implemented by types that decode themselves. DecodeWire must have a pointer receiver.
// It receives all the bytes that AppendWire wrote, and must not retain them. It should ignore
// trailing bytes, where newer senders put new fields.
type Decoder interface {
	DecodeWire(s Scope, b []byte) error
}

// Option is an option of [Register]: [Control], [HighPriority], [MaxSize], [Alias], [WithSerializer],
// a [Permission], or a [Dialect].
type Option interface{ apply(*Type) error }

// Lane is a registration option that selects the network connection for a type's messages. The only
// valid value is [Control].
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

// Priority is a registration option that specifies whether a node still accepts a type's messages
// when it is low on memory. The only valid value is [HighPriority].
type Priority uint8

// HighPriority marks small messages that keep a system running or free memory. A node that is low
// on memory still accepts them from other nodes when it refuses all other work. Types with
// [Control] don't need it.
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

// Register adds type T to reg under the wire name name, which must never change. It fails with
// [ErrClash] if the name or the type is already registered differently. Repeating the same
// registration is allowed.
//
// Register also refuses a type whose values couldn't be encoded, or would change in a round trip.
// The error explains the cause, such as:
//
//   - an interface type (fields of type any are allowed)
//   - an encoding method without its decoding method, or the reverse
//   - encoding methods that are promoted from an embedded field
//   - an unexported field without the tag "-"
//   - a channel or a function
//   - two fields with the same encoded name
//   - a pointer to a value that may itself be nil
//
// [DialectLegacy] disables most of these checks, for types that are already stored.
//
// Use Register for a single type in a program without package troupe. A service calls
// troupe.Node.Register.
func Register[T any](reg *Registry, name string, opts ...Option) error {
	return register(reg, reflect.TypeFor[T](), take[T], name, opts)
}

// take returns a copy of the value that slot, a *T, points to, and zeroes the original. It is
// generic because doing this by reflection would allocate even for small values. No other encoding
// or decoding code is instantiated for each registered type.
func take[T any](slot any) any {
	value := slot.(*T)
	msg := any(*value)
	var zero T
	*value = zero
	return msg
}

func register(reg *Registry, typ reflect.Type, take func(slot any) any, name string, opts []Option) error {
	if reg == nil {
		return fmt.Errorf("register %v as %s: the registry is nil", typ, wire.Excerpt(name))
	}
	if err := checkName(name); err != nil {
		return fmt.Errorf("register %v: %w", typ, err)
	}
	t := &Type{name: name, goType: typ, take: take, sizeMax: sizeMaxDefault}
	for _, o := range opts {
		if err := o.apply(t); err != nil {
			return fmt.Errorf("register %v as %s: %w", typ, wire.Excerpt(name), err)
		}
	}
	if old, ok := reg.tables().byType[typ]; ok {
		asked := t.by
		t.enc, t.dec, t.newDecoder, t.how, t.id, t.by = old.enc, old.dec, old.newDecoder, old.how, old.id, old.by
		if asked != nil {
			t.id = asked.ID()
		}
		return reg.add(t) // a repetition, or a clash that add explains
	}
	if err := chooseDialects(reg, t); err != nil {
		return fmt.Errorf("register %v as %s: %w", typ, wire.Excerpt(name), err)
	}
	return reg.add(t)
}

// checkName returns an error unless name is a valid wire name: 1 to 255 bytes of printable UTF-8
// without spaces. Names must be printable because they appear in logs, journals and metrics.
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

// choose selects the encoding of t in the current dialect, in the order of preference that the
// package documentation lists.
func choose(reg *Registry, t *Type) error {
	typ := t.goType
	if typ.Kind() == reflect.Interface {
		return fmt.Errorf("interfaces can't be registered; register the concrete types that are sent")
	}
	if t.by != nil {
		return chooseSerializer(reg, t, t.by, t.by)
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
		chooseWire(t)
		return nil
	}
	if s := reg.detect(typ, func(s Serializer) Serializer { return s }); s != nil {
		return chooseSerializer(reg, t, s, s)
	}
	if _, ok := typ.MethodByName("ProtoReflect"); ok {
		return fmt.Errorf("it is a protocol buffers message: first call reg.Use(protobuf.Serializer{}), from module codec/protobuf")
	}
	if own, _ := pairOf(self, true, &binaryFormat); own != nil && own.enc == "AppendBinary" && (self != typ || !own.pointer) {
		chooseBinary(t)
		return nil
	}
	return chooseMsgpack(reg, t)
}

// decodeTarget returns a pointer to a new zero value, on which a decoding method can be called. The
// result is a *S whether the registered type is S or *S.
func (t *Type) decodeTarget() any {
	if t.isPointer() {
		return reflect.New(t.goType.Elem()).Interface()
	}
	return reflect.New(t.goType).Interface()
}

// decoded converts target, a filled-in result of decodeTarget, to a value of the registered type.
// It dereferences target unless that type is a pointer.
func (t *Type) decoded(target any) any {
	if t.isPointer() {
		return target
	}
	return t.take(target)
}

func (t *Type) isPointer() bool { return t.goType.Kind() == reflect.Pointer }

func notOf(msg any, typ reflect.Type) error { return fmt.Errorf("got a %T, want a %v", msg, typ) }

// checkValue returns an error if msg doesn't have the Go type of t, or is a nil pointer.
func (t *Type) checkValue(msg any) error {
	if reflect.TypeOf(msg) != t.goType {
		return notOf(msg, t.goType)
	}
	if v := reflect.ValueOf(msg); v.Kind() == reflect.Pointer && v.IsNil() {
		return fmt.Errorf("a nil %v can't be encoded", t.goType)
	}
	return nil
}

func chooseWire(t *Type) {
	t.how, t.id = "wire", wire.EncodingWire
	t.enc = func(s Scope, b []byte, msg any) ([]byte, error) {
		if err := t.checkValue(msg); err != nil {
			return b, err
		}
		return msg.(Appender).AppendWire(s, b)
	}
	if !t.isPointer() {
		t.dec, t.newDecoder = t.pooledDecoder(), t.exclusiveDecoder
		return
	}
	t.dec = func(s Scope, body []byte) (any, error) {
		target := t.decodeTarget()
		if err := target.(Decoder).DecodeWire(s, body); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		return target, nil
	}
}

// decodeSlot is a reusable variable on which DecodeWire is called. The decoded message is a copy of
// the variable, so that copy is the only allocation.
type decodeSlot struct {
	value any
	into  Decoder // pointer to the reusable variable, as a Decoder
	take  func(slot any) any
	dirty bool // whether a failed DecodeWire may have left data in the variable
}

func (t *Type) newDecodeSlot() *decodeSlot {
	value := t.decodeTarget()
	return &decodeSlot{value: value, into: value.(Decoder), take: t.take}
}

// decode decodes body, and returns a copy of the result. After a success the slot is zeroed for
// reuse. After a failure it is marked dirty, and must be discarded.
func (p *decodeSlot) decode(s Scope, body []byte) (any, error) {
	// Set before the call, so that a panic also leaves the slot dirty.
	p.dirty = true
	if err := p.into.DecodeWire(s, body); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	p.dirty = false
	return p.take(p.value), nil
}

// pooledDecoder returns a function that decodes values of t with DecodeWire. The function uses a
// pool of [decodeSlot] values, and is safe for concurrent use.
func (t *Type) pooledDecoder() func(Scope, []byte) (any, error) {
	decodeSlots := sync.Pool{New: func() any { return t.newDecodeSlot() }}
	return func(s Scope, body []byte) (any, error) {
		p := decodeSlots.Get().(*decodeSlot)
		msg, err := p.decode(s, body)
		if err == nil {
			decodeSlots.Put(p)
		}
		return msg, err
	}
}

// exclusiveDecoder returns a function that decodes values of t with DecodeWire. The function reuses
// a single [decodeSlot], so only one goroutine may call it.
func (t *Type) exclusiveDecoder() func(Scope, []byte) (any, error) {
	p := t.newDecodeSlot()
	return func(s Scope, body []byte) (any, error) {
		if p.dirty {
			p = t.newDecodeSlot()
		}
		return p.decode(s, body)
	}
}

func chooseBinary(t *Type) {
	t.how, t.id = "binary", wire.EncodingBinary
	t.enc = func(_ Scope, b []byte, msg any) ([]byte, error) {
		if err := t.checkValue(msg); err != nil {
			return b, err
		}
		return msg.(encoding.BinaryAppender).AppendBinary(b)
	}
	t.dec = func(_ Scope, body []byte) (any, error) {
		target := t.decodeTarget()
		if err := target.(encoding.BinaryUnmarshaler).UnmarshalBinary(body); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		return t.decoded(target), nil
	}
}
