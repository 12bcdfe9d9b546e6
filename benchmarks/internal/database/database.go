package database

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

// These are the database engines that a workload can run on.
const (
	SQLite   = "sqlite"
	Postgres = "postgres"
)

// Store is the interface that the SQLite and PostgreSQL journals both implement.
type Store interface {
	persistence.Journal
	persistence.Notifier
	Close() error
}

// Database is a new, empty database for one run.
type Database struct {
	On     string // database engine: SQLite or Postgres
	path   string // folder that holds the SQLite files
	server string // URL of the PostgreSQL server
	name   string // name of the PostgreSQL database
}

// New creates an empty database on the engine named by on. An SQLite database is a new folder in
// dir. A PostgreSQL database is created on the server whose URL is server.
func New(ctx context.Context, on, dir, server string) (Database, error) {
	db := Database{On: on, server: server, name: "run_" + strings.ToLower(rand.Text())}
	db.path = filepath.Join(dir, db.name)
	if on == Postgres {
		return db, execute(ctx, server, "CREATE DATABASE "+db.name)
	}
	return db, os.Mkdir(db.path, 0o700)
}

func execute(ctx context.Context, url, statement string) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, statement)
	return errors.Join(err, conn.Close(ctx))
}

// Drop removes the database.
func (db Database) Drop(ctx context.Context) error {
	if db.On == Postgres {
		return execute(ctx, db.server, "DROP DATABASE "+db.name+" WITH (FORCE)")
	}
	return os.RemoveAll(db.path)
}

// URL returns the connection URL of db, which must be a PostgreSQL database.
func (db Database) URL() string {
	u, err := url.Parse(db.server)
	if err != nil { // New has already connected with this URL
		panic(err)
	}
	u.Path = "/" + db.name
	return u.String()
}

// File returns the path of the named file in the folder of db, which must be an SQLite database.
func (db Database) File(name string) string { return filepath.Join(db.path, name) }

// Open opens the journal.
func (db Database) Open(ctx context.Context) (Store, error) {
	if db.On == Postgres {
		return postgres.Open(ctx, db.URL(), postgres.Config{})
	}
	return sqlite.Open(db.File("journal.db"), sqlite.Config{})
}

// OpenFile opens an SQLite file with the settings of the journal.
func OpenFile(path string) (*sql.DB, error) {
	pool, err := sql.Open("sqlite", fmt.Sprintf("file:%s?_txlock=immediate&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)"+
		"&_pragma=busy_timeout(5000)&_pragma=cache_size(-8000)&_pragma=wal_autocheckpoint(8000)", (&url.URL{Path: path}).EscapedPath()))
	if err == nil {
		pool.SetMaxOpenConns(1)
	}
	return pool, err
}
