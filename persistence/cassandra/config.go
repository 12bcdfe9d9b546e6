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
	// Timeout limits each statement together with its retries, and how long a write waits for other writes. Default 10 s. The first
	// attempt gets an eighth of the time, which is how long a server that freezes delays a command. A large write gets a second more for each
	// MiB and for each thousand events. Under overload, an attempt gets twice the average latency.
	Timeout time.Duration
	// AppendBytesMax is the largest append in bytes: its payloads, names and tags, and 200 bytes for each event. Default 8 MiB. It must stay
	// well below the servers' max_mutation_size and native_transport_max_frame_size, which are 16 MiB by default.
	AppendBytesMax int
	// WritesMax is how many appends are under way at once; further appends wait. A large append counts once more for each 128 KiB.
	// Default 256. A higher value suits many servers or a slow network; with a lower value, readers lag less under overload.
	WritesMax int
	// TrimEvery turns on automatic trimming: once in each period of this length, one of the processes
	// that set it does the work of [Store.Trim] in the background. With 24 hours, which suits most
	// services, a period begins at midnight UTC. It has no effect with Repair. Default 0: off.
	TrimEvery time.Duration
	// Owner identifies the cluster that the journal belongs to. The first owner to open the journal gets it; from then on no other
	// owner can open it. Default empty: the caller may read every journal, and write to journals without an owner.
	Owner string
	// TakeOverFrom is the owner from which Owner takes the journal over. Default empty: none. Processes of the former owner
	// fail at their next append, and stop all other writes within a second. It has no effect on a journal of any other owner.
	TakeOverFrom string
	// Repair opens the journal for repairs (package persistence/repair). Open fails if another process is appending. It can't see a node that has
	// appended nothing for ten seconds; if such a node writes to an id that was repaired, it is refused and reads the id again. An empty
	// Owner stands for the journal's owner. Default false: Store.SetHead is refused.
	Repair bool
	// ManualSchema forbids Open to create the keyspace or tables. An operator creates the tables with the script of [Schema]. Default false.
	ManualSchema bool
	// TLS encrypts the connections. The URL's parameters for TLS take precedence over its fields. Default nil: the URL decides.
	TLS *tls.Config
	// Cluster adjusts the driver's settings, for example its AddressTranslator, Authenticator, Dialer or Logger. Afterwards, Open sets the
	// consistency levels, the timeouts of statements, and the policies for retries and for the choice of servers. Default nil: no changes.
	Cluster func(*gocql.ClusterConfig)
	// OnChange is called with the error when the journal becomes unavailable, and with nil when it is available again. It may be nil.
	// It is called again if an outage turns out to need an operator, as after a refused login.
	// It must be quick and must not use the store.
	OnChange func(err error)
	// Now returns the time from which offsets are derived. It is called once, by Open. A wrong time affects no guarantee. Default time.Now.
	Now func() time.Time
}

const (
	maxOwner = 1024
	// minAppendBytes admits the largest event.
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
