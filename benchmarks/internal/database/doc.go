// Package database gives each run of a benchmark a new, empty database, on SQLite or PostgreSQL.
package database
