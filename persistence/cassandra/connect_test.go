package cassandra_test

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/projection"
)

// silentServer accepts connections and never answers. It calls accepted for each connection.
func silentServer(t *testing.T, accepted func()) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			accepted()
			serving.Go(func() {
				defer conn.Close()
				_, _ = io.Copy(io.Discard, conn)
			})
		}
	})
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		serving.Wait() // the client has closed its connections
	})
	return l.Addr().String()
}

func TestOpenEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	_, err := cassandra.Open(ctx, "cassandra://"+silentServer(t, cancel)+"/shop", cassandra.Config{Timeout: time.Hour})
	require.ErrorIs(t, err, context.Canceled)
}

func TestOpenNamesTheServersThatItCannotReach(t *testing.T) {
	n := newNetwork(t)
	n.cut(true)
	_, err := cassandra.Open(t.Context(), "cassandra://ada:secret@127.0.0.1:1,127.0.0.1:2/shop", cassandra.Config{Cluster: n.install})
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.Regexp(t, `127.0.0.1:1: .*127.0.0.1:2: .*that the servers are running`, err.Error())
	require.NotContains(t, err.Error(), "secret")
}

func TestOpenRefusesUnusableFilesAndContradictions(t *testing.T) {
	address := silentServer(t, func() { t.Error("Open has connected") })
	for _, c := range []struct {
		query   string
		cluster func(*gocql.ClusterConfig)
		want    string
	}{
		{"password_file=secret", nil, "password_file can't be read"},
		{"tls_ca=go.mod", nil, "no certificate in PEM format"},
		{"tls_cert=go.mod", nil, "a certificate and its key"},
		{"tls=true", func(c *gocql.ClusterConfig) { c.SslOpts = new(gocql.SslOptions) }, "HostDialer or SslOpts"},
		{"", func(c *gocql.ClusterConfig) { c.Authenticator = gocql.PasswordAuthenticator{} }, "sets an authenticator"},
	} {
		_, err := cassandra.Open(t.Context(), "cassandra://ada@"+address+"/shop?"+c.query, cassandra.Config{Cluster: c.cluster})
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, c.want)
		require.NotContains(t, err.Error(), "secret")
	}
}

func TestOneWorkingHostSuffices(t *testing.T) {
	t.Parallel()
	j := newJournal(t)
	j.open(cassandra.Config{})
	var tried atomic.Bool
	hosts := silentServer(t, func() { tried.Store(true) }) + "," + shared.host
	cfg := cassandra.Config{Timeout: patient, Cluster: func(c *gocql.ClusterConfig) { c.ConnectTimeout = 3 * time.Second }}
	// The driver tries the hosts in a random order, and an overloaded machine may miss the short timeout.
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		tried.Store(false)
		s, err := cassandra.Open(t.Context(), j.urlAt(hosts), cfg)
		require.NoError(c, err)
		require.NoError(c, s.Close())
		require.True(c, tried.Load())
	}, patient, time.Millisecond)
}

func TestAStoreReconnectsAfterItHasLostAllServers(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	changes := make(chan error, 16)
	s := newJournal(t).open(cassandra.Config{Cluster: n.install, OnChange: func(err error) { changes <- err }})
	n.cut(true)
	require.ErrorIs(t, <-changes, persistence.ErrUnavailable)
	n.cut(false)
	require.NoError(t, <-changes)
	_, err := s.Claim(t.Context(), "cart/1", actor.Epoch{Count: 1})
	require.NoError(t, err)
}

func TestASwapWhoseAnswerIsLostSucceeds(t *testing.T) {
	n := newNetwork(t)
	s, ctx := newJournal(t).open(cassandra.Config{Cluster: n.install}), t.Context()
	record := lease.Record{Version: 1, Owner: "the owner", Token: 1, TTL: time.Second}
	n.loseAnswer(record.Owner)
	require.NoError(t, s.Leases().Swap(ctx, "a", lease.Record{}, record))
	require.Nil(t, n.trap.Load(), "no answer was lost")
	n.loseAnswer(record.Owner)
	require.ErrorIs(t, s.Leases().Swap(ctx, "a", lease.Record{}, record), lease.ErrChanged, "an equal record of another swap")

	later := record
	later.Version++
	require.NoError(t, s.Leases().Swap(ctx, "a", record, later))
	n.loseAnswer(record.Owner)
	require.ErrorIs(t, s.Leases().Swap(ctx, "a", lease.Record{}, record), persistence.ErrInDoubt, "the swap may have been applied and replaced")

	index := "12345678"
	to := projection.Progress{Offset: persistence.Offset{Commit: 1, Index: 0x3132333435363738}}
	n.loseAnswer(index)
	require.NoError(t, s.Offsets().Save(ctx, "totals", actor.Epoch{Count: 1}, projection.Progress{}, to))
	require.Nil(t, n.trap.Load(), "no answer was lost")
}

func TestTLSToAPlainServerIsExplained(t *testing.T) {
	_, err := cassandra.Open(t.Context(), newJournal(t).url()+"&tls=true", cassandra.Config{Timeout: patient})
	require.ErrorContains(t, err, "doesn't use TLS")
}

func TestTheDriverRefusesASchema(t *testing.T) {
	_, err := cassandra.Driver{}.OpenStore(t.Context(), persistence.Location{URL: "cassandra://" + silentServer(t, func() {}) + "/shop", Schema: "shop"})
	require.ErrorContains(t, err, "name a keyspace")
}
