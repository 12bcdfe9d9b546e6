package postgres

import (
	"cmp"
	"context"

	"github.com/troupe-go/troupe/cluster/lease"
)

// Database says where a [Store] is, and configures it. It is for configuration files: a program
// that has one in the struct that package config fills reads the settings of its journal with the
// rest.
type Database struct {
	// URL is the address of the database, see [Open]. Keep the password out of the file: in
	// PGPASSWORD, in a password file, or in a variable that the file names, as in
	// "postgres://shop:${DATABASE_PASSWORD}@db/shop".
	URL string
	Config
}

// Open is [Open] with these settings.
func (d Database) Open(ctx context.Context) (*Store, error) { return Open(ctx, d.URL, d.Config) }

// Leases opens a store of its own for leases, which works until the process ends. With it, package
// config reads leases in PostgreSQL from a file:
//
//	config.Load("shop.yaml", &s, config.As("postgres", postgres.Database.Leases))
//
// It blocks like [Open]. A program that has a Store takes [Store.Leases] instead.
func (d Database) Leases() (lease.Store, error) {
	d.Writers = cmp.Or(d.Writers, 1) // leases need few connections
	d.Readers = cmp.Or(d.Readers, 1)
	s, err := d.Open(context.Background())
	if err != nil {
		return nil, err
	}
	return s.Leases(), nil
}
