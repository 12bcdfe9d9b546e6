package mistake

import (
	"sync/atomic"
	"unsafe"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

const (
	typeSlotBits = 9
	// probesMax is how many slots a look-up tries before it uses the map.
	probesMax = 8
)

// TypeSet remembers the types that a check has examined. Finding a known type takes a few instructions, without a lock or an
// allocation, so a check can run for each message. The zero value is empty, and safe for concurrent use.
type TypeSet struct {
	slots    [1 << typeSlotBits]atomic.Uintptr // 0: free
	overflow opaque.Map
}

// Variant tells apart two circumstances in which a type is examined. It is 0 or 1.
type Variant uint8

// AddStatic adds the type of a variable, given as a pointer, and reports whether the type is new.
func (s *TypeSet) AddStatic(variable any, v Variant) bool {
	const static = 2
	return s.add(uintptr(wordsOf(&variable)[0]) | static | uintptr(v))
}

// AddDynamic adds the type of the value in a variable of an interface type, given as a pointer, and reports whether the type is new.
// A type may be new once for each interface type. A nil value is never new.
func (s *TypeSet) AddDynamic(variable any, v Variant) bool {
	word := dynamicType(variable)
	return word != 0 && s.add(word|uintptr(v))
}

// HasDynamic is the fast path of [TypeSet.AddDynamic], which the compiler inlines. False proves nothing.
func (s *TypeSet) HasDynamic(variable any, v Variant) bool {
	key := dynamicType(variable) | uintptr(v)
	return s.slots[firstSlot(key)].Load() == key
}

func dynamicType(variable any) uintptr { return *(*uintptr)(wordsOf(&variable)[1]) }

func firstSlot(key uintptr) uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15
	return uint64(key) * goldenRatio >> (64 - typeSlotBits)
}

// wordsOf returns the words of an interface value. The first word identifies the dynamic type. It points to aligned data
// that is never moved or freed, so its lowest two bits are free.
func wordsOf(v *any) *[2]unsafe.Pointer { return (*[2]unsafe.Pointer)(unsafe.Pointer(v)) }

func (s *TypeSet) add(key uintptr) bool {
	first := firstSlot(key)
	for i := range uint64(probesMax) {
		slot := &s.slots[(first+i)%uint64(len(s.slots))]
		switch found := slot.Load(); {
		case found == key:
			return false
		case found != 0:
		case slot.CompareAndSwap(0, key):
			return true
		case slot.Load() == key:
			return false
		}
	}
	if _, known := s.overflow.Load(key); known {
		return false
	}
	_, known := s.overflow.LoadOrStore(key, struct{}{})
	return !known
}
