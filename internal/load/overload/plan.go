package overload

import (
	"reflect"
	"sync"
	"time"
	"unsafe"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// sizer is implemented by messages that report their own size. It mirrors actor.Sizer, which this
// package can't import.
type sizer interface{ MessageSize() int }

// plan is the cached analysis of a type for estimating sizes. It lists the parts of a value that
// refer to further memory.
type plan struct {
	id     uintptr // address of the type's runtime descriptor
	size   int64
	fixed  bool // whether all values of the type have the same estimated size
	sizer  bool
	own    bool // whether the type is declared by Troupe
	opaque bool // whether values may refer to memory that [Sizes.Of] omits
	fields []field
	deep   int     // number of variable-size fields other than strings and []byte
	blocks []block // positions of the strings and slices within a value
	shape  *Shape  // fast path for sizing; nil if the type is too complex for it
}

// field identifies a struct field that may refer to further memory.
type field struct {
	index  int
	hidden bool // whether the field is unexported
}

// block is the position of a string or slice header within a value.
type block struct {
	offset  uintptr
	element int64 // size of one element of the string or slice, in bytes
}

func (s *Sizes) planOf(t reflect.Type) *plan {
	id := reflect.ValueOf(t).Pointer()
	slot := s.recentSlot(id)
	if p := concurrent.Load(slot); p != nil && p.id == id {
		return p
	}
	known, ok := s.plans.Load(t)
	if !ok {
		known, _ = s.plans.LoadOrStore(t, s.newPlan(t, id))
	}
	concurrent.Store(slot, known.(*plan))
	return known.(*plan)
}

// planFor returns the plan of the type of msg, which must not be nil. It is faster than planOf,
// because it uses no reflection for a recent type. Mailboxes call it for every message whose type
// differs from that of its predecessors.
func (s *Sizes) planFor(msg any) *plan {
	id := typeWordOf(msg)
	if p := concurrent.Load(s.recentSlot(id)); p != nil && p.id == id {
		return p
	}
	return s.planOf(reflect.TypeOf(msg))
}

// recentSlot returns the place in the cache of recent plans for the type whose descriptor has the
// address id.
func (s *Sizes) recentSlot(id uintptr) *concurrent.Pointer[plan] {
	return &s.recent[uint8(id>>5^id>>13)]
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

// addFields adds the variable-size fields of struct type t to p. It omits data that is usually
// shared: unexported pointers, and all fields of a struct that contains a lock.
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

// read returns the data address and the length of the string or slice b in the value at base.
//
// The receiver of an earlier message may be writing to that value concurrently. That is harmless,
// because each result is a single machine word and the address is never dereferenced. The race
// detector is disabled here, so that it doesn't report a race in a correct program.
//
//go:norace
func (b block) read(base unsafe.Pointer) (address uintptr, length int) {
	header := (*[2]uintptr)(unsafe.Add(base, b.offset)) // strings and slices begin with the same two words
	return header[0], int(header[1])
}

// typeWordOf returns the address of the descriptor of value's dynamic type, as stored in plan.id.
// Comparing these addresses avoids the function call that comparing two reflect.Types needs.
func typeWordOf(value any) uintptr { return *(*uintptr)(unsafe.Pointer(&value)) }
