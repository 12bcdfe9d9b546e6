// Package warm encodes and decodes the states that actors pass to their successors. Package handoff
// provides the public API, and packages singleton and sharding transfer the encoded states.
package warm
