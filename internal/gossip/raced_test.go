//go:build race

package gossip

// raced reports whether the race detector runs, which makes everything ten
// times slower.
const raced = true
