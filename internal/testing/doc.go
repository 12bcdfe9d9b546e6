// Package testing groups the internal packages that support Troupe's own tests, such as in-memory
// clusters and a certificate authority, and the test suites that span several components.
//
// The package has no code of its own. It holds the tests of the group's small packages, in files
// named after those packages, because each test program costs a compile, a link and a start. Tests
// that need unexported names stay with their package.
//
// The tests here share one process. The tests of package bound measure the allocations of the whole
// process, so no test here may call t.Parallel or leave work running.
package testing
