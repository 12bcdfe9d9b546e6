// Package opaque provides replacements for sync.Map and atomic.Pointer that reduce compile times.
//
// A package that refers to a type compiles every method of each generic type that is reachable from
// it, through fields or method signatures, exported or not. A sync.Map adds about 160 functions,
// and each instantiation of atomic.Pointer about 10. The containers here expose no generic methods,
// so Troupe uses them in the structs behind its public types. Their zero values are ready for use,
// and must not be copied.
package opaque
