package troupetest

import (
	"database/sql"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
)

// Config configures [Start] and [Simulate]. The zero value suits a service without roles and without
// SQL tables.
type Config struct {
	// Settings are the settings of each node. Addresses, seeds and the sections Store, HTTP and
	// Management have no effect, nor has System in the simulator.
	Settings troupe.Settings
	// Roles are roles of every node, besides those in Settings. Give the node of [Start] all roles of
	// the service.
	Roles []string
	// StoreRoles are the roles whose nodes have a store in production. A simulated node without any of
	// them gets no store. Start first runs setup for each other role alone, on a node without a store.
	// Default nil: every node has a store.
	StoreRoles []string
	// Driver opens the database of troupe.Node.DB in a temporary file, such as sqlite.Driver{}.
	// Default nil: the nodes have no SQL database.
	Driver persistence.Driver
	// SkipIdlePolls makes idle days cheap for the node of [Start] inside synctest.Test. Once the node has handled no message
	// of the program for two minutes, Troupe's own polls come ever more rarely, until the next such message. The program's
	// timers, reminders and the timeouts of sagas stay exact. What only a poll notices happens up to a tenth of the idle
	// time late. Default false: a virtual day takes about a minute.
	SkipIdlePolls bool
	// Local has a value of each message type that never leaves its node, and so needs no registration.
	Local []any
}

func configOf(t testing.TB, optional []Config) Config {
	t.Helper()
	if len(optional) > 1 {
		t.Fatalf("%d configs: pass at most one", len(optional))
	}
	if len(optional) == 0 {
		return Config{}
	}
	return optional[0]
}

func (c Config) hasStore(roles ...string) bool {
	return c.StoreRoles == nil || slices.ContainsFunc(roles, func(role string) bool { return slices.Contains(c.StoreRoles, role) })
}

// openDB returns the SQL database of a test, or nil without a driver.
func (c Config) openDB(t testing.TB) *sql.DB {
	t.Helper()
	if c.Driver == nil {
		return nil
	}
	path := filepath.Join(t.TempDir(), "test.db")
	if !c.Driver.Accepts(path) {
		t.Fatalf("Config.Driver is a %T, which opens no files: use sqlite.Driver{}", c.Driver)
	}
	db, err := c.Driver.OpenDB(persistence.Location{URL: path})
	if err != nil {
		t.Fatalf("open the SQL database: %v", err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Errorf("close the SQL database: %v", err)
		}
	})
	return db
}
