package codec

import (
	"encoding/binary"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

// MaxDepth is how deep a message may nest, counting maps, arrays and messages.
const MaxDepth = 64

// Scope is what encoding and decoding may need besides the value: the registry for nested
// messages, and the system for refs. The zero value is enough for types without either.
type Scope struct {
	// Registry finds the types of nested messages.
	Registry *Registry
	// System is the *actor.System that encodes or decodes, so that refs resolve; or another
	// value with its method RefOf.
	System any
	// Denied are the permissions that the sender of the bytes lacks. Types that need one of
	// them aren't decoded. It has no effect on encoding.
	Denied Permission

	// nesting has the depth in its low byte and the Dialect in its high byte. A further field
	// would take a register from every call that passes a Scope.
	nesting uint16
}

func (s Scope) depth() int { return int(s.nesting & 0xff) }

// dialect returns zero if the dialect is to be detected.
func (s Scope) dialect() Dialect { return Dialect(s.nesting >> 8) }

// Registry maps types to stable names and encodings. Each system has one. The zero value is
// ready for use and knows the simple types. It is safe for concurrent use.
type Registry struct {
	registerMu  sync.Mutex
	table       opaque.Pointer[table]
	serializers map[uint32]Serializer // by id
	used        []Serializer          // in the order in which they are asked
	msgpack     packers
	errors      opaque.Pointer[map[string]error] // by name; never changed in place
}

// table is immutable once published.
type table struct {
	byType map[reflect.Type]*Type
	byName map[string]*Type
}

// NewRegistry returns a registry that knows the simple types.
func NewRegistry() *Registry { return &Registry{} }

// Type is a registered type: its name, its limits and its encoding. It is
// immutable and safe for concurrent use.
type Type struct {
	name     string
	goType   reflect.Type
	take     func(slot any) any // see the function take; nil for the simple types
	control  bool
	priority bool
	sizeMax  int
	aliases  []string
	demands  Permission
	dialect  Dialect // zero: detect it
	id       uint32
	how      string
	by       Serializer // nil: an encoding of this package
	enc      func(s Scope, b []byte, msg any) ([]byte, error)
	dec      func(s Scope, body []byte) (any, error)
	legacy   func(s Scope, body []byte) (any, error)        // dec for the legacy dialect; nil: the same as dec
	place    func() func(s Scope, body []byte) (any, error) // makes a dec for a single goroutine; nil: use dec
}

// Name returns the stable name.
func (t *Type) Name() string { return t.name }

// GoType returns the Go type of the values.
func (t *Type) GoType() reflect.Type { return t.goType }

// Control reports whether values are sent on the control connection.
func (t *Type) Control() bool { return t.control }

// HighPriority reports whether a node that is short of memory still accepts values.
func (t *Type) HighPriority() bool { return t.priority }

// SizeMax returns the size in bytes of the largest body that is encoded or decoded.
func (t *Type) SizeMax() int { return t.sizeMax }

// Encoding names the encoding: "wire", "binary", "msgpack", "basic", "protobuf", "json",
// "raw", or the name of the type's own serializer.
func (t *Type) Encoding() string { return t.how }

// EncodingID returns the number of the encoding, such as [IDMsgpack].
func (t *Type) EncodingID() uint32 { return t.id }

// Permissions returns the permissions that a sender on another node needs to send a value.
func (t *Type) Permissions() Permission { return t.demands }

// Append appends the body of msg, which must be of this type. On error it returns b
// unchanged.
func (t *Type) Append(s Scope, b []byte, msg any) (out []byte, err error) {
	start := len(b)
	defer func() {
		if r := recover(); r != nil {
			out, err = b[:start], fmt.Errorf("encode %s (%v): panic: %v", t.name, t.goType, r)
		}
	}()
	out, err = t.enc(s, b, msg)
	if err != nil {
		return b[:start], fmt.Errorf("encode %s (%v): %w", t.name, t.goType, err)
	}
	if len(out) < start {
		return b[:start], fmt.Errorf("encode %s (%v): the encoding method returned less than it was given; it must append to its argument", t.name, t.goType)
	}
	if n := len(out) - start; n > t.sizeMax {
		return b[:start], t.tooLarge("encode", n)
	}
	return out, nil
}

// Decode returns the value that Append encoded. The value keeps no part of body.
func (t *Type) Decode(s Scope, body []byte) (msg any, err error) {
	return t.decodeBy(t.dec, s, body)
}

// Decoding decodes many values of one type, faster than [Type.Decode]. It is not safe for
// concurrent use.
type Decoding struct {
	typ *Type
	dec func(s Scope, body []byte) (any, error)
}

// Decoding returns a new Decoding of the type.
func (t *Type) Decoding() *Decoding {
	if t.place == nil {
		return &Decoding{typ: t, dec: t.dec}
	}
	return &Decoding{typ: t, dec: t.place()}
}

// Type returns the type of the values.
func (d *Decoding) Type() *Type { return d.typ }

// Decode is like [Type.Decode].
func (d *Decoding) Decode(s Scope, body []byte) (msg any, err error) {
	return d.typ.decodeBy(d.dec, s, body)
}

func (t *Type) decodeBy(dec func(Scope, []byte) (any, error), s Scope, body []byte) (msg any, err error) {
	if lacking := t.demands & s.Denied; lacking != 0 {
		return nil, &DeniedError{Name: t.name, Lacking: lacking}
	}
	if len(body) > t.sizeMax {
		return nil, t.tooLarge("decode", len(body))
	}
	defer func() {
		if r := recover(); r != nil {
			msg, err = nil, fmt.Errorf("decode %s (%v): %w: panic: %v", t.name, t.goType, ErrMalformed, r)
		}
	}()
	if s.dialect() == DialectLegacy && t.legacy != nil {
		dec = t.legacy
	}
	msg, err = dec(s, body)
	if err != nil && s.dialect() == 0 && t.legacy != nil {
		msg, err = t.retry(s, body, err)
	}
	if err != nil {
		return nil, fmt.Errorf("decode %s (%v): %w", t.name, t.goType, err)
	}
	return msg, nil
}

func (t *Type) tooLarge(verb string, size int) error {
	return fmt.Errorf("%s %s (%v): %w: %d bytes, at most %d (raise it with codec.MaxSize at registration, or send less)",
		verb, t.name, t.goType, ErrTooLarge, size, t.sizeMax)
}

// Of returns the registered type of msg, or an [UnregisteredError].
func (r *Registry) Of(msg any) (*Type, error) {
	typ := reflect.TypeOf(msg)
	if t, ok := r.tables().byType[typ]; ok {
		return t, nil
	}
	if typ == nil {
		return nil, fmt.Errorf("%w: a nil message has no type", ErrUnregistered)
	}
	return nil, &UnregisteredError{Type: typ}
}

// OfType returns the registration of a Go type, or an [UnregisteredError].
func (r *Registry) OfType(typ reflect.Type) (*Type, error) {
	if t, ok := r.tables().byType[typ]; ok {
		return t, nil
	}
	return nil, &UnregisteredError{Type: typ}
}

// Named returns the type registered under name or under an alias, or an
// [UnregisteredError].
func (r *Registry) Named(name string) (*Type, error) {
	if t, ok := r.tables().byName[name]; ok {
		return t, nil
	}
	return nil, &UnregisteredError{Name: name}
}

// Encode appends msg's body to b, and also returns the name of its type.
func (r *Registry) Encode(s Scope, b []byte, msg any) (name string, out []byte, err error) {
	t, err := r.Of(msg)
	if err != nil {
		return "", b, err
	}
	out, err = t.Append(s, b, msg)
	return t.name, out, err
}

// Decode returns the value that body encodes. name is the name of its type.
func (r *Registry) Decode(s Scope, name string, body []byte) (any, error) {
	t, err := r.Named(name)
	if err != nil {
		return nil, err
	}
	return t.Decode(s, body)
}

// Names returns all registered names, sorted and without aliases.
func (r *Registry) Names() []string {
	types := r.types()
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = t.name
	}
	return names
}

// Fingerprint returns a hash of all registered names and their encodings. Systems that know
// different messages have different fingerprints.
func (r *Registry) Fingerprint() uint64 {
	h := xxhash.New()
	for _, t := range r.types() {
		_, _ = h.WriteString(t.name) // a digest never fails
		_, _ = h.Write(binary.BigEndian.AppendUint32([]byte{0}, t.id))
	}
	return h.Sum64()
}

// types returns all types, sorted by name.
func (r *Registry) types() []*Type {
	byName := map[string]*Type{}
	for _, t := range r.tables().byType { //det:ok a map again
		byName[t.name] = t
	}
	types := make([]*Type, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		types = append(types, byName[name])
	}
	return types
}

// tables returns the current table. The first call creates it.
func (r *Registry) tables() *table {
	if tab := opaque.Load(&r.table); tab != nil {
		return tab
	}
	r.registerMu.Lock()
	defer r.registerMu.Unlock()
	return r.tablesLocked()
}

func (r *Registry) tablesLocked() *table {
	tab := opaque.Load(&r.table)
	if tab == nil {
		tab = basics()
		opaque.Store(&r.table, tab)
	}
	return tab
}

// add publishes a copy of the table that includes t.
func (r *Registry) add(t *Type) error {
	r.registerMu.Lock()
	defer r.registerMu.Unlock()
	old := r.tablesLocked()
	if same := old.byType[t.goType]; same != nil {
		if same.name == t.name && same.control == t.control && same.priority == t.priority && same.sizeMax == t.sizeMax && same.demands == t.demands && same.id == t.id && same.dialect == t.dialect && slices.Equal(same.aliases, t.aliases) {
			return nil
		}
		if same.name != t.name {
			return fmt.Errorf("register %v as %q: %w: the type is registered as %q; a type has one name (codec.Alias adds old names for decoding)", t.goType, t.name, ErrClash, same.name)
		}
		return fmt.Errorf("register %v as %q: %w: registered before with other options", t.goType, t.name, ErrClash)
	}
	names := append([]string{t.name}, t.aliases...)
	for _, name := range names {
		if other := old.byName[name]; other != nil {
			return fmt.Errorf("register %v as %q: %w: the name %q belongs to %v", t.goType, t.name, ErrClash, name, other.goType)
		}
	}
	next := &table{
		byType: make(map[reflect.Type]*Type, len(old.byType)+1),
		byName: make(map[string]*Type, len(old.byName)+len(names)),
	}
	for k, v := range old.byType {
		next.byType[k] = v
	}
	for k, v := range old.byName {
		next.byName[k] = v
	}
	next.byType[t.goType] = t
	for _, name := range names {
		next.byName[name] = t
	}
	opaque.Store(&r.table, next)
	return nil
}
