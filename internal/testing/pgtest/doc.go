// Package pgtest starts a private PostgreSQL server for tests.
//
// A package's TestMain calls [Setup]; each test then gets its own database from
// [Database]. The server keeps its data in a temporary folder, runs as an ordinary user
// and ends with the test binary. Without PostgreSQL such tests are skipped, and say what
// to install; with CI=true they fail.
//
// If TROUPE_POSTGRES has the URL of a server, the tests use that server; its user must be
// allowed to create databases.
package pgtest

// Read pgtest.go, server.go, standby.go, proxy.go, process_linux.go, process_other.go.
