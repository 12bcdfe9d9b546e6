// Package concurrent provides containers for state that goroutines share. Their zero values are
// ready for use, and must not be copied. All except [List] are safe for concurrent use.
//
// [Map], [Pointer] and [Lazy] replace types such as sync.Map and atomic.Pointer in order to reduce
// compile times. A package that refers to a type compiles every method of each generic type that is
// reachable from it, through fields or method signatures, exported or not. A sync.Map adds about
// 160 functions, and each instantiation of atomic.Pointer about 10. These three containers expose
// no generic methods, so Troupe uses them in the structs behind its public types.
//
// [List] is a linked list that doesn't allocate, for hot paths that already hold a lock. It has no
// generic methods either.
//
// [WeakMap] interns values: all callers that look up the same key receive the same pointer, and the
// entry disappears once nothing refers to the value.
// Troupe uses it for refs to remote actors, refs to entities, and the nodes behind addresses. A
// long-running process can see any number of these, and only the garbage collector knows when one
// is no longer needed.
package concurrent
