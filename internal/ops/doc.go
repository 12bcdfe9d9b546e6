// Package ops groups the internal packages that support configuration and management, such as the
// HTTP server and the reader of a container's resource limits.
//
// The package has no code of its own. It holds the tests of the group's small packages, in files
// named after those packages, because every separate test binary takes time to compile, link and
// start. Tests that need unexported names stay with their package.
//
// The tests here share one process. A test that changes process-wide state must restore it.
package ops
