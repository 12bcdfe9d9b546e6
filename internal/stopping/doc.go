// Package stopping groups the internal packages that stop a node gracefully.
//
// The package has no code of its own. It holds the tests of the group's small packages, in files
// named after those packages, because each test program costs a compile, a link and a start. Tests
// that need unexported names stay with their package.
package stopping
