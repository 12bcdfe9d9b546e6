package assertion

import (
	"sync/atomic"
	"unsafe"
)

// Cache remembers successful assertions of dynamic types to interface types. The zero value is
// empty and ready for use. It is safe for concurrent use.
//
// Each pair of types maps to one slot, and the first pair to use a slot keeps it. Other pairs take
// the ordinary path, because replacing entries would make processors compete for the slot.
type Cache struct {
	slots [slots]unsafe.Pointer // each is nil or an *entry, and is accessed atomically
}

const (
	slots = 512
	// spacing is less than the size of a type descriptor. Dividing an address by it drops the bits
	// that wouldn't help to tell types apart.
	spacing = 32
)

// entry records that values of the type have implement the interface type want.
type entry struct {
	// want and have are addresses of type descriptors. No value has an interface as its dynamic
	// type, so want describes a pointer to the interface.
	want, have unsafe.Pointer
	methods    unsafe.Pointer // first word of the asserted value
}

// words is the memory of an interface value.
type words struct{ types, data unsafe.Pointer }

// Helps reports whether a [Cache] speeds up assertions to T. That is so if T is an interface other
// than any. The compiler reduces the call to one comparison, or to a constant.
func Helps[T any]() bool {
	var zero T
	_, isAny := any((*T)(nil)).(*any)
	return unsafe.Sizeof(zero) == unsafe.Sizeof(words{}) && !isAny && any(zero) == nil
}

// Recall returns v.(T) and true if c has learnt the type of v for T. Otherwise it returns false, and
// the caller must make the ordinary assertion. Recall is separate from [Learn] and calls no helper,
// so that it can be inlined; a call would cost most of what the cache saves.
func Recall[T any](c *Cache, v any) (t T, ok bool) {
	var pointer any = (*T)(nil)
	want, value := (*words)(unsafe.Pointer(&pointer)).types, (*words)(unsafe.Pointer(&v))
	e := (*entry)(atomic.LoadPointer(&c.slots[(uintptr(want)^uintptr(value.types))/spacing%slots]))
	if e != nil && e.want == want && e.have == value.types {
		*(*words)(unsafe.Pointer(&t)) = words{e.methods, value.data}
		return t, true
	}
	return t, false
}

// Learn stores the type of v in c, if that type implements the interface T and its slot is free.
func Learn[T any](c *Cache, v any) {
	want, have := typeOf((*T)(nil)), typeOf(v)
	slot := &c.slots[(uintptr(want)^uintptr(have))/spacing%slots]
	if atomic.LoadPointer(slot) != nil || !Helps[T]() {
		return
	}
	if t, ok := v.(T); ok {
		atomic.CompareAndSwapPointer(slot, nil, unsafe.Pointer(&entry{want, have, (*words)(unsafe.Pointer(&t)).types}))
	}
}

// typeOf returns the address of the descriptor of v's dynamic type, or nil if v is nil.
func typeOf(v any) unsafe.Pointer { return (*words)(unsafe.Pointer(&v)).types }
