package cql

import (
	"context"
	"strings"
	"sync"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// Statement is a CQL statement with its arguments. Text refers to Troupe's tables as "@name", which
// [Qualify] expands.
type Statement struct {
	Text string
	Args []any
}

// New returns a Statement with the given CQL text and arguments.
func New(text string, args ...any) Statement { return Statement{text, args} }

// Qualify expands each "@name" in the CQL text to the full table name, "keyspace".troupe_name.
func Qualify(text, keyspace string) string {
	return strings.ReplaceAll(text, "@", `"`+keyspace+`".troupe_`)
}

// Unset returns a statement argument that leaves its column unchanged. Unlike nil, it doesn't write
// a Cassandra tombstone.
func Unset() any { return gocql.UnsetValue }

// Session is a pool of connections to the servers of a cluster. It is safe for concurrent use.
type Session struct {
	driver       *gocql.Session
	coordinators *coordinators
	timeout      time.Duration
	keyspace     string
	qualified    sync.Map     // cache of Qualify's results, keyed by statement text
	dialer       disconnecter // force-closes the connections; nil with a custom dialer
	latency      latency
	counters     counters

	whyDisconnected Explainer
}

// Explainer is a function that returns the reason why connecting to hosts has failed, or nil if the
// reason is unknown.
type Explainer func(hosts ...*gocql.HostInfo) error

// disconnecter is implemented by a gocql.HostDialer that can force its connections closed. Without
// that, the driver's Close waits for any heartbeat that was sent to a frozen server.
type disconnecter interface{ Disconnect() }

// maxClose is how long Close waits for the driver to shut down before it force-closes the
// connections.
const maxClose = time.Second

// Connect opens a session whose calls are limited to timeout, plus an allowance for large writes.
// It overrides the policies and consistency levels in cluster. probe is a quorum read that tests
// whether a failed server works again. The function why supplies the cause when the driver has no
// connections.
func Connect(cluster gocql.ClusterConfig, keyspace string, timeout time.Duration, probe Statement, why Explainer) (*Session, error) {
	s := &Session{timeout: timeout, keyspace: keyspace, latency: latency{validFor: timeout}, whyDisconnected: why}
	s.coordinators = newCoordinators(func(ctx context.Context, hostID string) error {
		return s.query(probe).SetHostID(hostID).ExecContext(ctx)
	})
	cluster.PoolConfig.HostSelectionPolicy = s.coordinators
	cluster.Consistency, cluster.SerialConsistency = gocql.Quorum, gocql.Serial
	cluster.RetryPolicy, cluster.DefaultIdempotence = nil, false
	cluster.Timeout, cluster.WriteTimeout = timeout+maxAllowance, timeout
	driver, err := cluster.CreateSession()
	if err != nil {
		s.coordinators.close()
		return nil, err
	}
	s.driver = driver
	s.dialer, _ = cluster.HostDialer.(disconnecter)
	return s, nil
}

// Driver returns the underlying gocql session, for statements that must run on a particular server.
func (s *Session) Driver() *gocql.Session { return s.driver }

// Close closes the connections. Calls that are under way fail.
func (s *Session) Close() {
	s.coordinators.close()
	if s.dialer != nil {
		defer s.dialer.Disconnect() // the driver may be reconnecting
		defer time.AfterFunc(maxClose, s.dialer.Disconnect).Stop()
	}
	s.driver.Close()
}

func (s *Session) query(st Statement) *gocql.Query {
	return s.driver.Query(s.qualify(st.Text), st.Args...).PageSize(0)
}

func (s *Session) qualify(text string) string {
	qualified, ok := s.qualified.Load(text)
	if !ok {
		qualified, _ = s.qualified.LoadOrStore(text, Qualify(text, s.keyspace))
	}
	return qualified.(string)
}

// Rows is the result of a query. The whole result is held in memory, without paging, so each query
// must limit its size.
type Rows interface {
	// Scan decodes the next row, and reports whether there was one. A null becomes the zero value.
	Scan(dest ...any) bool
}

// Read executes a query, and calls scan once with the result.
func (s *Session) Read(ctx context.Context, st Statement, scan func(Rows)) error {
	return s.read(ctx, s.query(st), plain, scan)
}

// ReadSerial is like Read, but uses SERIAL consistency: Cassandra first completes or aborts any
// conditional writes in progress on the partition.
func (s *Session) ReadSerial(ctx context.Context, st Statement, scan func(Rows)) error {
	return s.read(ctx, s.query(st).Consistency(gocql.Serial), paxos, scan)
}

func (s *Session) read(ctx context.Context, q *gocql.Query, k kind, scan func(Rows)) error {
	rows, _, err := s.attempt(ctx, q, k, 0)
	if err != nil {
		return failure(ctx, err, false)
	}
	scan(rows)
	return failure(ctx, rows.Close(), false)
}

// Get reads the first row of a query into dest, and reports whether there is one.
func (s *Session) Get(ctx context.Context, st Statement, dest ...any) (found bool, err error) {
	err = s.Read(ctx, st, func(rows Rows) { found = rows.Scan(dest...) })
	return found, err
}

// GetSerial is like Get, with the consistency of ReadSerial.
func (s *Session) GetSerial(ctx context.Context, st Statement, dest ...any) (found bool, err error) {
	err = s.ReadSerial(ctx, st, func(rows Rows) { found = rows.Scan(dest...) })
	return found, err
}

// Write executes unconditional statements, atomically if they concern one partition. After an error
// they may still take effect.
func (s *Session) Write(ctx context.Context, statements ...Statement) error {
	_, _, err := s.attempt(ctx, s.combine(statements), plain, allowance(statements))
	return failure(ctx, err, false)
}

// Outcome is the result of a conditional write.
type Outcome uint8

// The possible outcomes of [Session.Swap].
const (
	// Applied means that the conditions held and the write took effect.
	Applied Outcome = iota + 1
	// Refused means that the conditions didn't hold, and nothing was written.
	Refused
	// RefusedInDoubt means that the conditions didn't hold at the last attempt, but an earlier
	// attempt may have been applied, or may still be.
	RefusedInDoubt
)

// Swap executes statements as one conditional write (a lightweight transaction). They must all
// address one partition, and are applied atomically if all their conditions hold.
func (s *Session) Swap(ctx context.Context, statements ...Statement) (Outcome, error) {
	result, doubt, err := s.attempt(ctx, s.combine(statements), paxos, allowance(statements))
	if err != nil {
		return 0, failure(ctx, err, doubt)
	}
	var applied bool
	dest := make([]any, max(len(result.Columns()), 1)) // nil skips a column
	dest[0] = &applied
	result.Scan(dest...)
	switch err := result.Close(); {
	case err != nil:
		return 0, failure(ctx, err, true)
	case applied:
		return Applied, nil
	case doubt:
		return RefusedInDoubt, nil
	}
	return Refused, nil
}

func (s *Session) combine(statements []Statement) gocql.Statement {
	if len(statements) == 1 {
		return s.query(statements[0]).NoSkipMetadata() // the columns of a conditional write depend on its outcome
	}
	batch := s.driver.Batch(gocql.UnloggedBatch)
	for _, st := range statements {
		batch.Query(s.qualify(st.Text), st.Args...)
	}
	return batch
}
