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
	// Schema is the schema of the tables. Default "troupe". Clusters that share a database
	// need a schema each.
	Schema string
	// ManualMigration forbids [Open] to create or alter tables. If they don't match this
	// program, Open fails with a [*SchemaError], and an operator must run the SQL that
	// [Migrations] returns; [Finalization] takes the place of [Store.Finalize]. Default false: Open
	// creates and expands them.
	ManualMigration bool
	// Timeout limits each round trip to the server, and how long a write waits for a
	// persistence id that another process is writing to. Default 10 s. A higher value makes
	// callers wait longer for a server that doesn't answer; with a lower one, a burst of
	// writes can fail with persistence.ErrUnavailable. The context of a call can end its
	// wait sooner. Timeout also limits connecting, shared equally among the hosts of a URL
	// without connect_timeout, and how long a process that has vanished keeps its locks.
	Timeout time.Duration
	// CheckEvery is how often a store without writes tests its database, while somebody calls Store.Err, as
	// a node's health checks do. Default 5 s. A higher value notices an outage later. Negative means never, and also ends the
	// other queries of an idle store, which lets a serverless database sleep. Repair then can't see an idle node behind a pooler.
	// Projections, reminders, sagas and leases query the database regardless.
	CheckEvery time.Duration
	// Writers is the number of connections that write. Each writes and commits for its share of the
	// persistence ids. With more, more commits overlap; with fewer, more writes share a commit.
	// Default 0: one connection, and 4 while writes wait for commits that are slow, stalled or nearly full.
	// The store switches to 4 if a write waits 250 ms, or if writes queue for 500 ms behind commits that are
	// near BatchMax or take 2 ms or more.
	Writers int
	// Readers is the number of connections that read. Default 4. With more, more recoveries
	// run in parallel; with fewer, they queue.
	Readers int
	// QueueMax is how many writes may wait for each writer. Default 4096. When the queue is
	// full, callers block until there is room or their context ends.
	QueueMax int
	// BatchMax is the largest number of writes in one transaction. Default 512. A higher
	// value raises throughput a little, and also how long a transaction holds its locks.
	BatchMax int
	// Owner identifies the cluster that the journal belongs to: a text that stays the same
	// for the life of a cluster, through all its restarts, and that no other cluster has,
	// such as its name with the address of its first seed. The first owner to open the
	// journal gets it; from then on no other owner can open it or write to it. Default
	// empty: the caller names no owner, may read every journal and may write to journals
	// without an owner.
	Owner string
	// TakeOverFrom is the owner from which Owner takes the journal over. Default empty:
	// none. Processes of the former owner that still run fail at their next write.
	// TakeOverFrom has no effect on a journal that belongs to a third owner, or to Owner
	// already, so it can stay set.
	TakeOverFrom string
	// Repair opens the journal for repairs (package persistence/repair). Open fails if another
	// process has the journal open, directly or through a pooler, or is connected to the database with the same
	// application_name, which is "troupe" unless the URL has another one. It can't see nodes that have lost all their
	// connections, as after half an hour without use; if such a node writes to an id that was repaired, it is refused
	// and reads the id again. An empty Owner stands for the one that the journal has.
	// Default false: anyone may, and Store.SetHead is refused.
	Repair bool
	// OnChange is called with the error when writes begin to fail, and with nil when they
	// work again, at most twice a second. It may be nil. It must be quick and must not use
	// the store.
	OnChange func(err error)

	custom *pgxpool.Config // the program's own, which replaces the URL; nil: none
	limits *shares         // nil: those of Writers and Readers
}

const (
	maxOwner = 1024
	// maxBatchBytes limits the events and snapshots of one transaction. A single write may exceed it.
	maxBatchBytes = 8 << 20
)

func (c Config) schema() string            { return cmp.Or(c.Schema, "troupe") }
func (c Config) timeout() time.Duration    { return cmp.Or(c.Timeout, 10*time.Second) }
func (c Config) checkEvery() time.Duration { return cmp.Or(c.CheckEvery, 5*time.Second) }
func (c Config) letsSleep() bool           { return c.CheckEvery < 0 }
func (c Config) writers() int              { return c.shares().writers }
func (c Config) readers() int              { return c.shares().readers }
func (c Config) queueMax() int             { return cmp.Or(c.QueueMax, 4096) }
func (c Config) batchMax() int             { return cmp.Or(c.BatchMax, 512) }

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
