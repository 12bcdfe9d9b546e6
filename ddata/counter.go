package ddata

import (
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// PNCounter is a replicated counter that every node can increase or decrease. The zero PNCounter is
// 0.
type PNCounter struct{ v untyped }

func (c PNCounter) wrap(v untyped) PNCounter                 { return PNCounter{v} }
func (PNCounter) kind() crdt.Kind                            { return crdt.KindCounter }
func (c PNCounter) unwrap() untyped                          { return c.v }
func (c PNCounter) typeName(*codec.Registry) (string, error) { return "PNCounter", nil }
func (PNCounter) canonicalizer(codec.Scope) canonicalizer    { return nil }
func (c PNCounter) render() any                              { return c.Value() }

// Add returns the counter increased by n, or decreased if n is negative.
func (c PNCounter) Add(n int64) PNCounter {
	c.v.addCount(n)
	return c
}

// Value returns the current count.
func (c PNCounter) Value() int64 {
	c.v.observe()
	return as[crdt.Counter](c.v).Count()
}

// GCounter is a replicated counter that can only be increased. The zero GCounter is 0.
type GCounter struct{ v untyped }

func (c GCounter) wrap(v untyped) GCounter                  { return GCounter{v} }
func (GCounter) kind() crdt.Kind                            { return crdt.KindCounter }
func (c GCounter) unwrap() untyped                          { return c.v }
func (c GCounter) typeName(*codec.Registry) (string, error) { return "GCounter", nil }
func (GCounter) canonicalizer(codec.Scope) canonicalizer    { return nil }
func (c GCounter) render() any                              { return c.Value() }

// Add returns the counter increased by n.
func (c GCounter) Add(n uint32) GCounter {
	c.v.addCount(int64(n))
	return c
}

// Value returns the current count.
func (c GCounter) Value() uint64 { return uint64(as[crdt.Counter](c.v).Count()) }
