// Package bound is empty. The tests of released nested modules import this path, so go mod tidy
// needs the package when a program combines such a module with a newer root module.
//
// Deprecated: The code is in internal/testing/bound.
package bound
