package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// journalSetting is the default key of the cluster setting that holds the journal's id. A node with
// a different id can't join.
const journalSetting = "troupe.journal"

// Storage holds the open databases of a node. Its field store is nil if the node has no store.
type Storage struct {
	store       persistence.DurableStore
	pools       pools // SQL pools of the store's database, or of the -sql database
	separate    separateSQL
	driver, url string
	owner       string // effective value of Store.Owner
	journalKey  string // key of the cluster setting that holds the journal's id
	// stamp is the formation time of the newest cluster that had written to the journal when this
	// node opened it.
	stamp uint64
	// exclusive is set if only this cluster may use the journal. A journal stamp that is newer than
	// the cluster then means that another cluster has taken over.
	exclusive bool
	// actor system to whose log changes in the store's health are written; nil until that system
	// has been created.
	sys atomic.Pointer[actor.System]
}

// locateStore returns the driver and the location of a node's store. The driver is nil if the node
// has no store.
func locateStore(name string, s Settings, drivers []persistence.Driver) (persistence.Driver, persistence.Location, error) {
	url := setting.Trim(s.Store.URL)
	if url == none || url == "" && len(drivers) == 0 {
		return nil, persistence.Location{}, nil
	}
	at := persistence.Location{
		URL: cmp.Or(url, defaultStore(name, drivers)), Schema: setting.Trim(s.Store.Schema), Owner: s.owner(name), TakeOverFrom: setting.Trim(s.Store.TakeOverFrom),
		ConnectionsMax: s.Store.ConnectionsMax,
	}
	driver, err := driverFor(at.URL, "-data", drivers)
	if err != nil && url == "" {
		err = fmt.Errorf("name the database with -data, which has no default here: %w", err)
	}
	return driver, at, err
}

// driverFor returns the first of drivers that accepts url. flag names the command-line flag for the
// error message.
func driverFor(url, flag string, drivers []persistence.Driver) (persistence.Driver, error) {
	if strings.HasPrefix(url, "-") { // as after "-data $UNSET -plaintext"; it must not become the name of a file
		return nil, fmt.Errorf("%s has no value, and took the next flag for one: name a database or a file, with ./ before a leading dash; %w", flag, ErrUsage)
	}
	i := slices.IndexFunc(drivers, func(d persistence.Driver) bool { return d != nil && d.Accepts(url) })
	if i < 0 {
		return nil, errNoDriver(url, flag, drivers)
	}
	return drivers[i], nil
}

// defaultStore returns the store's URL for the case that Store.URL is empty: the first default URL
// that a driver offers, or else name + ".db".
func defaultStore(name string, drivers []persistence.Driver) string {
	for _, driver := range drivers {
		if d, ok := driver.(interface{ DefaultURL() string }); ok && d.DefaultURL() != "" {
			return d.DefaultURL()
		}
	}
	return name + ".db"
}

// OpenStorage opens the databases that s names. The caller must close the result.
func OpenStorage(ctx context.Context, name string, s Settings, asked Invocation, drivers []persistence.Driver) (*Storage, error) {
	driver, at, err := locateStore(name, s, drivers)
	if err != nil {
		return nil, err
	}
	at.SchemaMustExist = asked.emptySchema != ""
	st := &Storage{}
	if st.separate, err = locateSQL(*s.Store, drivers); err != nil {
		return nil, err
	}
	if driver != nil {
		st.exclusive = at.Owner != "" && s.Cluster.Zone == ""
		err = st.openStore(ctx, driver, at)
	}
	switch {
	case at.SchemaMustExist && errors.Is(err, persistence.ErrNoSchema):
		err = fmt.Errorf("%s is empty: name the schema, or leave it out to create the default one: %w; %w", asked.emptySchema, err, ErrUsage)
	case err != nil || st.separate.driver == nil:
	case st.pools.application != nil:
		err = fmt.Errorf("-sql is for a store without SQL, but the driver %s keeps reminders and tables in the database of -data: leave -sql out", st.driver)
	default:
		st.pools, err = st.separate.open(ctx, st.store)
	}
	if err != nil {
		return nil, errors.Join(err, st.Close())
	}
	return st, nil
}

// openStore opens the store and the driver's SQL pools, and reads the journal's stamp. The caller
// must close st, even after an error.
func (st *Storage) openStore(ctx context.Context, driver persistence.Driver, at persistence.Location) error {
	st.driver, st.url = fmt.Sprintf("%T", driver), at.URL
	st.owner = at.Owner
	at.OnChange = st.logChange
	store, err := driver.OpenStore(ctx, at)
	if err != nil {
		return explainOwner(err)
	}
	st.store, at.Journal = store, store
	if st.stamp, err = store.Stamp(ctx); err != nil {
		return err
	}
	st.pools, err = openPools(driver, at)
	return err
}

// errNoDriver returns the error for a url that none of drivers accepts. It quotes only the scheme
// of a URL, because the remainder may contain a password.
func errNoDriver(url, flag string, drivers []persistence.Driver) error {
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
	return fmt.Errorf("no driver opens %s: correct %s, or add a driver to Options.Drivers, which has [%s]", what, flag, strings.Join(names, ", "))
}

// plainURL matches a URL in which the credentials can be identified unambiguously. Group 1 is the
// scheme, and group 2 is the host and path. An @ after a ? is ambiguous, because it may be part of
// a password among the parameters.
var plainURL = regexp.MustCompile(`^(\w+://)(?:[^@/?]*@)?([^@?=]*)(?:\?[^@]*)?$`)

// describeStore returns the store's location in a form that is safe to log, without credentials.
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
	cause, ok := errors.AsType[*persistence.OwnerError](err)
	if !ok {
		return err
	}
	return foreignStore{cause}
}

// foreignStore wraps the error that a store belongs to another cluster. Its message names the flags
// that resolve the problem.
type foreignStore struct{ cause *persistence.OwnerError }

func (e foreignStore) Unwrap() error { return e.cause }

func (e foreignStore) Error() string {
	return fmt.Sprintf("the store belongs to the cluster %[1]q, and this node is of %[2]q: pass the -seeds or the -discovery of that cluster, or other -data; "+
		"if that cluster is changing how its nodes find each other, set store.owner to %[1]s; "+
		"or, once no node of that cluster runs any more, pass -take-over-from %[1]s", e.cause.Owner, e.cause.Caller)
}

func (st *Storage) logChange(err error) {
	switch sys := st.sys.Load(); {
	case sys == nil:
	case err == nil:
		sys.Log().Info().Msg("the store accepts writes again")
	case persistence.IsOwned(err):
		sys.Publish(component.Refusal{Err: err})
	default:
		sys.Log().Error().Err(err).Msg("the store refuses writes; the node isn't ready until it accepts them again")
	}
}

// Configure adds two protections to the membership settings in s. A cluster that this node forms
// gets a newer stamp than any in the journal, even if the clock is behind. And the journal's id is
// published under journalKey, so that nodes with a different journal can't join. An empty
// journalKey stands for the default.
func (st *Storage) Configure(s Settings, journalKey string) {
	if st.store == nil {
		return
	}
	st.journalKey = cmp.Or(journalKey, journalSetting)
	m := &s.Cluster.Membership
	m.CreatedAfter = max(m.CreatedAfter, int64(min(st.stamp, math.MaxInt64)))
	m.Settings = append(m.Settings, membership.Setting{Key: st.journalKey, Value: st.store.ID()})
	st.separate.configure(m)
}

// OfferLeases lets the cluster node on sys use the leases of the journal's database, if there are
// any. They decide partitions under the strategy LeaseMajority. If the database belongs to this
// cluster alone, the node also asks it before forming a cluster.
func (st *Storage) OfferLeases(sys *actor.System) error {
	leases := st.leases()
	if leases == nil {
		return nil
	}
	owner.SetJournalLeases(sys, leases)
	if st.exclusive && !letsDatabaseSleep(leases) {
		owner.SetRoll(sys, owner.Roll{Store: leases, Owner: st.owner})
	}
	return nil
}

// leases returns the lease store in the journal's database, or nil if there is none.
func (st *Storage) leases() lease.Store {
	if provider, ok := st.store.(lease.StoreProvider); ok {
		if leases := provider.Leases(); !isNil(leases) {
			return leases
		}
	}
	return nil
}

// letsDatabaseSleep reports whether the database of leases must be able to go idle. Members read the
// roll every second, which would keep a serverless database awake.
func letsDatabaseSleep(leases lease.Store) bool {
	s, ok := leases.(interface{ LetsDatabaseSleep() bool })
	return ok && s.LetsDatabaseSleep()
}

// Backend returns the stores for the node that runs on sys. It also logs which databases are open,
// and directs later reports about the store's health to sys.
func (st *Storage) Backend(sys *actor.System) Backend {
	st.sys.Store(sys)
	st.logOpen(sys)
	b := Backend{DB: st.pools.application}
	if st.store == nil {
		return b
	}
	b.Store = st.store
	if db := st.pools.forRuntime(); db != nil {
		b.Offsets, b.Reminders = &projection.SQLOffsets{DB: db}, &reminder.SQL{DB: db, Journal: st.store}
	}
	if b.DB == nil || st.separate.driver != nil {
		st.preferStore(&b)
	}
	return b
}

// preferStore makes b use the store's own storage for offsets and reminders, if a store without SQL
// provides it. That storage takes precedence over the -sql database, so that adding the flag
// neither restarts projections nor loses reminders.
func (st *Storage) preferStore(b *Backend) {
	if provider, ok := st.store.(projection.OffsetsProvider); ok {
		if offsets := provider.Offsets(); !isNil(offsets) {
			b.Offsets = offsets
		}
	}
	if provider, ok := st.store.(reminder.StoreProvider); ok {
		if reminders := provider.Reminders(); !isNil(reminders) {
			b.Reminders = reminders
		}
	}
}

// isNil reports whether value is nil or holds a nil pointer.
func isNil(value any) bool {
	v := reflect.ValueOf(value)
	return value == nil || v.Kind() == reflect.Pointer && v.IsNil()
}

func (st *Storage) logOpen(sys *actor.System) {
	if st.store != nil {
		sys.Log().Info().Str("driver", st.driver).Str("store", describeStore(st.url)).Str("id", st.store.ID()).Msg("the store is open")
	}
	separate := &st.separate
	if separate.driver == nil {
		return
	}
	database := describeStore(separate.at.URL)
	sys.Log().Info().Str("driver", fmt.Sprintf("%T", separate.driver)).Str("database", database).Str("id", separate.id).Msg("the SQL database is open")
	if separate.isNew && st.stamp > 0 {
		sys.Log().Warn().Str("database", database).Msg("the journal has been in use, but never with this SQL database; " +
			"if -sql has named another database before, the reminders and the tables of projections are still there")
	}
}

// Close closes all databases. Call it after the actors that use them have stopped.
func (st *Storage) Close() error {
	err := st.pools.close()
	if st.store == nil {
		return err
	}
	return errors.Join(err, st.store.Close())
}
