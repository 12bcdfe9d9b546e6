// Package clone makes deep copies of users' values, including their unexported fields.
//
// A copy has new pointers, slices and maps, with the same cycles as the original; a pointer into a slice leads to a copy of its own.
// These parts are shared instead, because they are immutable, are compared by identity, or aren't data: strings, functions, channels, errors, times, refs to actors, values of the
// packages net/netip, reflect, regexp and unique, and structs with a lock that a pointer leads to.
package clone
