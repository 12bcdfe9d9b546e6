package artifactstate_test

import (
	"flag"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/cassandraserver"
)

var realCassandra = flag.Bool("cassandra.real", false, "run the service on a real Cassandra server (needs Java)")

func TestStopAndStartAllOnCassandra(t *testing.T) {
	if !*realCassandra {
		t.Skip("run it with -cassandra.real")
	}
	server := cassandraserver.ForTest(t, cassandraserver.Options{Password: true, FastSchema: true})
	p := newPlaces(t)
	p.data = server.URL("artifactstate")
	stopAndStartAll(t, p)
}
