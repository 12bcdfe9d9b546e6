package troupe

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// journalSetting is the cluster setting that keeps nodes with different journals apart.
const journalSetting = "troupe.journal"

// storage is the database of a process. Its store is nil if the node has none.
type storage struct {
	store       persistence.DurableStore
	db          *sql.DB // for the application
	runtimeDB   *sql.DB // for reminders and offsets; nil: they use db
	driver, url string
	journalKey  string // of the cluster setting that has the journal's id
	stamp       uint64 // of the newest cluster that the journal had seen when it was opened
	// exclusive says that only this cluster uses the journal, so that a newer stamp is a fault.
	exclusive bool
	sys       atomic.Pointer[actor.System] // for its log
}

// locateStore returns the driver and the location of a node's store. The driver is nil if the node has no store.
func locateStore(name string, s *Settings, drivers []persistence.Driver) (persistence.Driver, persistence.Location, error) {
	url := setting.Trim(s.Store.URL)
	if url == None || url == "" && len(drivers) == 0 {
		return nil, persistence.Location{}, nil
	}
	at := persistence.Location{
		URL: cmp.Or(url, defaultStore(name, drivers)), Schema: setting.Trim(s.Store.Schema), Owner: s.owner(name), TakeOverFrom: setting.Trim(s.Store.TakeOverFrom),
		ConnectionsMax: s.Store.ConnectionsMax,
	}
	i := slices.IndexFunc(drivers, func(d persistence.Driver) bool { return d != nil && d.Accepts(at.URL) })
	if i < 0 {
		return nil, at, errNoDriver(at.URL, drivers)
	}
	return drivers[i], at, nil
}

// defaultStore returns the URL of a node whose settings have none.
func defaultStore(name string, drivers []persistence.Driver) string {
	for _, driver := range drivers {
		if d, ok := driver.(interface{ DefaultURL() string }); ok && d.DefaultURL() != "" {
			return d.DefaultURL()
		}
	}
	return name + ".db"
}

func openStorage(ctx context.Context, name string, s *Settings, drivers []persistence.Driver) (*storage, error) {
	driver, at, err := locateStore(name, s, drivers)
	if err != nil {
		return nil, err
	}
	if driver == nil {
		return &storage{}, nil
	}
	st := &storage{driver: fmt.Sprintf("%T", driver), url: at.URL, exclusive: at.Owner != "" && s.Cluster.Zone == ""}
	at.OnChange = st.logChange
	if st.store, err = driver.OpenStore(ctx, at); err != nil {
		return nil, explainOwner(err)
	}
	at.Journal = st.store
	if st.stamp, err = st.store.Stamp(ctx); err == nil {
		err = st.openTables(driver, at)
	}
	if err != nil {
		return nil, errors.Join(err, st.store.Close())
	}
	return st, nil
}

// runtimeDriver is a driver that keeps Troupe's tables out of the way of the application's queries and transactions.
type runtimeDriver interface {
	OpenRuntimeDB(at persistence.Location) (*sql.DB, error)
}

func (st *storage) openTables(driver persistence.Driver, at persistence.Location) (err error) {
	if d, ok := driver.(runtimeDriver); ok {
		if st.runtimeDB, err = d.OpenRuntimeDB(at); err != nil {
			return err
		}
	}
	if st.db, err = driver.OpenDB(at); err != nil {
		return errors.Join(err, st.closeRuntimeDB())
	}
	return nil
}

func (st *storage) closeRuntimeDB() error {
	if st.runtimeDB == nil {
		return nil
	}
	return st.runtimeDB.Close()
}

// errNoDriver quotes only the scheme of the URL, because the rest may contain a password.
func errNoDriver(url string, drivers []persistence.Driver) error {
	what := fmt.Sprintf("%.100q", url)
	if scheme, _, found := strings.Cut(url, ":/"); found && !strings.ContainsAny(scheme, "=@: ") {
		what = fmt.Sprintf("this URL with the scheme %.20q", scheme)
	} else if strings.ContainsAny(url, "=@:") {
		what = "this connection string"
	}
	var names []string
	for _, d := range drivers {
		names = append(names, fmt.Sprintf("%T", d))
	}
	return fmt.Errorf("no driver opens %s: correct -data, or add a driver to Options.Drivers, which has [%s]", what, strings.Join(names, ", "))
}

// plainURL matches a URL whose host and path can be told from its password, and captures the scheme and the two.
var plainURL = regexp.MustCompile(`^(\w+://)(?:[^@/]*@)?([^@?=]*)(?:\?[^@]*)?$`)

// describeStore says where a store is, without credentials.
func describeStore(url string) string {
	if _, err := os.Stat(url); err == nil && !strings.ContainsAny(url, "=@") {
		path, _ := filepath.Abs(url)
		return cmp.Or(path, url)
	}
	if m := plainURL.FindStringSubmatch(url); m != nil {
		return m[1] + m[2]
	}
	if !strings.ContainsAny(url, "=@") {
		return url
	}
	return "a connection string"
}

func explainOwner(err error) error {
	owner, ok := errors.AsType[*persistence.OwnerError](err)
	if !ok {
		return err
	}
	return foreignStore{owner}
}

// foreignStore is an OwnerError in terms of this package's flags.
type foreignStore struct{ cause *persistence.OwnerError }

func (e foreignStore) Unwrap() error { return e.cause }

func (e foreignStore) Error() string {
	return fmt.Sprintf("the store belongs to the cluster %[1]q, and this node is of %[2]q: pass the -seeds of that cluster, or other -data; "+
		"or, once no node of that cluster runs any more, pass -take-over-from %[1]s", e.cause.Owner, e.cause.Caller)
}

func (st *storage) logChange(err error) {
	switch sys := st.sys.Load(); {
	case sys == nil:
	case err == nil:
		sys.Log().Info().Msg("the store accepts writes again")
	case persistence.IsOwned(err):
		sys.Publish(condition.Refusal{Err: err})
	default:
		sys.Log().Error().Err(err).Msg("the store refuses writes; the node isn't ready until it accepts them again")
	}
}

// configure makes a cluster that this node forms newer than all that the journal has seen, whatever the
// clock says, and keeps nodes with another journal out.
func (st *storage) configure(s *Settings, journalKey string) {
	if st.store == nil {
		return
	}
	st.journalKey = journalKey
	m := &s.Cluster.Membership
	m.CreatedAfter = max(m.CreatedAfter, int64(min(st.stamp, math.MaxInt64)))
	m.Settings = append(m.Settings, membership.Setting{Key: journalKey, Value: st.store.ID()})
}

// backend returns the stores for the node that runs on sys.
func (st *storage) backend(sys *actor.System) Backend {
	if st.store == nil {
		return Backend{}
	}
	st.sys.Store(sys)
	sys.Log().Info().Str("driver", st.driver).Str("store", describeStore(st.url)).Str("id", st.store.ID()).Msg("the store is open")
	db := cmp.Or(st.runtimeDB, st.db)
	return Backend{Store: st.store, DB: st.db, Offsets: &projection.SQLOffsets{DB: db}, Reminders: &reminder.SQL{DB: db, Journal: st.store}}
}

func (st *storage) close() error {
	if st.store == nil {
		return nil
	}
	return errors.Join(st.db.Close(), st.closeRuntimeDB(), st.store.Close())
}
