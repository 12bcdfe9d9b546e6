package overload

import (
	"reflect"
	"sync"
	"time"
	"unsafe"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

// sizer is actor.Sizer.
type sizer interface{ MessageSize() int }

// plan says where the values of a type hold further memory.
type plan struct {
	id     uintptr // the address of the type
	size   int64
	fixed  bool // all values have that size
	sizer  bool
	own    bool // Troupe declares the type
	opaque bool // a value may hold memory that [Sizes.Of] doesn't see
	fields []field
	deep   int     // fields other than strings and byte slices
	blocks []block // the strings and slices within a value
	shape  *Shape  // nil unless the type is simple
}

// field is a field of a struct that may hold further memory.
type field struct {
	index  int
	hidden bool // unexported
}

// block is the place of a string or a slice within a value.
type block struct {
	offset  uintptr
	element int64 // the size of one element
}

func (s *Sizes) planOf(t reflect.Type) *plan {
	id := reflect.ValueOf(t).Pointer()
	slot := &s.recent[uint8(id>>5^id>>13)]
	if p := opaque.Load(slot); p != nil && p.id == id {
		return p
	}
	known, ok := s.plans.Load(t)
	if !ok {
		known, _ = s.plans.LoadOrStore(t, s.newPlan(t, id))
	}
	opaque.Store(slot, known.(*plan))
	return known.(*plan)
}

func (s *Sizes) newPlan(t reflect.Type, id uintptr) *plan {
	p := &plan{id: id, size: int64(t.Size()), sizer: t.Implements(reflect.TypeFor[sizer]()), own: originOf(t) != application}
	switch t.Kind() {
	case reflect.String:
		p.blocks = []block{{element: 1}}
	case reflect.Slice:
		p.blocks = []block{{element: int64(t.Elem().Size())}}
		p.opaque = t.Elem().Kind() > reflect.Complex128 // not a number
	case reflect.Map, reflect.Pointer, reflect.Interface:
		p.opaque = true
	case reflect.Array:
		p.fixed = s.planOf(t.Elem()).fixed
		p.opaque = !p.fixed || s.planOf(t.Elem()).opaque
	case reflect.Func, reflect.Chan:
		p.fixed, p.opaque = true, true
	case reflect.Struct:
		s.addFields(p, t)
		p.fixed = len(p.fields) == 0
		p.opaque = p.opaque && !p.own && t != reflect.TypeFor[time.Time]() // refs and time zones are shared
	default:
		p.fixed = true
	}
	if p.sizer {
		p.fixed, p.opaque, p.blocks = false, false, nil
		return p
	}
	if !p.opaque && (p.fixed || t.Kind() == reflect.Struct && p.deep == 0) {
		p.shape = &Shape{typ: id, size: MessageOverhead + p.size}
		for _, f := range p.fields {
			p.shape.lengths = append(p.shape.lengths, f.index)
		}
	}
	return p
}

// addFields leaves out of the size what is usually shared: unexported pointers, and the whole of a struct with a lock.
func (s *Sizes) addFields(p *plan, t reflect.Type) {
	for i := range t.NumField() {
		f := t.Field(i)
		if isLock(f.Type) {
			p.fields, p.blocks, p.deep, p.opaque = nil, nil, 0, true
			return
		}
		inner := s.planOf(f.Type)
		p.opaque = p.opaque || inner.opaque
		hidden := !f.IsExported() && !(f.Anonymous && f.Type.Kind() == reflect.Struct)
		if inner.fixed || hidden && f.Type.Kind() == reflect.Pointer {
			continue
		}
		if f.Type.Kind() != reflect.String && f.Type != reflect.TypeFor[[]byte]() {
			p.deep++
		}
		p.fields = append(p.fields, field{i, hidden})
		for _, b := range inner.blocks {
			p.blocks = append(p.blocks, block{f.Offset + b.offset, b.element})
		}
	}
}

func isLock(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]() || t == reflect.TypeFor[sync.Map]()
}

// lengthsAt returns the bytes of the strings and slices in the value at base.
func (p *plan) lengthsAt(base unsafe.Pointer) (size int64) {
	for _, b := range p.blocks {
		_, length := b.read(base)
		size += int64(length) * b.element
	}
	return size
}

// read returns the address and the length of the block in the value at base. The receiver of an earlier message may be writing
// to that value. Each of the two results is one machine word, so it is a value that was written, and the address is never
// followed. The program has no race of its own here, so the race detector must not report one.
//
//go:norace
func (b block) read(base unsafe.Pointer) (address uintptr, length int) {
	header := (*[2]uintptr)(unsafe.Add(base, b.offset)) // strings and slices begin with the same two words
	return header[0], int(header[1])
}

// typeWordOf returns the address of a value's type, which is the id of the type's plan. Comparing two reflect.Types takes a call.
func typeWordOf(value any) uintptr { return *(*uintptr)(unsafe.Pointer(&value)) }
