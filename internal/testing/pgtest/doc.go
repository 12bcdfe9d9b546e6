// Package pgtest starts a private PostgreSQL server for tests.
//
// A package's TestMain calls [Setup]; each test then gets its own database from [Database]. The
// server keeps its data in a temporary folder, runs as a user other than root, and stops when the
// test binary exits. If PostgreSQL is missing, the tests are skipped with installation
// instructions, or fail if the environment has CI=true.
//
// If TROUPE_POSTGRES is set to the URL of a server, the tests use that server instead. The user in
// the URL must be allowed to create databases.
package pgtest

// Design: the package controls servers through PostgreSQL's own programs (initdb, psql, pg_isready)
// and through signals, so it needs no database driver. Setup publishes the shared server's URL in
// the environment, where child processes find it too. A test that kills or replicates a server
// starts its own with Start. A Pooler puts PgBouncer in front of a server.
//
// Start reading with pgtest.go, then server.go.
