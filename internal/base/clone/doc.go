// Package clone makes deep copies of users' values, including their unexported fields.
//
// A copy has new pointers, slices and maps, with the same cycles as the original; a pointer into a slice leads to a copy of its own.
// These parts are shared instead, because they are immutable or aren't data:
//
//   - strings, functions, channels and unsafe pointers;
//   - time zones, timers, actors and their systems, and the types and values of package reflect;
//   - errors that offer nothing to change, such as io.EOF, which programs compare by identity;
//   - services, such as a *sql.DB. A service is a struct with a mutex, behind a pointer, that is
//     reached through an unexported field, or whose mutex is held, or that leads to a function, a
//     channel, an interface, another lock or an atomic variable.
package clone
