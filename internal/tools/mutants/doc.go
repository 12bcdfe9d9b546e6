// Command mutants runs mutation tests on Troupe's safety mechanisms, such as epochs, fencing,
// leases, downing, hand-off and the journal. It introduces one small bug (a mutant) at a time, runs
// the tests that should detect it, and prints which test did.
//
//	make mutants                  every mutant
//	make mutants MUTANTS=sharding those whose name matches a regular expression
//
// Each mutant specifies a file, a piece of text that occurs exactly once in that file, the
// replacement text, the resulting failure, and the checks (go test commands) that should catch it,
// cheapest first. The run fails if a mutant doesn't compile or its text is no longer in the file.
// The flag -fit only verifies that each mutant still applies, and builds nothing.
package main

// Design: a mutant is applied with the go command's -overlay flag, so the source tree is never
// modified, the build cache stays valid, and several mutants can run at once. A check that fails
// with a mutant is also run once on the unchanged code. If it fails there too, the failure proves
// nothing and is reported as an error.
//
// The mutants are listed in files named after the component that they break; processes.go covers
// sagas, feeds and streams.
//
// Start reading with mutant.go, then examine.go.
