package discovery_test

import (
	"net"
	"net/url"
	"syscall"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// onAllInterfaces makes a server reachable from the hosts. The private network has no other interfaces
// than loopback and the bridge.
var onAllInterfaces = pgtest.Options{Settings: []string{"listen_addresses=*"}}

// postgres starts a server that accepts the hosts' connections.
func (l *lab) postgres() *pgtest.Server {
	server, err := pgtest.Start(onAllInterfaces)
	require.NoError(l.t, err)
	l.t.Cleanup(server.Stop)
	require.NoError(l.t, server.WriteFile("data/pg_hba.conf", []byte("host all,replication all samenet trust\n")))
	require.NoError(l.t, server.Signal(syscall.SIGHUP))
	return server
}

// database starts a server, and returns the URL by which the hosts reach it.
func (l *lab) database() string { return l.fromHosts(l.postgres().URL("postgres")).String() }

// fromHosts converts the URL of a server on loopback to the URL by which the hosts reach it.
func (l *lab) fromHosts(local string) *url.URL {
	u, err := url.Parse(local)
	require.NoError(l.t, err)
	u.Host = net.JoinHostPort(l.ip, u.Port())
	return u
}

// sql runs statements on a server, and returns their output.
func (l *lab) sql(server *pgtest.Server, statements ...string) string {
	args := []string{"--no-psqlrc", "--tuples-only", "--no-align", "--set", "ON_ERROR_STOP=1", "--dbname", server.URL("postgres")}
	for _, statement := range statements {
		args = append(args, "--command", statement)
	}
	output, err := server.Tool("psql", args...)
	require.NoError(l.t, err)
	return output
}
