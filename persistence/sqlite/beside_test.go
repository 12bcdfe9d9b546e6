package sqlite_test

import (
	"path/filepath"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func TestFilesServeAJournalWithoutSQL(t *testing.T) {
	t.Parallel()
	drivertest.BesideJournal(t, sqlite.Driver{}, filepath.Join(t.TempDir(), "shop.db"), filepath.Join(t.TempDir(), "shop.db"))
}
