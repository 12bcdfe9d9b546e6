// Package treap implements immutable sorted maps: setting a key returns a new [Map], which shares
// nearly all of its memory with the old one. Use [Mutable] if the old versions aren't needed.
//
// A treap is a search tree by key and a heap by priority (Seidel and Aragon, Randomized search
// trees, 1996). The priority is a hash of the key, so the same keys always give the same tree,
// whatever the order of insertion, and no random numbers are needed.
package treap

// # Design
//
// A change of a Map copies the path from the root to the key, and shares all other nodes. Because
// the shape of a tree depends only on its keys, Diff can walk two trees side by side and skip every
// subtree that they share. Each node stores the size of its subtree for Rank, and caches a checksum
// for Sum. That cache is atomic, and is the only part of a shared node that changes, so a Map needs
// no lock. Builder and Mutable modify nodes in place, but only nodes that aren't shared.
//
// Start reading with map.go, then diff.go.
