package troupetest

import (
	"database/sql"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/persistence"
)

// Config configures [Start] and [Simulate]. The zero value suits a service without roles and without
// SQL tables.
type Config struct {
	// Settings holds the settings of each node. Addresses, seed nodes, HTTP.TLS and the sections
	// Store and Management are ignored. [Simulate] also ignores the section System.
	Settings troupe.Settings
	// Configure changes or checks Settings before the first node starts, like
	// troupe.Options.Configure. Cluster.ProofOfDeath has been turned on by then, on every operating
	// system, so set it to false here to test the slower failover. An error fails the test. Default:
	// nothing is changed.
	Configure func(s *troupe.Settings) error
	// Roles lists roles that every node has, in addition to those in Settings. With [Start], list
	// all roles of the service, because there is only one node.
	Roles []string
	// StoreRoles lists the roles whose nodes have a store in production. A simulated node that has
	// none of these roles has no store. To check that the other roles need none, [Start] first runs
	// setup for each of them alone, on a temporary node without a store. Default nil: every node
	// has a store.
	StoreRoles []string
	// Driver is the SQL driver, such as sqlite.Driver{}, that opens the database of troupe.Node.DB
	// in a temporary file. Default nil: the nodes have no SQL database.
	Driver persistence.Driver
	// SkipIdlePolls speeds up tests that use [Start] inside synctest.Test and let days of virtual
	// time pass. Once the node has handled no application message for two minutes, Troupe's
	// internal polls run at growing intervals, until the next application message. The
	// application's timers, reminders and saga timeouts still fire on time. Work that only a poll
	// discovers is delayed by up to a tenth of the idle time. Default false: a virtual day takes
	// about a minute.
	SkipIdlePolls bool
	// Local lists one sample value of each message type that never leaves its node, and so needs no
	// registration.
	Local []any
}

// configOf returns the optional config, with the settings that its nodes use.
func configOf(t testing.TB, optional []Config) (c Config) {
	t.Helper()
	if len(optional) > 1 {
		t.Fatalf("%d configs: pass at most one", len(optional))
	}
	if len(optional) == 1 {
		c = optional[0]
	}
	// A service gets this default on Linux, where it usually runs. A seed must give the same run on
	// every machine, so the operating system of the test doesn't matter.
	if config.AllowsProofOfDeath(c.Settings.Config) {
		c.Settings.Cluster.ProofOfDeath = true
	}
	if c.Configure != nil {
		if err := c.Configure(&c.Settings); err != nil {
			t.Fatalf("Config.Configure: %v", err)
		}
	}
	return c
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
