package codec

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/internal/wire"
)

// IDProtobuf is the id of the encoding Protocol Buffers, in codec/protobuf or in another [Serializer].
// An id identifies a format, not an implementation. Numbers below 1000 are reserved for Troupe.
const IDProtobuf uint32 = 5

// idReserved is the first id that users may choose.
const idReserved = 1000

// Serializer is an encoding for many types. Use it for one type with [WithSerializer], or
// for all types that it can encode with [Registry.Use]. Its methods must be safe for
// concurrent use; a panic in Append or Decode becomes an error.
//
// If it implements fmt.Stringer, [Type.Encoding] returns that name. If it implements
// [Describer], [Registry.Schema] lists the fields of its types.
type Serializer interface {
	// ID returns the number of the encoding. It must never change and must be the same on
	// all nodes: at least 1000, or IDProtobuf for another implementation of that format.
	ID() uint32
	// Check returns nil if the serializer can encode values of typ, and otherwise an error that
	// explains why not.
	Check(typ reflect.Type) error
	// Append appends the encoding of msg to b and returns the extended slice.
	Append(s Scope, b []byte, msg any) ([]byte, error)
	// Decode returns the value of type typ that body encodes. It must not keep body, or
	// allocate far more than its length.
	Decode(s Scope, typ reflect.Type, body []byte) (any, error)
}

// WithSerializer is the option that makes s the encoding of a type.
func WithSerializer(s Serializer) Option { return by{s} }

type by struct{ serializer Serializer }

func (o by) apply(t *Type) error {
	if o.serializer == nil {
		return errors.New("codec.WithSerializer without a serializer")
	}
	t.by = o.serializer
	return nil
}

// Use makes s the encoding of all types that are registered later and pass its Check, unless they
// have [Appender] and [Decoder] methods or the option [WithSerializer]. If several serializers fit
// a type, the one added first is used. Use fails with [ErrClash] if the id of s is reserved or
// belongs to another serializer. Repeating a call does no harm.
func (r *Registry) Use(s Serializer) error {
	if r == nil || s == nil {
		return errors.New("use serializer: the registry or the serializer is nil")
	}
	r.registerMu.Lock()
	defer r.registerMu.Unlock()
	if err := r.addSerializer(s); err != nil {
		return fmt.Errorf("use serializer: %w", err)
	}
	for _, u := range r.used {
		if u.ID() == s.ID() {
			return nil
		}
	}
	r.used = append(r.used, s)
	return nil
}

// addSerializer records s under its encoding id. It fails with [ErrClash] if the id is reserved or
// belongs to a different serializer. The caller must hold registerMu.
func (r *Registry) addSerializer(s Serializer) error {
	id := s.ID()
	switch s.(type) {
	case JSON, Raw:
	default:
		if id < idReserved && id != IDProtobuf {
			return fmt.Errorf("%w: id %d of %T is reserved; take one from %d on", ErrClash, id, s, idReserved)
		}
	}
	if old, ok := r.serializers[id]; ok {
		if !sameSerializer(old, s) {
			return fmt.Errorf("%w: id %d of %T belongs to another %T; every serializer has an id of its own", ErrClash, id, s, old)
		}
		return nil
	}
	if r.serializers == nil {
		r.serializers = map[uint32]Serializer{}
	}
	r.serializers[id] = s
	return nil
}

func sameSerializer(a, b Serializer) bool {
	v, w := reflect.ValueOf(a), reflect.ValueOf(b)
	return v.Type() == w.Type() && v.Comparable() && w.Comparable() && v.Equal(w)
}

// detect returns the first serializer passed to [Registry.Use] that can encode typ, or nil. It
// tests each serializer s by calling variant(s).Check. Through variant, the caller can substitute a
// version of s that follows the encoding rules of older Troupe releases.
func (r *Registry) detect(typ reflect.Type, variant func(Serializer) Serializer) Serializer {
	r.registerMu.Lock()
	used := r.used
	r.registerMu.Unlock()
	for _, s := range used {
		if variant(s).Check(typ) == nil {
			return s
		}
	}
	return nil
}

// chooseSerializer sets up t to be encoded by a serializer. chosen is the serializer that is
// recorded in the registry, and s is the one that is actually called. They differ only if the
// legacy dialect substitutes its own variant.
func chooseSerializer(reg *Registry, t *Type, chosen, s Serializer) error {
	reg.registerMu.Lock()
	err := reg.addSerializer(chosen)
	reg.registerMu.Unlock()
	if err != nil {
		return err
	}
	if err := s.Check(t.goType); err != nil {
		return err
	}
	t.by, t.id, t.how = chosen, s.ID(), fmt.Sprintf("serializer-%d", s.ID())
	if named, ok := s.(fmt.Stringer); ok {
		t.how = named.String()
	}
	if j, ok := s.(JSON); ok {
		s = j.of(t.goType)
	}
	t.enc = func(scope Scope, b []byte, msg any) ([]byte, error) {
		if err := t.checkValue(msg); err != nil {
			return b, err
		}
		return s.Append(scope, b, msg)
	}
	t.dec = func(scope Scope, body []byte) (any, error) {
		msg, err := s.Decode(scope, t.goType, body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		if reflect.TypeOf(msg) != t.goType {
			return nil, fmt.Errorf("%w: the serializer %s returned a %T, want a %v", ErrMalformed, t.how, msg, t.goType)
		}
		return msg, nil
	}
	return nil
}

// Raw is a [Serializer] for types whose underlying type is string or []byte. The body is
// exactly the value's bytes.
type Raw struct{}

// ID returns the number of the encoding, 7.
func (Raw) ID() uint32 { return wire.EncodingRaw }

// String returns "raw".
func (Raw) String() string { return "raw" }

// Check accepts strings and slices of bytes.
func (Raw) Check(typ reflect.Type) error {
	if typ.Kind() == reflect.String || typ.Kind() == reflect.Slice && typ.Elem().Kind() == reflect.Uint8 {
		return nil
	}
	return fmt.Errorf("codec.Raw is for strings and slices of bytes, and this is a %v", typ.Kind())
}

// Append appends the bytes of msg.
func (Raw) Append(_ Scope, b []byte, msg any) ([]byte, error) {
	if v := reflect.ValueOf(msg); v.Kind() == reflect.String {
		return append(b, v.String()...), nil
	} else {
		return append(b, v.Bytes()...), nil
	}
}

// Decode returns a copy of body.
func (Raw) Decode(_ Scope, typ reflect.Type, body []byte) (any, error) {
	v := reflect.New(typ).Elem()
	if typ.Kind() == reflect.String {
		v.SetString(string(body))
	} else {
		v.SetBytes(append([]byte{}, body...))
	}
	return v.Interface(), nil
}
