// Package ops groups the internal packages that serve configuration and management, such as the
// HTTP server and the reader of a container's limits.
//
// The package has no code of its own. It holds the tests of the group's small packages, in files
// named after those packages, because each test program costs a compile, a link and a start. Tests
// that need unexported names stay with their package.
//
// The tests here share one process. A test that changes process-wide state must restore it.
package ops
