// Package persistencetest provides unit-test helpers for event-sourced behaviours, and conformance
// tests for journals and snapshot stores.
//
// # Usage
//
// [Play] runs commands through a behaviour without an actor, and returns their results. [Replay]
// computes the state that results from a list of events. [Versions] checks that the events stored
// by earlier releases can still be read, and [SurvivesSnapshot] that a snapshot restores a state.
//
// To test how an actor handles a failing store, wrap the store in a [Faulty]. It can refuse calls,
// report writes as in doubt, delay calls or block them.
//
// [Journal], [Snapshots] and [Reopened] test implementations of the store interfaces, and [Events]
// generates events to write. They need only a testing.TB and run the same checks on every store, so
// a store's test is one call:
//
//	func TestJournal(t *testing.T) {
//		persistencetest.Journal(t, func(t testing.TB) persistence.Journal { return open(t) })
//	}
//
// # Guarantees
//
// A journal that passes [Journal], or a snapshot store that passes [Snapshots], fulfils the
// contract of package persistence as far as one open store can show it. That includes the size
// limits, such as appends of 16 MiB and snapshots of 64 MiB. [Reopened] adds checks of durability,
// and of two stores that share a database. A failing check names the broken rule. The checks of
// concurrent calls provoke real races, so a faulty store may occasionally pass them.
//
// If a check needs an optional feature that the store lacks, it is reported as skipped, with the
// reason. With a *testing.T its subtest is skipped; with any other testing.TB the reason is logged.
//
// # Duties
//
// The function that opens a store must register its own cleanup. Except for [Reopened], it must
// return an empty store every time.
package persistencetest

// Design
//
// A conformance suite is a table of checks, each of which pairs a rule of the contract with a
// function that tests it. runAll opens a new store for each check, so the checks are independent.
// Only the checks of two stores share one pair, because finding out whether a store can be opened
// twice may take seconds (pair.go).
// Events and snapshots are generated from their id and sequence number, so a check can compute what
// it expects to read. Play, Versions and Faulty are independent of the suites, and have one file
// each.
//
// Start reading with kit.go, then journal.go.
