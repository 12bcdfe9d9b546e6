// Package sqlstore is the sharding.StateStore for PostgreSQL and SQLite that docs/guides/saved.md
// shows, for users to copy.
package sqlstore
