package sqlite_test

import (
	"testing"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func TestSQLitePassesTheLeaseSuites(t *testing.T) {
	t.Parallel()
	leasetest.Run(t, func(t *testing.T) lease.Store { return open(t, file(t), sqlite.Config{}).Leases() })
	path := file(t)
	leasetest.Shared(t, open(t, path, sqlite.Config{}).Leases(), open(t, path, sqlite.Config{}).Leases())
}
