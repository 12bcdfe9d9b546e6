// Package errclass forwards the names that the tests of released versions of module
// persistence/sqlite import from this path, so that those versions work with a newer root module.
//
// Deprecated: The code is in internal/failure/errclass.
package errclass
