// Package assertion speeds up type assertions in generic code.
//
// To assert that a value implements an interface, Go needs the method table for that pair of types.
// Ordinary code caches the table at each assertion. If the interface is a type parameter, Go instead
// calls into its runtime and searches a hash table every time. A typed actor makes one such
// assertion for each message, which took about a tenth of the time of a small handler. A [Cache]
// gives generic code the missing cache.
//
// The package relies on one fact that the language doesn't promise: an interface value consists of
// two words, of which the first depends only on the types and the second only on the value.
// The tests in the parent folder fail if that changes.
package assertion
