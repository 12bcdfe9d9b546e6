package service

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// Backend has the fields of troupe.Backend, which documents them.
type Backend struct {
	Store     persistence.Store
	Reminders reminder.Store
	Offsets   projection.Offsets
	DB        *sql.DB
}

// Stores gives a node's components the stores that they need. If one is missing, or is in a database
// of an unsupported dialect, the error explains the remedy.
type Stores struct {
	backend  Backend
	dialects dialects
	// isUnowned is set if Store.Owner is "none", so that another cluster may be using the store.
	isUnowned bool
}

// NewStores returns the Stores for b, whose SQL database is assumed to have a supported dialect.
// owner is the setting Store.Owner.
func NewStores(b Backend, owner string) *Stores {
	return &Stores{backend: b, isUnowned: setting.Trim(owner) == none}
}

// CheckDialects makes s check the dialect of each pool of st when a component first needs that
// pool. Call it before the setup function.
func (s *Stores) CheckDialects(st *Storage, life *Lifecycle) {
	s.dialects = st.dialects(s.backend, life)
}

// Store returns the node's store, or nil if it has none.
func (s *Stores) Store() persistence.Store { return s.backend.Store }

// Backend returns all stores. The first call may wait for a database to reveal its dialect.
func (s *Stores) Backend() Backend {
	if s.dialects.choose != nil {
		return s.dialects.choose()
	}
	return s.backend
}

// DB returns the database for the application's tables, or an error if the node has none.
func (s *Stores) DB() (*sql.DB, error) {
	const inTest = ", or in a test set troupetest.Config.Driver"
	switch {
	case s.backend.DB != nil:
		return s.backend.DB, nil
	case s.backend.Store != nil:
		return nil, errors.New("the node has no SQL database: " + sqlAdvice + inTest)
	}
	return nil, errors.New("the node has no SQL database: set Options.Drivers and -data or -sql" + inTest)
}

var (
	errStoreRequired = errors.New("the node has no store: set Options.Drivers and -data")
	errNoStore       = fmt.Errorf("%w, or set a Role that this node doesn't have", errStoreRequired)
)

// errNoReminders returns an error that explains why the node has no store for reminders.
func (s *Stores) errNoReminders() error {
	if s.backend.Store == nil {
		return errStoreRequired
	}
	return errors.New("the node's store keeps no reminders, so they need a SQL database: " + sqlAdvice)
}

// offsets returns the storage for the progress of a projection, or nil if the node has none. The
// error reports that the only place for it is a database of another dialect.
func (s *Stores) offsets() (projection.Offsets, error) {
	offsets := s.Backend().Offsets
	if inSQL, ok := offsets.(*projection.SQLOffsets); ok && inSQL != nil {
		return offsets, s.dialects.runtime.require(inSQL.DB)
	}
	return offsets, nil
}

// reminders is like offsets, but returns the storage for reminders.
func (s *Stores) reminders() (reminder.Store, error) {
	reminders := s.Backend().Reminders
	if inSQL, ok := reminders.(*reminder.SQL); ok && inSQL != nil {
		return reminders, s.dialects.runtime.require(inSQL.DB)
	}
	return reminders, nil
}

// AtLeastOnce returns the target of a projection that stores its offset after handle has returned.
func (s *Stores) AtLeastOnce(handle func(ctx context.Context, events []projection.Event) error) (projection.Target, error) {
	switch {
	case handle == nil:
		return nil, errNoHandler
	case s.backend.Offsets == nil && s.backend.Store == nil:
		return nil, errNoStore
	case s.backend.Offsets == nil:
		return nil, errors.New("the node's store keeps no progress of projections, so that needs a SQL database: " + sqlAdvice)
	}
	offsets, err := s.offsets()
	return projection.AtLeastOnce(offsets, handle), err
}

// InTransaction returns the target of a projection that stores its offset in the transaction that
// handle receives.
func (s *Stores) InTransaction(handle func(ctx context.Context, tx *sql.Tx, events []projection.Event) error) (projection.Target, error) {
	if handle == nil {
		return nil, errNoHandler
	}
	db, err := s.DB()
	if err == nil {
		err = s.dialects.application.require(db)
	}
	return projection.InTransaction(db, handle), err
}

var errNoHandler = errors.New("the handler is nil")
