// Package gathertest holds the tests of persistence.Config.CommandsPerAppend. They run one entity in
// virtual time, on a journal whose appends take 3 ms.
//
// Start reading with entity_test.go, which has the entity and the commands that all tests use.
package gathertest
