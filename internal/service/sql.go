package service

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// sqlAdvice is the part of an error message that explains how to add a SQL database to a node whose
// store doesn't support SQL.
const sqlAdvice = "name one with -sql, such as postgres://host/database, and add its driver to Options.Drivers"

// pools holds the connection pools of the node's SQL database. Both are nil if the node has no SQL
// database.
type pools struct {
	application *sql.DB
	// runtime is the pool for reminders and projection offsets. If it is nil, they use the
	// application's pool.
	runtime *sql.DB
	// knownDialect is set if the pools come from one of Troupe's own drivers.
	knownDialect bool
}

// runtimeDriver is implemented by drivers that offer a separate pool for Troupe's own tables, so
// that the application's queries and transactions can't block access to them.
type runtimeDriver interface {
	OpenRuntimeDB(at persistence.Location) (*sql.DB, error)
}

// openPools opens the driver's SQL connection pools. If the driver doesn't support SQL, it returns
// the zero value and no error.
func openPools(driver persistence.Driver, at persistence.Location) (p pools, err error) {
	if d, ok := driver.(runtimeDriver); ok {
		if p.runtime, err = ifSupported(d.OpenRuntimeDB(at)); err != nil {
			return pools{}, err
		}
	}
	p.application, err = ifSupported(driver.OpenDB(at))
	if p.application == nil {
		return pools{}, errors.Join(err, p.close())
	}
	p.knownDialect = ownDriver(driver)
	return p, nil
}

// ifSupported converts errors.ErrUnsupported, with which a driver reports that it doesn't support
// SQL, into (nil, nil). Some operating system errors also match errors.ErrUnsupported; those are
// real failures, and are returned.
func ifSupported(db *sql.DB, err error) (*sql.DB, error) {
	_, ofSystem := errors.AsType[syscall.Errno](err)
	switch {
	case err == nil:
		return db, nil
	case errors.Is(err, errors.ErrUnsupported) && !ofSystem:
		return nil, nil
	}
	return nil, err
}

func (p pools) forRuntime() *sql.DB { return cmp.Or(p.runtime, p.application) }

func (p pools) close() (err error) {
	for _, db := range []*sql.DB{p.application, p.runtime} {
		if db != nil {
			err = errors.Join(err, db.Close())
		}
	}
	return err
}

// sqlSetting is the key of the cluster setting that holds the id of the -sql database. A node with
// a different id can't join.
const sqlSetting = "troupe.sql"

// separateSQL describes the additional SQL database that Store.SQL names. Its driver is nil if that
// setting is empty.
type separateSQL struct {
	driver persistence.Driver
	at     persistence.Location
	id     string // random id of the database; empty if the node has no store
	isNew  bool   // set if the database has never been used with this journal
}

func locateSQL(s StoreSettings, drivers []persistence.Driver) (separateSQL, error) {
	url := setting.Trim(s.SQL)
	if url == "" || url == none {
		return separateSQL{}, nil
	}
	driver, err := driverFor(url, "-sql", drivers)
	return separateSQL{driver: driver, at: persistence.Location{URL: url, ConnectionsMax: s.ConnectionsMax}}, err
}

// sqlOpenTimeout is the timeout for connecting to the -sql database and reading its id, in case the
// driver has no timeout of its own.
const sqlOpenTimeout = time.Minute

// open opens the pools of the -sql database and connects at once, so that a wrong setting fails the
// node's start. It also reads the database's id, unless journal is nil because the node has no
// store.
func (s *separateSQL) open(ctx context.Context, journal persistence.DurableStore) (pools, error) {
	p, err := openPools(s.driver, s.at)
	switch {
	case err != nil:
		return pools{}, fmt.Errorf("-sql: %w", err)
	case p.application == nil:
		return pools{}, fmt.Errorf("-sql: the driver %T has no SQL; name a SQL database, such as postgres://host/database", s.driver)
	}
	ctx, cancel := context.WithTimeout(ctx, sqlOpenTimeout)
	defer cancel()
	if err = p.forRuntime().PingContext(ctx); err == nil && journal != nil {
		err = s.identify(ctx, p.forRuntime(), journal.ID())
	}
	if err != nil {
		return pools{}, errors.Join(fmt.Errorf("-sql: open %s: %w", describeStore(s.at.URL), err), p.close())
	}
	return p, nil
}

// The identity table holds a random id for each journal whose nodes use this SQL database. Nodes
// compare that id instead of the URL, because different URLs may lead to one database, and one path
// may lead to a different file on each machine.
const (
	identityTable  = "troupe_database"
	createIdentity = "CREATE TABLE troupe_database (journal TEXT NOT NULL PRIMARY KEY, id TEXT NOT NULL)"
	insertIdentity = "INSERT INTO troupe_database (journal, id) VALUES ($1, $2) ON CONFLICT (journal) DO NOTHING"
	selectIdentity = "SELECT id FROM troupe_database WHERE journal = $1"
)

func (s *separateSQL) identify(ctx context.Context, db *sql.DB, journal string) error {
	if err := new(sqltable.Table).Make(ctx, db, identityTable, createIdentity); err != nil {
		return err
	}
	// Several nodes may start at once. Only the first insert takes effect, so read the id back.
	rows, err := new(sqltable.Writer).Exec(ctx, db, insertIdentity, journal, rand.Text())
	if err != nil {
		return err
	}
	s.isNew = rows > 0
	return db.QueryRowContext(ctx, selectIdentity, journal).Scan(&s.id)
}

// configure adds the database's id to the settings that are compared at a join, so that a node with
// a different -sql database can't join. A node without such a database is always accepted, so a
// rolling update can add -sql.
func (s *separateSQL) configure(m *membership.Config) {
	if s.id != "" {
		m.Settings = append(m.Settings, membership.Setting{Key: sqlSetting, Value: s.id})
	}
}

// declare publishes the database's id to all members. This detects a node with a different -sql
// database that passed the join check, because the member that it joined through has no such
// database.
func (s *separateSQL) declare(cl *cluster.Cluster) error {
	if s.id == "" {
		return nil
	}
	return declareShared(cl, clusteraccess.Declaration{Kind: "database", Name: "-sql"}, membership.Setting{Key: "ID", Value: s.id})
}
