package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Config configures a [Store]. The zero value is fit for production.
type Config struct {
	// Schema is the PostgreSQL schema that contains the store's tables. Default "troupe". Clusters
	// that share a database need a schema each.
	Schema string
	// ManualMigration prevents [Open] from creating or altering tables. If the tables don't match
	// this program, Open fails with a [*SchemaError], and an operator must run the SQL that
	// [Migrations] returns. Likewise, the SQL of [Finalization] replaces [Store.Finalize]. Default
	// false: Open creates and expands them.
	ManualMigration bool
	// Timeout limits each round trip to the server, and how long a write waits for a persistence id
	// that another process is writing to. Default 10 s. A higher value makes callers wait longer
	// for a server that doesn't answer; with a lower one, a burst of writes can fail with
	// persistence.ErrUnavailable. A call returns sooner if its context is done.
	//
	// Timeout also limits how long a vanished process keeps its locks, and how long connecting may
	// take. If the URL lists several hosts and has no connect_timeout, each host is allowed an
	// equal part of that time. It also limits the ping with which a pool tests an idle connection,
	// unless the URL sets pool_ping_timeout, or the pgx configuration sets PingTimeout.
	Timeout time.Duration
	// CheckEvery is how often an idle store checks that its database accepts writes. Default 5 s.
	// With a higher value, an outage is noticed later. The check runs only while Store.Err is being
	// polled, as it is by a node's health checks.
	//
	// A negative value disables the check and all other background queries of an idle store, so
	// that a serverless database can sleep. A store opened with Repair then can't detect an idle
	// node behind a pooler. Projections, reminders, sagas and leases query the database regardless.
	CheckEvery time.Duration
	// Writers is the number of connections used for writing. Each serves its own share of the
	// persistence ids. With more writers, more commits run in parallel; with fewer, more writes
	// share a commit. Default 0: one connection, and 4 while writes wait for commits that are slow,
	// stalled or nearly full. The store switches to 4 if a write waits 250 ms, or if writes queue
	// for 500 ms behind commits that are near BatchMax or take 2 ms or more. If GOMAXPROCS is 8 or
	// more, it also switches when successive commits contain more than 64 writes.
	Writers int
	// Readers is the number of connections that read. Default 4. With more, more recoveries
	// run in parallel; with fewer, they queue.
	Readers int
	// QueueMax is how many writes may wait for each writer. Default 4096. When the queue is full,
	// callers block until it has free capacity or their context is done.
	QueueMax int
	// BatchMax is the largest number of writes in one transaction. Default 512. A higher
	// value raises throughput a little, and also how long a transaction holds its locks.
	BatchMax int
	// Owner identifies the cluster that the journal belongs to. Choose a string that is unique to
	// the cluster and stays the same across restarts, such as the cluster's name plus the address
	// of its first seed node. The journal records the first owner that opens it; from then on, no
	// other owner can open it or write to it. Default empty: the caller names no owner, may read
	// every journal and may write to journals without an owner.
	Owner string
	// TakeOverFrom names the journal's previous owner, and permits Open to transfer the journal to
	// Owner. Default empty: none. Running processes of the previous owner fail at their next write.
	// The setting has no effect if the journal already belongs to Owner or to a third owner, so it
	// can stay set.
	TakeOverFrom string
	// Repair opens the journal for repairs (package persistence/repair). Open then fails if another
	// process has the journal open, directly or through a pooler, or is connected to the database
	// with the same application_name ("troupe" unless the URL sets another). Open can't detect a
	// node that has no connection left, for example after half an hour without use. If that node
	// later writes to a repaired id, the write is refused and the node reads the id again. An empty
	// Owner means the journal's current owner. Default false: other processes may use the journal,
	// and Store.SetHead is refused.
	Repair bool
	// OnChange is called with the error when writes begin to fail, and with nil when they
	// work again, at most twice a second. It may be nil. It must be quick and must not use
	// the store.
	OnChange func(err error)

	custom *pgxpool.Config // user-supplied pgx configuration that replaces the URL, or nil
	// limits holds the connection limits that a Driver has computed. If it is nil, the limits
	// follow from Writers and Readers.
	limits *shares
	// schemaMustExist forbids creating the journal; see [persistence.Location].
	schemaMustExist bool
}

const (
	maxOwner = 1024
	// maxBatchBytes limits the total size of the events and snapshots in one transaction. A single
	// write may exceed it.
	maxBatchBytes = 8 << 20
)

func (c Config) schema() string            { return cmp.Or(c.Schema, "troupe") }
func (c Config) timeout() time.Duration    { return cmp.Or(c.Timeout, 10*time.Second) }
func (c Config) checkEvery() time.Duration { return cmp.Or(c.CheckEvery, 5*time.Second) }

// letsSleep reports whether an idle store must send no queries, so that a serverless database can
// sleep.
func (c Config) letsSleep() bool { return c.CheckEvery < 0 }
func (c Config) writers() int    { return c.shares().writers }
func (c Config) readers() int    { return c.shares().readers }
func (c Config) queueMax() int   { return cmp.Or(c.QueueMax, 4096) }
func (c Config) batchMax() int   { return cmp.Or(c.BatchMax, 512) }

var schemaName = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,62}$`)

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	switch {
	case !schemaName.MatchString(c.schema()):
		return fmt.Errorf("Schema is %q; choose up to 63 of the letters a to z, digits and underscores, and no digit first", c.Schema)
	case c.Timeout < 0 || c.Timeout > 0 && c.Timeout < 10*time.Millisecond:
		return fmt.Errorf("Timeout is %v; choose at least 10ms, or 0 for the default", c.Timeout)
	case c.Writers < 0 || c.Writers > 64:
		return fmt.Errorf("Writers is %d; choose 1 to 64, or 0 for the default", c.Writers)
	case c.Readers < 0 || c.Readers > 1024:
		return fmt.Errorf("Readers is %d; choose 1 to 1024, or 0 for the default", c.Readers)
	case c.QueueMax < 0 || c.QueueMax > 1<<20:
		return fmt.Errorf("QueueMax is %d; choose 1 to %d, or 0 for the default", c.QueueMax, 1<<20)
	case c.BatchMax < 0 || c.BatchMax > 1<<16:
		return fmt.Errorf("BatchMax is %d; choose 1 to %d, or 0 for the default", c.BatchMax, 1<<16)
	case len(c.Owner) > maxOwner || !utf8.ValidString(c.Owner):
		return fmt.Errorf("Owner has %d bytes; choose a text of at most %d", len(c.Owner), maxOwner)
	case c.TakeOverFrom != "" && c.Owner == "":
		return errors.New("TakeOverFrom is set without Owner; say who takes the journal over")
	}
	return nil
}
