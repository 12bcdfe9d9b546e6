package cassandra_test

import (
	"testing"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

func TestTheStorePassesTheJournalSuite(t *testing.T) {
	needServer(t)
	persistencetest.Journal(t, func(t testing.TB) persistence.Journal { return openStore(t) })
}

func TestTheStorePassesTheReadJournalSuite(t *testing.T) {
	needServer(t)
	persistencetest.ReadJournal(t, func(t testing.TB) persistencetest.ReadableJournal { return openStore(t) })
}

func TestTheStorePassesTheSnapshotsSuite(t *testing.T) {
	needServer(t)
	persistencetest.Snapshots(t, func(t testing.TB) persistence.SnapshotStore { return openStore(t) })
}

func TestAReopenedStoreKeepsItsData(t *testing.T) {
	j := newJournal(t)
	persistencetest.Reopened(t, func(testing.TB) persistencetest.Store { return j.open(cassandra.Config{}) })
}
