package stream

import (
	"reflect"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// sizerOf returns the function that estimates the bytes of an element that isn't encoded.
func sizerOf[T any](sizes *overload.Sizes) func(T) uint64 {
	if typ := reflect.TypeFor[T](); sizes.IsFixed(typ) {
		return func(T) uint64 { return uint64(typ.Size()) }
	}
	return func(element T) uint64 { return uint64(sizes.OfOwned(element)) }
}
