package persistence_test

import (
	"testing"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/repair"
)

func TestMemoryPassesTheJournalSuite(t *testing.T) {
	persistencetest.Journal(t, func(testing.TB) persistence.Journal { return persistence.NewMemory() })
}

func TestMemoryPassesTheSnapshotsSuite(t *testing.T) {
	persistencetest.Snapshots(t, func(testing.TB) persistence.SnapshotStore { return persistence.NewMemory() })
}

func TestMemoryCanBeRepaired(t *testing.T) {
	persistencetest.Repairer(t, func(testing.TB) repair.Store { return persistence.NewMemory() })
}

func TestMemoryIsAReadJournal(t *testing.T) {
	persistencetest.ReadJournal(t, func(testing.TB) persistencetest.ReadableJournal { return persistence.NewMemory() })
}
