// Package opaque has concurrent containers whose types expose no generic methods to the compiler.
//
// A package that names a type compiles every method of each generic type that the type reaches, through fields and
// through the signatures of methods, exported or not. A sync.Map costs about 160 functions, and each kind of atomic.Pointer
// about 10. The containers here replace both in types that a public handle reaches. Their zero values are ready for
// use, and must not be copied.
package opaque
