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

// The databases of the workloads.
const (
	SQLite   = "sqlite"
	Postgres = "postgres"
)

// Store is what both journals have in common.
type Store interface {
	persistence.Journal
	persistence.Notifier
	Close() error
}

// Database is a new, empty database for one run.
type Database struct {
	On     string // SQLite or Postgres
	path   string // of the SQLite file
	server string // URL of the PostgreSQL server
	name   string // of the PostgreSQL database
}

// New makes a database: in dir, or on the PostgreSQL server with a URL.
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

// URL returns the URL of a database on PostgreSQL.
func (db Database) URL() string {
	u, err := url.Parse(db.server)
	if err != nil { // New has used it
		panic(err)
	}
	u.Path = "/" + db.name
	return u.String()
}

// File returns the path of a file of a database on SQLite.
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
