package service

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

const (
	// dialectWait is how long the setup function waits for a database to reveal its dialect. The
	// node starts without the answer after that, so that an outage doesn't keep it down.
	dialectWait = 2 * time.Second
	// dialectTimeout limits each later attempt, and dialectRetry is the pause between two of them.
	dialectTimeout = time.Minute
	dialectRetry   = time.Second
)

// dialects guards the components that keep data in a driver's pools, because a driver of another
// author may return pools for a database such as MySQL. A database is asked only when a component
// needs it. The zero value asks nothing, and accepts everything.
type dialects struct {
	application, runtime *poolDialect // nil if the pool is missing or needs no check
	// choose returns the result of chooseBackend, which it calls once. It is nil if the store offers
	// no storage for offsets or reminders, so that there is nothing to choose.
	choose func() Backend
}

// dialects returns the checks for the pools of st, given the backend b that st has returned.
func (st *Storage) dialects(b Backend, life *Lifecycle) (d dialects) {
	if st.pools.application == nil || st.pools.knownDialect {
		return d
	}
	d.application = newPoolDialect(life, st.pools.application)
	if st.separate.driver != nil {
		// The store's own storage is preferred to this database anyway, and reading its id has
		// already run Troupe's statements in the runtime pool.
		return d
	}
	d.runtime = d.application
	if st.pools.runtime != nil {
		d.runtime = newPoolDialect(life, st.pools.runtime)
	}
	_, offsets := st.store.(projection.OffsetsProvider)
	_, reminders := st.store.(reminder.StoreProvider)
	if offsets || reminders {
		d.choose = sync.OnceValue(func() Backend { return st.chooseBackend(life.ctx, b, d.runtime) })
	}
	return d
}

// ownDriver reports whether driver is one of Troupe's, whose pools need no check. A type that wraps
// such a driver isn't, because it may replace the pools.
func ownDriver(driver persistence.Driver) bool {
	t := reflect.TypeOf(driver)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return strings.HasPrefix(t.PkgPath(), reflect.TypeFor[persistence.Driver]().PkgPath()+"/")
}

// chooseBackend returns a copy of b in which the store's own storage for offsets and reminders
// replaces pool if that has another dialect. In PostgreSQL and SQLite they stay in the pool, because
// existing installations have them there.
func (st *Storage) chooseBackend(life context.Context, b Backend, pool *poolDialect) Backend {
	switch err := pool.atStart(); {
	case errors.Is(err, sqltable.ErrDialect):
		st.preferStore(&b)
	case err != nil && life.Err() == nil: // a stopping node starts no components
		// Without an answer, a guess could restart every projection and lose all reminders. So each
		// call asks again, and fails until the database has answered.
		var own Backend
		st.preferStore(&own)
		if own.Offsets != nil {
			b.Offsets = &undecidedOffsets{undecided[projection.Offsets]{pool, b.Offsets, own.Offsets}}
		}
		if own.Reminders != nil {
			b.Reminders = &undecidedReminders{undecided[reminder.Store]{pool, b.Reminders, own.Reminders}}
		}
	}
	return b
}

// poolDialect finds out whether one pool understands Troupe's statements.
type poolDialect struct {
	db      *sql.DB
	dialect sqltable.Dialect
	// atStart returns the result of the first attempt, as [sqltable.Dialect.Check] does.
	atStart func() error
	// refusal implements require. Its result never changes, because a projection asks again
	// whenever it restarts.
	refusal func() error
}

func newPoolDialect(life *Lifecycle, db *sql.DB) *poolDialect {
	p := &poolDialect{db: db}
	p.atStart = sync.OnceValue(func() error { return p.ask(life.ctx, dialectWait) })
	p.refusal = sync.OnceValue(func() error {
		err := p.atStart()
		if err == nil || errors.Is(err, sqltable.ErrDialect) {
			return explainDialect(err)
		}
		return life.OnUp(p.awaitDialect)
	})
	return p
}

// require is called for a component that sends Troupe's statements to db. It returns an error if db
// is this pool, and has another dialect. If the database doesn't answer, it returns nil, and the node
// stops with that error if the answer arrives later. The first call must come from the setup
// function.
func (p *poolDialect) require(db *sql.DB) error {
	if p == nil || p.db != db {
		return nil
	}
	return p.refusal()
}

// ask checks the dialect, and returns within limit even if the SQL driver ignores its context.
func (p *poolDialect) ask(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- p.dialect.Check(ctx, p.db) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitDialect asks until the database answers or ctx is done. It returns an error only for another
// dialect; the components that use the pool report an outage themselves.
func (p *poolDialect) awaitDialect(ctx context.Context) error {
	for {
		if err := p.ask(ctx, dialectTimeout); err == nil || errors.Is(err, sqltable.ErrDialect) {
			return explainDialect(err)
		}
		select {
		case <-time.After(dialectRetry):
		case <-ctx.Done():
			return nil
		}
	}
}

// explainDialect adds advice to err, which is nil or wraps [sqltable.ErrDialect].
func explainDialect(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; with such a database, the store must implement projection.OffsetsProvider for projections and "+
		"reminder.StoreProvider for reminders and sagas, and Projection must take the place of SQLProjection", err)
}
