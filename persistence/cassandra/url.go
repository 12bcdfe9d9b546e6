package cassandra

import (
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// location is a parsed URL.
type location struct {
	hosts       []string
	keyspace    string
	replication int // of a keyspace that Open creates; 0: the keyspace must exist
}

func parseURL(text string) (at location, err error) {
	rest, _ := strings.CutPrefix(text, "cassandra://")
	rest, query, _ := strings.Cut(rest, "?")
	hosts, keyspace, ok := strings.Cut(rest, "/")
	parameters, err := url.ParseQuery(query)
	if !ok || err != nil {
		return at, errors.New("the URL isn't of the form cassandra://host1,host2/keyspace")
	}
	at = location{hosts: strings.Split(hosts, ","), keyspace: keyspace}
	if parameters.Has("replication") {
		at.replication, err = strconv.Atoi(parameters.Get("replication"))
	}
	return at, err
}

func connect(at location, cfg Config) (*cql.Session, error) {
	cluster := gocql.NewCluster(at.hosts...)
	cluster.ConnectTimeout = cfg.timeout() / 2
	cluster.ReconnectInterval = time.Second
	return cql.Connect(*cluster, at.keyspace, cfg.timeout(), cql.New(readJournalCQL))
}
