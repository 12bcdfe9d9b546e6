// Package base groups the general-purpose internal packages, such as containers and contexts, which
// know nothing of actors.
//
// The package has no code of its own. It holds the tests of the group's small packages, in files
// named after those packages, because each test program costs a compile, a link and a start. Tests
// that need unexported names stay with their package.
//
// The tests here share one process. Some of them count allocations with testing.AllocsPerRun, which
// observes the whole process, so none may call t.Parallel.
package base
