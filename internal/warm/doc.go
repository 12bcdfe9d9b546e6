// Package warm encodes and decodes the states that actors pass to their successors. Package handoff
// is its public side; packages singleton and sharding carry the bytes.
package warm
