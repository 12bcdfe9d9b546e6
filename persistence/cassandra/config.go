package cassandra

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/persistence"
)

// Config configures a [Store]. The zero value is fit for production.
type Config struct {
	// Timeout limits each statement together with its retries, and how long a write waits for other
	// writes. Default 10 s. The first attempt may take an eighth of Timeout, so a frozen server
	// delays a command by that long. A large write is allowed an extra second for each MiB and for
	// each thousand events. Under overload, an attempt may take twice the average latency.
	Timeout time.Duration
	// AppendBytesMax is the maximum size of one append in bytes, counting its payloads, names and
	// tags, plus the persistence id and 200 bytes for each event. Default 8 MiB. It must stay well
	// below the servers' max_mutation_size and native_transport_max_frame_size, which are 16 MiB by
	// default.
	AppendBytesMax int
	// WritesMax is the maximum number of concurrent appends; further appends wait. A large append
	// counts as one more for each 128 KiB. Default 256. A higher value suits many servers or a slow
	// network; with a lower value, readers lag less under overload.
	WritesMax int
	// TrimEvery is the interval at which the index entries of deleted events are removed
	// automatically. Once in each interval, one of the processes that set it does the work of
	// [Store.Trim] in the background. With 24 hours, which suits most services, each interval
	// begins at midnight UTC. It has no effect with Repair. Default 0: off.
	TrimEvery time.Duration
	// Owner identifies the cluster that the journal belongs to. The journal records the first owner
	// that opens it, and afterwards refuses all other owners. Default empty: the caller may read
	// every journal, and write to journals without an owner.
	Owner string
	// TakeOverFrom names the journal's previous owner, in order to transfer the journal to Owner.
	// Default empty: none. Processes of the previous owner fail at their next append, and stop all
	// other writes within a second. It has no effect if the journal belongs to any other owner.
	TakeOverFrom string
	// Repair opens the journal for repairs (package persistence/repair). Open then fails if another
	// process is appending. It can't detect a node that has appended nothing for ten seconds; if
	// such a node writes to a repaired id, the write is refused and the node reads the id again. If
	// Owner is empty, the store acts as the journal's current owner. Default false: Store.SetHead
	// is refused.
	Repair bool
	// ManualSchema prevents Open from creating the keyspace or tables. An operator must create the
	// tables with the script that [Schema] returns. Default false.
	ManualSchema bool
	// TLS encrypts the connections. The URL's parameters for TLS take precedence over its fields.
	// Default nil: the URL decides.
	TLS *tls.Config
	// Cluster is a function that adjusts the gocql driver's settings, for example its
	// AddressTranslator, Authenticator, Dialer or Logger. Open then overrides the consistency
	// levels, the statement timeouts, and the policies for retries and server selection. Default
	// nil: no changes.
	Cluster func(*gocql.ClusterConfig)
	// OnChange is called with the error when the journal becomes unavailable, and with nil when it
	// is available again. It may be nil. It is called again if an outage turns out to need an
	// operator, as after a refused login. It must be quick and must not use the store.
	OnChange func(err error)
	// Now returns the starting time of the clock from which event offsets are derived. It is called
	// once, by Open. The store's guarantees hold even if the time is wrong. Default time.Now.
	Now func() time.Time
}

const (
	maxOwner = 1024
	// minAppendBytes is the lowest valid Config.AppendBytesMax. It fits one event of the maximum
	// size.
	minAppendBytes = persistence.PayloadMax + 16<<10
)

func (c Config) timeout() time.Duration { return cmp.Or(c.Timeout, 10*time.Second) }
func (c Config) appendBytesMax() int    { return cmp.Or(c.AppendBytesMax, 8<<20) }
func (c Config) writesMax() int         { return cmp.Or(c.WritesMax, 256) }

func (c Config) now() time.Time {
	if c.Now == nil {
		return time.Now()
	}
	return c.Now()
}

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	switch {
	case c.timeout() < 100*time.Millisecond:
		return fmt.Errorf("Timeout is %v; choose at least 100ms, or 0 for the default", c.Timeout)
	case c.appendBytesMax() < minAppendBytes:
		return fmt.Errorf("AppendBytesMax is %d; choose at least %d, or 0 for the default", c.AppendBytesMax, minAppendBytes)
	case c.WritesMax < 0 || c.WritesMax > 1<<14:
		return fmt.Errorf("WritesMax is %d; choose 1 to %d, or 0 for the default", c.WritesMax, 1<<14)
	case c.TrimEvery != 0 && c.TrimEvery < time.Second:
		return fmt.Errorf("TrimEvery is %v; choose at least 1s, usually 24h, or 0 for no automatic trimming", c.TrimEvery)
	case len(c.Owner) > maxOwner || !utf8.ValidString(c.Owner):
		return fmt.Errorf("Owner has %d bytes; choose a text of at most %d", len(c.Owner), maxOwner)
	case c.TakeOverFrom != "" && c.Owner == "":
		return errors.New("TakeOverFrom is set without Owner; say who takes the journal over")
	}
	return nil
}
