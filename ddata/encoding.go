package ddata

import (
	"fmt"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// The methods in this file allow CRDT values to be included in messages, replies and snapshots.
// They use the same encoding as replication, without the type name. A decoded value is read-only,
// because it has no replica id to which changes could be attributed.

// append appends the encoded value to b. It appends nothing if v has no value yet.
func (v untyped) append(b []byte) ([]byte, error) {
	if v.value == nil {
		return b, nil
	}
	return crdt.Append(b, crdt.WithFloor(v.stored())), nil
}

// read decodes b, a CRDT of type T as encoded by [untyped.append], into v.
func read[T Type[T]](v *untyped, s codec.Scope, b []byte) error {
	var zero T
	*v = untyped{env: &env{scope: s}}
	if len(b) == 0 {
		return nil
	}
	value, rest, err := crdt.Read(b)
	switch {
	case err != nil:
		return err
	case value.Kind() != zero.kind() || len(rest) > 0:
		return fmt.Errorf("%w: a value of another type", codec.ErrMalformed)
	}
	v.load(crdt.RestoreFloor(value), nil, zero.canonicalizer(s))
	return nil
}

// AppendWire implements codec's encoding.
func (s ORSet[E]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return s.v.append(b) }

// DecodeWire implements codec's decoding.
func (s *ORSet[E]) DecodeWire(in codec.Scope, b []byte) error { return read[ORSet[E]](&s.v, in, b) }

// AppendWire implements codec's encoding.
func (s GSet[E]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return s.v.append(b) }

// DecodeWire implements codec's decoding.
func (s *GSet[E]) DecodeWire(in codec.Scope, b []byte) error { return read[GSet[E]](&s.v, in, b) }

// AppendWire implements codec's encoding.
func (f Flag) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return f.v.append(b) }

// DecodeWire implements codec's decoding.
func (f *Flag) DecodeWire(in codec.Scope, b []byte) error { return read[Flag](&f.v, in, b) }

// AppendWire implements codec's encoding.
func (c PNCounter) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return c.v.append(b) }

// DecodeWire implements codec's decoding.
func (c *PNCounter) DecodeWire(in codec.Scope, b []byte) error { return read[PNCounter](&c.v, in, b) }

// AppendWire implements codec's encoding.
func (c GCounter) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return c.v.append(b) }

// DecodeWire implements codec's decoding.
func (c *GCounter) DecodeWire(in codec.Scope, b []byte) error { return read[GCounter](&c.v, in, b) }

// AppendWire implements codec's encoding.
func (r LWWRegister[V]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return r.v.append(b) }

// DecodeWire implements codec's decoding.
func (r *LWWRegister[V]) DecodeWire(in codec.Scope, b []byte) error {
	return read[LWWRegister[V]](&r.v, in, b)
}

// AppendWire implements codec's encoding.
func (c Custom[V]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return c.v.append(b) }

// DecodeWire implements codec's decoding.
func (c *Custom[V]) DecodeWire(in codec.Scope, b []byte) error { return read[Custom[V]](&c.v, in, b) }

// AppendWire implements codec's encoding.
func (m ORMap[K, V]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.v.append(b) }

// DecodeWire implements codec's decoding.
func (m *ORMap[K, V]) DecodeWire(in codec.Scope, b []byte) error {
	return read[ORMap[K, V]](&m.v, in, b)
}

// AppendWire implements codec's encoding.
func (m LWWMap[K, V]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.m.v.append(b) }

// DecodeWire implements codec's decoding.
func (m *LWWMap[K, V]) DecodeWire(in codec.Scope, b []byte) error {
	return read[LWWMap[K, V]](&m.m.v, in, b)
}

// AppendWire implements codec's encoding.
func (m PNCounterMap[K]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.m.v.append(b) }

// DecodeWire implements codec's decoding.
func (m *PNCounterMap[K]) DecodeWire(s codec.Scope, b []byte) error {
	return read[PNCounterMap[K]](&m.m.v, s, b)
}

// AppendWire implements codec's encoding.
func (m ORMultiMap[K, E]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.m.v.append(b) }

// DecodeWire implements codec's decoding.
func (m *ORMultiMap[K, E]) DecodeWire(s codec.Scope, b []byte) error {
	return read[ORMultiMap[K, E]](&m.m.v, s, b)
}
