// Package clone makes deep copies of users' values, including their unexported fields.
//
// A copy has new pointers, slices and maps, with the same cycles as the original. A pointer to an
// element of a slice ends up pointing to a separate copy of that element, not into the copied
// slice. These parts are shared with the original, because they are immutable or aren't data:
//
//   - strings, functions, channels and unsafe pointers;
//   - time zones, timers, actors and their systems, and the types and values of package reflect;
//   - immutable errors, such as io.EOF, which programs compare by identity;
//   - services, such as a *sql.DB.
//
// A pointer to a struct with a mutex counts as a service in three cases: the pointer is reached
// through an unexported field; the mutex is currently held; or a function, a channel, an interface,
// another lock or an atomic variable is reachable from the struct.
package clone
