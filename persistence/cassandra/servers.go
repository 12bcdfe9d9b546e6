package cassandra

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// server addresses one particular Cassandra server, for data that can differ between servers, such
// as the schema and the settings.
type server struct {
	db   *cql.Session
	host *gocql.HostInfo
}

func (s server) String() string { return s.host.ConnectAddressAndPort() }

// run executes a statement on this server, without retries.
func (s server) run(ctx context.Context, text string, args ...any) *gocql.Iter {
	return s.db.Driver().Query(text, args...).Consistency(gocql.One).SetHostID(s.host.HostID()).PageSize(0).IterContext(ctx)
}

// answer holds one server's result or error from [askServers].
type answer[T any] struct {
	server server
	value  T
	err    error
}

// askServers calls ask concurrently for every server, each with the timeout limit, and returns the
// results sorted by address.
func askServers[T any](ctx context.Context, db *cql.Session, limit time.Duration, ask func(context.Context, server) (T, error)) []answer[T] {
	hosts := db.Driver().GetHosts()
	answers := make([]answer[T], len(hosts))
	_ = forEach(ctx, len(hosts), func(ctx context.Context, i int) error { // the errors are in the answers
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		a := &answers[i]
		a.server = server{db, hosts[i]}
		a.value, a.err = ask(ctx, a.server)
		return nil
	})
	slices.SortFunc(answers, func(a, b answer[T]) int { return cmp.Compare(a.server.String(), b.server.String()) })
	return answers
}

func isUnauthorized(err error) bool { return hasCode(err, gocql.ErrCodeUnauthorized) }

// lacksReplicas reports whether a server has refused a statement because too few replicas are up.
func lacksReplicas(err error) bool { return hasCode(err, gocql.ErrCodeUnavailable) }

func hasCode(err error, code int) bool {
	var refusal gocql.RequestError
	return errors.As(err, &refusal) && refusal.Code() == code
}
