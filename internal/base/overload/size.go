package overload

import (
	"math"
	"reflect"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

// Sizes estimates the memory that messages hold. The sender of a message owns only the message's own value: whatever that
// value refers to may be shared, cyclic, or in use by the receiver. So an estimate adds the lengths of the strings and slices
// in the value, never touches a map, and walks no graph. Outside the value it reads only the lengths in the target of a message
// that is itself a pointer, which is safe while they change. The zero value is ready, and safe for concurrent use.
type Sizes struct {
	recent [256]opaque.Pointer[plan] // by the address of the type
	plans  opaque.Map                // reflect.Type → *plan
	shared sharedValues
}

// sizeMax keeps sums of sizes from overflowing.
const sizeMax = math.MaxInt64 >> 24

// Shape gives the size of the messages of a simple type, faster than [Account.SizeOf]. A type is simple if it holds
// no memory but strings and byte slices in its own fields.
type Shape struct {
	typ     uintptr // see typeWordOf
	size    int64
	lengths []int // the indexes of those fields
}

// Has reports whether a message has the shape's type. s may be nil.
func (s *Shape) Has(msg any) bool { return s != nil && s.typ == typeWordOf(msg) }

// SizeOf returns what a waiting message of the shape's type costs.
func (s *Shape) SizeOf(msg any) int64 {
	if s.lengths == nil {
		return s.size
	}
	return s.withLengths(msg)
}

// FixedSizeOf is [Shape.SizeOf] for any message and a shape that may be nil, cheap enough for each Tell. It returns 0 unless the message
// has the shape's type, and all messages of that type have one size.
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

// ShapeOf returns the shape of a message's type, or nil if the type isn't simple.
func (s *Sizes) ShapeOf(msg any) *Shape {
	if msg == nil {
		return nil
	}
	return s.planOf(reflect.TypeOf(msg)).shape
}

// IsFixed reports whether all values of a type hold only the size of the type.
func (s *Sizes) IsFixed(t reflect.Type) bool { return s.planOf(t).fixed }

// Of returns the bytes that a message holds. It calls the message's MessageSize method if there is one, so call it without a
// lock. If that method panics, the size is 0.
func (s *Sizes) Of(msg any) int64 {
	if msg == nil {
		return 0
	}
	p := s.planOf(reflect.TypeOf(msg))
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

// declaredSize returns the result of a value's MessageSize method, and false if it has no such method that can be called.
func declaredSize(v reflect.Value, p *plan) (int64, bool) {
	if !p.sizer || !v.CanInterface() || v.Kind() == reflect.Pointer && v.IsNil() {
		return 0, false
	}
	return int64(max(v.Interface().(sizer).MessageSize(), 0)), true
}

// isOpaque reports whether a message's type lets it refer to memory that its size doesn't include. A MessageSize method is trusted.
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

// carried returns the message that a value of one of Troupe's types carries, or the zero Value.
func carried(v reflect.Value, p *plan) reflect.Value {
	for _, f := range p.fields {
		if inner := v.Field(f.index); isAny(inner.Type()) && !inner.IsNil() {
			return inner.Elem()
		}
	}
	return reflect.Value{}
}
