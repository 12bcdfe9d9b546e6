package ddata

import (
	"slices"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// LWWRegister is a last-writer-wins register: it holds the value that was set last, according to
// the nodes' clocks. If two nodes set it concurrently, one value is lost, so use it for values that
// are set rarely or by only one node at a time. A new value always replaces the values that the
// writing node has already seen, even if that node's clock is behind.
type LWWRegister[V any] struct{ v untyped }

func (r LWWRegister[V]) wrap(v untyped) LWWRegister[V] { return LWWRegister[V]{v} }
func (LWWRegister[V]) kind() crdt.Kind                 { return crdt.KindRegister }
func (r LWWRegister[V]) unwrap() untyped               { return r.v }
func (r LWWRegister[V]) typeName(reg *codec.Registry) (string, error) {
	name, err := nameOf[V](reg)
	return "LWWRegister of " + name, err
}
func (LWWRegister[V]) canonicalizer(codec.Scope) canonicalizer { return nil }
func (r LWWRegister[V]) render() any {
	if value, ok := r.Get(); ok {
		return value
	}
	return nil
}

// Set returns the register with its content replaced by value.
func (r LWWRegister[V]) Set(value V) LWWRegister[V] {
	if text, ok := encode(&r.v, value); ok {
		next := as[crdt.Register](r.v).Set(r.v.me(), r.v.after(as[crdt.Register](r.v)), text)
		r.v = r.v.changed(next, next)
	}
	return r
}

// Clear returns the register without a value.
func (r LWWRegister[V]) Clear() LWWRegister[V] {
	r.v.observe()
	next := as[crdt.Register](r.v).Clear(r.v.after(as[crdt.Register](r.v)))
	r.v = r.v.changed(next, next)
	return r
}

// Get returns the value; ok is false if there is none, or if [LWWRegister.Err] isn't nil.
func (r LWWRegister[V]) Get() (value V, ok bool) {
	r.v.observe()
	content := as[crdt.Register](r.v)
	if !content.IsSet() {
		return value, false
	}
	return decode[V](r.v, content.Content)
}

// Err returns an error if the register has a value that this node can't decode. [Key.Get] fails in
// that case, so Err is for a register in a map, a message or an [Entity].
func (r LWWRegister[V]) Err() error {
	content := as[crdt.Register](r.v)
	if !content.IsSet() {
		return nil
	}
	return decodeAll[V](r.v, slices.Values([]string{content.Content}))
}

func (LWWRegister[V]) needsCheck() bool            { return !fixedEncoding[V]() }
func (r LWWRegister[V]) errSince(crdt.Value) error { return r.Err() }
