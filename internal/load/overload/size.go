package overload

import (
	"math"
	"reflect"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Sizes estimates how much memory messages occupy. The zero value is ready for use, and is safe for
// concurrent use.
//
// The estimate is shallow, because the data that a message refers to may be shared, cyclic, or in
// use by the receiver. It adds the lengths of the message's strings and slices, but reads no maps
// and follows no pointer fields. If the message is itself a pointer, only the lengths in its target
// are read, which is safe even during a concurrent write.
type Sizes struct {
	// recent caches the analyses of recently seen message types, indexed by a hash of the type
	// descriptor's address.
	recent [256]concurrent.Pointer[plan]
	plans  concurrent.Map // analysis of every type seen so far: reflect.Type to *plan
	shared sharedValues
}

// sizeMax caps the estimated size of a message, so that sums of sizes can't overflow.
const sizeMax = math.MaxInt64 >> 24

// Shape computes the size of messages of one simple type, faster than [Account.SizeOf]. A type is
// simple if it refers to no memory other than the strings and byte slices in its top-level fields.
type Shape struct {
	typ     uintptr // address of the message type's descriptor; see typeWordOf
	size    int64
	lengths []int // indexes of the struct's string and []byte fields
}

// Has reports whether a message has the shape's type. s may be nil.
func (s *Shape) Has(msg any) bool { return s != nil && s.typ == typeWordOf(msg) }

// SizeOf returns the bytes to count for msg while it is queued, including [MessageOverhead]. msg
// must have the shape's type.
func (s *Shape) SizeOf(msg any) int64 {
	if s.lengths == nil {
		return s.size
	}
	return s.withLengths(msg)
}

// FixedSizeOf returns the same as [Shape.SizeOf] if msg has the shape's type and all messages of
// that type have the same size. Otherwise, or if s is nil, it returns 0. It is cheap enough to call
// for every Tell.
func (s *Shape) FixedSizeOf(msg any) int64 {
	if s.Has(msg) && s.lengths == nil {
		return s.size
	}
	return 0
}

func (s *Shape) withLengths(msg any) int64 {
	size := s.size
	for _, i := range s.lengths {
		size += int64(reflect.ValueOf(msg).Field(i).Len())
	}
	return size
}

// ShapeOf returns the [Shape] for computing the sizes of messages of msg's type, or nil if the type
// is too complex for a Shape.
func (s *Sizes) ShapeOf(msg any) *Shape {
	if msg == nil {
		return nil
	}
	return s.planFor(msg).shape
}

// IsFixed reports whether the estimated size of every value of type t is simply t.Size().
func (s *Sizes) IsFixed(t reflect.Type) bool { return s.planOf(t).fixed }

// Of returns the estimated size of msg in bytes. It calls the message's MessageSize method if there
// is one, so don't call it while holding a lock. If that method panics, the size is 0.
func (s *Sizes) Of(msg any) int64 {
	if msg == nil {
		return 0
	}
	p := s.planFor(msg)
	if p.shape != nil {
		return p.shape.SizeOf(msg) - MessageOverhead
	}
	return s.ofVariable(msg, p)
}

func (s *Sizes) ofVariable(msg any, p *plan) (size int64) {
	defer func() { _ = recover() }()
	return min(s.ofMessage(reflect.ValueOf(msg), p, maxCarriers), sizeMax)
}

func (s *Sizes) ofMessage(v reflect.Value, p *plan, depth int) int64 {
	if size, ok := declaredSize(v, p); ok {
		return size
	}
	switch {
	case v.Kind() == reflect.String || v.Kind() == reflect.Slice:
		return s.within(v, depth)
	case v.Kind() == reflect.Pointer && !v.IsNil() && !p.own: // Troupe's pointers lead to shared state
		target := s.planOf(v.Type().Elem())
		return target.size + target.lengthsAt(v.UnsafePointer())
	}
	return p.size + s.within(v, depth)
}

// within returns the bytes of the strings, slices and boxed values that are part of v.
func (s *Sizes) within(v reflect.Value, depth int) (size int64) {
	switch v.Kind() {
	case reflect.String:
		return int64(v.Len())
	case reflect.Slice:
		return int64(v.Len()) * int64(v.Type().Elem().Size())
	case reflect.Pointer:
		size, _ = declaredSize(v, s.planOf(v.Type()))
	case reflect.Interface: // the value in an interface never changes
		if !v.IsNil() && depth > 0 {
			return int64(v.Elem().Type().Size()) + s.within(v.Elem(), depth-1)
		}
	case reflect.Array:
		if s.planOf(v.Type()).fixed {
			return 0
		}
		for i := range v.Len() {
			size += s.within(v.Index(i), depth)
		}
	case reflect.Struct:
		return s.withinStruct(v, depth)
	}
	return size
}

func (s *Sizes) withinStruct(v reflect.Value, depth int) (size int64) {
	p := s.planOf(v.Type())
	if declared, ok := declaredSize(v, p); ok {
		return declared
	}
	for _, f := range p.fields {
		inner := v.Field(f.index)
		switch {
		case !p.own || inner.Kind() != reflect.Interface:
			size += s.within(inner, depth)
		case isAny(inner.Type()) && !inner.IsNil() && depth > 0: // one of Troupe's types carries a message
			size += s.ofMessage(inner.Elem(), s.planOf(inner.Elem().Type()), depth-1)
		}
	}
	return size
}

// declaredSize returns the result of a value's MessageSize method, and false if it has no such
// method that can be called.
func declaredSize(v reflect.Value, p *plan) (int64, bool) {
	if !p.sizer || !v.CanInterface() || v.Kind() == reflect.Pointer && v.IsNil() {
		return 0, false
	}
	return int64(max(v.Interface().(sizer).MessageSize(), 0)), true
}

// isOpaque reports whether msg, judging by its type, may refer to memory that its estimated size
// omits. A size reported by a MessageSize method is assumed to be complete.
func (s *Sizes) isOpaque(msg any) bool {
	v := reflect.ValueOf(msg)
	p := s.planOf(v.Type())
	for depth := maxCarriers; p.own && !p.sizer; depth-- {
		v = carried(v, p)
		if !v.IsValid() || depth == 0 {
			return false
		}
		p = s.planOf(v.Type())
	}
	if v.Kind() == reflect.Pointer && !p.sizer {
		p = s.planOf(v.Type().Elem())
	}
	return p.opaque
}

// carried returns the message inside v, one of Troupe's wrapper types: the first non-nil field of
// type any. It returns the zero Value if there is none.
func carried(v reflect.Value, p *plan) reflect.Value {
	for _, f := range p.fields {
		if inner := v.Field(f.index); isAny(inner.Type()) && !inner.IsNil() {
			return inner.Elem()
		}
	}
	return reflect.Value{}
}
