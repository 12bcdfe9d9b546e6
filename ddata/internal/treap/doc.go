// Package treap has immutable sorted maps: setting a key returns a new map, which shares
// nearly all of its memory with the old one. [Mutable] is for a map whose old versions nobody needs.
//
// A treap is a search tree by key and a heap by priority (Seidel and Aragon, Randomized
// search trees, 1996). The priority is a hash of the key, so the same keys always give the
// same tree, whatever their history, and no random numbers are needed.
package treap

// Read map.go, builder.go, diff.go, sum.go, mutable.go.
