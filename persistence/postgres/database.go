package postgres

import (
	"cmp"
	"context"

	"github.com/troupe-go/troupe/cluster/lease"
)

// Database holds the URL and the settings of a [Store], for use in configuration files. Add a
// Database field to the struct that package config fills to load the journal's settings together
// with the program's other settings.
type Database struct {
	// URL is the address of the database, see [Open]. Don't write the password into the
	// configuration file. Supply it in PGPASSWORD, in a password file, or in an environment
	// variable that the URL refers to, as in "postgres://shop:${DATABASE_PASSWORD}@db/shop".
	URL string
	Config
}

// Open calls [Open] with d.URL and d.Config.
func (d Database) Open(ctx context.Context) (*Store, error) { return Open(ctx, d.URL, d.Config) }

// Leases opens a separate store for leases, which stays open until the process exits. It lets
// package config create a PostgreSQL lease store from a configuration file:
//
//	config.Load("shop.yaml", &s, config.As("postgres", postgres.Database.Leases))
//
// Leases blocks like [Open]. If the program already has a Store, use [Store.Leases] instead.
func (d Database) Leases() (lease.Store, error) {
	d.Writers = cmp.Or(d.Writers, 1) // leases need few connections
	d.Readers = cmp.Or(d.Readers, 1)
	s, err := d.Open(context.Background())
	if err != nil {
		return nil, err
	}
	return s.Leases(), nil
}
