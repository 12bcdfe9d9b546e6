// Package ending provides a context that calls functions directly when it ends.
//
// The contexts of the standard library start a goroutine for that. No executor controls
// it, so a simulation would not be repeatable.
package ending
