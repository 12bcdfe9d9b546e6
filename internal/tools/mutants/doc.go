// Command mutants tests the tests of the safety rules: epochs, fences, leases, downing, hand-off
// and the journal. It plants one small mistake at a time, runs the tests that should notice it,
// and prints which one did.
//
//	make mutants                  every mutant
//	make mutants MUTANTS=sharding those whose name matches a regular expression
//
// A mutant is an entry of a list: a file, a piece of its text that occurs there once, its
// replacement, what that breaks, and the checks that should catch it, the cheapest first.
// It is planted through an overlay of the go command, so the tree isn't changed and the
// build cache stays valid. If a mutant doesn't compile, or its text is no longer in the
// file, the list is wrong and the run fails. The flag -fit checks only the texts, and
// builds nothing.
//
// A check that has caught something also runs on the unchanged code: if it fails there too,
// it has caught nothing.
//
// The lists are in files named after what they break; processes.go has sagas, feeds and streams.
package main
