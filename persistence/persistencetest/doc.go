// Package persistencetest has unit-test helpers for event-sourced behaviours, and conformance tests
// for journals and snapshot stores.
//
// # Guarantees
//
// If a journal passes [Journal], and a snapshot store passes [Snapshots], the store fulfils the
// contract of package persistence, insofar as one process can test it; [Reopened] adds the checks
// of durability. A failing check names the broken rule. The kit uses nothing but testing.TB and
// runs the same checks on every plug-in, so a plug-in's test is one call:
//
//	func TestJournal(t *testing.T) {
//		persistencetest.Journal(t, func(t testing.TB) persistence.Journal { return open(t) })
//	}
//
// A check that needs an optional interface or mechanism that the store lacks is reported as skipped, with the reason: in a
// subtest of a *testing.T, and in the log of any other testing.TB.
//
// # Duties
//
// The function that opens a store must return an empty store every time and register its own
// cleanup.
//
// # Tour
//
// [Play] gives commands to a behaviour without an actor and returns their results; [Replay]
// applies events to a state. [Versions] checks that the events of earlier releases can still
// be read.
//
// [Faulty] wraps a store and makes it refuse calls, report writes as in doubt, delay or hang on
// demand, to test an actor with a store that fails.
//
// [Journal], [Snapshots] and [Reopened] check plug-ins. [Events] makes events to write.
package persistencetest

// Read play.go, versions.go, kit.go, journal.go, fence.go, race.go, snapshot.go, query.go, scan.go,
// projection.go, repair.go, reopen.go, faulty.go.
