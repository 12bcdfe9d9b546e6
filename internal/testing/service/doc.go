// Package service contains only tests. They check the root package, troupe, through its public API:
// its settings, the start and the stop of a node, and the components that a setup function starts.
// The root folder holds only the examples, so that it stays easy to survey.
//
// Start reading with main_test.go, which declares the service that most tests use.
package service
