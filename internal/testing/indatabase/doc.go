// Package indatabase tests troupe.InDatabase. [Check] runs on any store, and the tests of this package cover
// the rest on a journal in memory.
package indatabase
