// Package local groups the internal packages that build on one actor system, such as timed waits on
// the system's clock, backpressure, and error classification.
//
// The package has no code of its own. It holds the tests of the group's small packages, in files
// named after those packages, because each separate test binary has to be compiled, linked and
// started. Tests that need unexported names stay with their package.
//
// The tests here share one process. Some of them count allocations with testing.AllocsPerRun, which
// observes the whole process, so none may call t.Parallel.
package local
