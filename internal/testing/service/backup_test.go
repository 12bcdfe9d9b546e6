package service_test

import (
	"context"
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
)

// anyStore is a driver that accepts every URL, and doesn't support backups.
type anyStore struct{ persistence.Driver }

func (anyStore) Accepts(string) bool { return true }

// copier is a driver that records its backups.
type copier struct {
	anyStore
	copies map[string]string // maps each backup directory to the URL of its store
}

func (c copier) Backup(_ context.Context, at persistence.Location, dir string) error {
	c.copies[dir] = at.URL
	return nil
}

func TestTheFlagBackupCopiesTheStoreInsteadOfStartingANode(t *testing.T) {
	driver := copier{copies: map[string]string{}}
	run := func(d persistence.Driver, args ...string) error {
		return troupe.Run(t.Context(), "bank", troupe.Options{Drivers: []persistence.Driver{d}, Args: args}, func(*troupe.Node) error { return errSeen })
	}
	require.NoError(t, run(driver, "-backup", "monday"))
	require.NoError(t, run(driver, "-backup", "tuesday", "-config", fileWith(t, "store: {url: other.db}")))
	require.Equal(t, map[string]string{"monday": "bank.db", "tuesday": "other.db"}, driver.copies)

	require.ErrorContains(t, run(driver, "-backup", ""), "-backup is empty")
	require.ErrorContains(t, run(driver, "-backup-incomplete"), "needs -backup")
	require.ErrorContains(t, run(driver, "-backup", "monday", "-data", "none"), "this node has no store")
	require.ErrorContains(t, run(anyStore{}, "-backup", "monday"), "use the database's own tool")
}

func TestAnApplicationKeepsItsOwnFlagBackup(t *testing.T) {
	var own string
	o := troupe.Options{Flags: func(f *flag.FlagSet) { f.StringVar(&own, "backup", "", "") }, Args: []string{"-backup", "hourly"}}
	require.ErrorIs(t, load(t, o), errSeen)
	require.Equal(t, "hourly", own)
}
