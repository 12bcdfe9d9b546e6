package troupe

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
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/internal/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// sqlAdvice says how a node whose store has no SQL gets a SQL database.
const sqlAdvice = "name one with -sql, such as postgres://host/database, and add its driver to Options.Drivers"

// pools are the connections to a SQL database. Both are nil if there is no such database.
type pools struct {
	application *sql.DB
	runtime     *sql.DB // for reminders and offsets; nil: they use application
}

// runtimeDriver is a driver that keeps Troupe's tables out of the way of the application's queries and transactions.
type runtimeDriver interface {
	OpenRuntimeDB(at persistence.Location) (*sql.DB, error)
}

// openPools returns zero pools for a driver without SQL.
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
	return p, nil
}

// ifSupported drops the error by which a driver says that it has no SQL. Some errors of the operating system also match
// errors.ErrUnsupported, but are failures of a driver that has SQL.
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

// sqlSetting is the cluster setting that keeps nodes with different databases of -sql apart.
const sqlSetting = "troupe.sql"

// separateSQL is the database of Store.SQL. Its driver is nil if that setting is empty.
type separateSQL struct {
	driver persistence.Driver
	at     persistence.Location
	id     string // empty on a node without a store
	isNew  bool   // no node of the journal has used the database before
}

func locateSQL(s StoreSettings, drivers []persistence.Driver) (separateSQL, error) {
	url := setting.Trim(s.SQL)
	if url == "" || url == None {
		return separateSQL{}, nil
	}
	driver, err := driverFor(url, "-sql", drivers)
	return separateSQL{driver: driver, at: persistence.Location{URL: url, ConnectionsMax: s.ConnectionsMax}}, err
}

// sqlOpenTimeout limits the first use of the database, for drivers without a limit of their own.
const sqlOpenTimeout = time.Minute

// open connects, so that a wrong setting fails the start. journal is nil on a node without a store.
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

// The table has a random id for each journal whose nodes use the database. Different URLs may lead to one database, and one
// path to a different file on each machine, so nodes compare that id.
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
	rows, err := new(sqltable.Writer).Exec(ctx, db, insertIdentity, journal, rand.Text())
	if err != nil {
		return err
	}
	s.isNew = rows > 0
	return db.QueryRowContext(ctx, selectIdentity, journal).Scan(&s.id)
}

// configure keeps nodes with another database from joining. A node without a database fits every cluster, so a rolling update
// can add -sql.
func (s *separateSQL) configure(m *membership.Config) {
	if s.id != "" {
		m.Settings = append(m.Settings, membership.Setting{Key: sqlSetting, Value: s.id})
	}
}

// declare exposes a node with another database that has joined through a member without one.
func (s *separateSQL) declare(cl *cluster.Cluster) error {
	if s.id == "" {
		return nil
	}
	return declareShared(cl, cluster.Declaration{Kind: "database", Name: "-sql"}, membership.Setting{Key: "ID", Value: s.id})
}
