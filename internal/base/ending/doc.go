// Package ending provides a cancellable context that runs its AfterFunc callbacks synchronously, on
// the goroutine that cancels it.
//
// The contexts of the standard library start a new goroutine for each callback. No executor
// controls that goroutine, so a simulation would not be repeatable.
package ending
