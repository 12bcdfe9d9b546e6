package overload

import (
	"math"
	"reflect"
	"sync"
	"sync/atomic"
)

// Sizes estimates the memory that values hold. It counts strings, slices and maps, and what exported pointers lead to.
// It doesn't look at what is probably shared and changing: unexported pointers, structs with a lock, the entries of maps behind
// pointers, and values that many messages point to. The zero value is ready, and safe for concurrent use.
type Sizes struct {
	recent [256]atomic.Pointer[plan] // by the address of the type
	plans  sync.Map                  // reflect.Type → *plan
	shared sharedValues
}

// sizer is actor.Sizer.
type sizer interface{ MessageSize() int }

// plan says where the values of a type hold further memory.
type plan struct {
	id     uintptr // the address of the type
	size   int64
	fixed  bool // all values have that size
	sizer  bool
	own    bool // Troupe declares the type
	fields []field
	shape  *Shape // nil unless the type is simple
	deep   int    // fields that take a share of the visits
}

// Shape gives the size of the messages of a simple type, faster than [Account.SizeOf]. A type is simple if it holds
// no memory but strings and byte slices in its own fields.
type Shape struct {
	typ     reflect.Type
	size    int64
	lengths []int // the indexes of those fields
}

// Has reports whether a message has the shape's type. s may be nil.
func (s *Shape) Has(msg any) bool { return s != nil && s.typ == reflect.TypeOf(msg) }

// SizeOf returns what a waiting message of the shape's type costs.
func (s *Shape) SizeOf(msg any) int64 {
	if s.lengths == nil {
		return s.size
	}
	return s.withLengths(msg)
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

// field is a field of a struct that may hold further memory.
type field struct {
	index int
	place place
}

const (
	// visitsMax bounds the work for one value, which may contain a cycle.
	visitsMax = 1 << 14
	// samplesMax is how many elements of a longer slice stand for all elements.
	samplesMax = 256
	// entriesMax is the same for a map. It is higher, because a sample depends on the order of the entries.
	entriesMax = 1024
	// sizeMax keeps sums of sizes from overflowing.
	sizeMax = math.MaxInt64 >> 24
)

// Of returns the bytes that a value holds. It calls the value's MessageSize method if there is one, so call it without a
// lock. A panic of that method reaches the caller.
func (s *Sizes) Of(value any) int64 {
	if value == nil {
		return 0
	}
	return min(s.ofMessage(reflect.ValueOf(value), s.planOf(reflect.TypeOf(value)), carriersMax), sizeMax)
}

// contained is Of for a message on its way. If its MessageSize method panics, the size is 0.
func (s *Sizes) contained(value any) int64 {
	if value == nil {
		return 0
	}
	p := s.planOf(reflect.TypeOf(value))
	if p.shape != nil {
		return p.shape.SizeOf(value) - MessageOverhead
	}
	return s.ofVariable(value, p)
}

// IsFixed reports whether all values of a type hold only the size of the type.
func (s *Sizes) IsFixed(t reflect.Type) bool { return s.planOf(t).fixed }

func (s *Sizes) ofVariable(value any, p *plan) (size int64) {
	defer func() { _ = recover() }()
	return min(s.ofMessage(reflect.ValueOf(value), p, carriersMax), sizeMax)
}

func (s *Sizes) ofMessage(v reflect.Value, p *plan, carriers int) int64 {
	switch {
	case p.sizer && v.CanInterface() && (v.Kind() != reflect.Pointer || !v.IsNil()):
		return int64(max(v.Interface().(sizer).MessageSize(), 0))
	case p.own:
		return p.size + s.behindOwn(v, p, carriers)
	case v.Kind() == reflect.String || v.Kind() == reflect.Slice:
		return s.behind(v, visitsMax, 0)
	case v.Kind() == reflect.Struct:
		return p.size + s.behindStruct(v, p, visitsMax, 0)
	case v.Kind() == reflect.Pointer && !v.IsNil():
		return s.behindPointer(v, visitsMax)
	}
	return p.size + s.behind(v, visitsMax, 0)
}

// behindOwn is behind for Troupe's types, whose pointers, maps and elements may be shared.
func (s *Sizes) behindOwn(v reflect.Value, p *plan, carriers int) (size int64) {
	for _, f := range p.fields {
		switch inner := v.Field(f.index); {
		case isAny(inner.Type()) && !inner.IsNil() && carriers > 0:
			size += s.ofMessage(inner.Elem(), s.planOf(inner.Elem().Type()), carriers-1)
		case inner.Kind() == reflect.Struct:
			size += s.behindOwn(inner, s.planOf(inner.Type()), carriers)
		case inner.Kind() == reflect.String || inner.Kind() == reflect.Slice:
			size += s.behind(inner, 0, inHiddenField)
		}
	}
	return size
}

// place says how a value is reached from its message.
type place uint8

const (
	inHiddenField place = 1 << iota // through an unexported field
	behindPointer
)

// behind returns the bytes that v refers to. Without visits, only lengths count.
func (s *Sizes) behind(v reflect.Value, visits int, at place) int64 {
	switch v.Kind() {
	case reflect.String:
		return int64(v.Len())
	case reflect.Struct:
		p := s.planOf(v.Type())
		if p.sizer && v.CanInterface() {
			return int64(max(v.Interface().(sizer).MessageSize(), 0))
		}
		return s.behindStruct(v, p, visits, at)
	case reflect.Slice, reflect.Array:
		return s.behindElements(v, visits, at)
	case reflect.Map:
		return s.behindMap(v, visits, at)
	case reflect.Interface:
		if visits > 0 && !v.IsNil() {
			return int64(v.Elem().Type().Size()) + s.behind(v.Elem(), visits-1, at)
		}
	case reflect.Pointer:
		if visits > 0 && at&inHiddenField == 0 && !v.IsNil() && !s.shared.has(v.Pointer()) {
			size := s.behindPointer(v, visits-1)
			s.shared.note(v.Pointer(), size)
			return size
		}
	}
	return 0
}

func (s *Sizes) behindPointer(v reflect.Value, visits int) int64 {
	if s.planOf(v.Type()).sizer && v.CanInterface() {
		return int64(max(v.Interface().(sizer).MessageSize(), 0))
	}
	return int64(v.Type().Elem().Size()) + s.behind(v.Elem(), visits, behindPointer)
}

func (s *Sizes) behindStruct(v reflect.Value, p *plan, visits int, at place) (size int64) {
	if p.deep > 1 {
		visits /= p.deep
	}
	for _, f := range p.fields {
		size += s.behind(v.Field(f.index), visits, at|f.place)
	}
	return size
}

func (s *Sizes) behindElements(v reflect.Value, visits int, at place) (size int64) {
	n := v.Len()
	if n == 0 {
		return 0
	}
	element := v.Type().Elem()
	if v.Kind() == reflect.Slice {
		size = int64(n) * int64(element.Size())
	}
	if visits == 0 || element.Kind() <= reflect.Complex128 || s.planOf(element).fixed {
		return size
	}
	samples, sum := min(n, samplesMax, visits), int64(0)
	for i := range samples {
		sum += s.behind(v.Index(int(int64(i)*int64(n)/int64(samples))), (visits-1)/samples, at)
	}
	return size + extrapolated(sum, samples, n)
}

func (s *Sizes) behindMap(v reflect.Value, visits int, at place) int64 {
	n := v.Len()
	if n == 0 {
		return 0
	}
	key, element := s.planOf(v.Type().Key()), s.planOf(v.Type().Elem())
	size := int64(n) * (key.size + element.size)
	// A map behind a pointer may be in use, and iterating over a map that changes ends the process.
	if visits == 0 || key.fixed && element.fixed || at&behindPointer != 0 {
		return size
	}
	samples, sum := min(n, entriesMax), int64(0)
	share := (visits - 1) / 2 / samples
	for i, entries := 0, v.MapRange(); i < samples && entries.Next(); i++ {
		sum += s.behind(entries.Key(), share, at) + s.behind(entries.Value(), share, at)
	}
	return size + extrapolated(sum, samples, n)
}

func extrapolated(sum int64, samples, all int) int64 {
	return int64(min(float64(sum)*float64(all)/float64(samples), sizeMax))
}

func (s *Sizes) planOf(t reflect.Type) *plan {
	id := reflect.ValueOf(t).Pointer()
	slot := &s.recent[uint8(id>>5^id>>13)]
	if p := slot.Load(); p != nil && p.id == id {
		return p
	}
	known, ok := s.plans.Load(t)
	if !ok {
		known, _ = s.plans.LoadOrStore(t, s.newPlan(t, id))
	}
	slot.Store(known.(*plan))
	return known.(*plan)
}

func (s *Sizes) newPlan(t reflect.Type, id uintptr) *plan {
	p := &plan{id: id, size: int64(t.Size()), sizer: t.Implements(reflect.TypeFor[sizer]()), own: originOf(t) != application}
	switch t.Kind() {
	case reflect.String, reflect.Slice, reflect.Map, reflect.Pointer, reflect.Interface:
	case reflect.Array:
		p.fixed = s.planOf(t.Elem()).fixed
	case reflect.Struct:
		s.addFields(p, t)
		p.fixed = len(p.fields) == 0
	default:
		p.fixed = true
	}
	if p.fixed = p.fixed && !p.sizer; !p.sizer && (p.fixed || t.Kind() == reflect.Struct && p.deep == 0) {
		p.shape = &Shape{typ: t, size: MessageOverhead + p.size}
		for _, f := range p.fields {
			p.shape.lengths = append(p.shape.lengths, f.index)
		}
	}
	return p
}

func (s *Sizes) addFields(p *plan, t reflect.Type) {
	for i := range t.NumField() {
		f := t.Field(i)
		hidden := !f.IsExported() && !(f.Anonymous && f.Type.Kind() == reflect.Struct)
		switch {
		case isLock(f.Type):
			p.fields, p.deep = nil, 0
			return
		case s.planOf(f.Type).fixed, hidden && f.Type.Kind() == reflect.Pointer:
			continue
		case f.Type.Kind() != reflect.String && f.Type != reflect.TypeFor[[]byte]():
			p.deep++
		}
		if p.fields = append(p.fields, field{index: i}); hidden {
			p.fields[len(p.fields)-1].place = inHiddenField
		}
	}
}

func isLock(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]() || t == reflect.TypeFor[sync.Map]()
}
