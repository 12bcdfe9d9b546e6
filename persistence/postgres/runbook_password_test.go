package postgres_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/testkit"
)

// These tests carry out "Changing the database's password" in docs/operate/discovery.md. Change both
// together.

// site is a server that demands a password, and the nodes that find each other through it.
type site struct {
	t      *testing.T
	server *pgtest.Server
	nodes  []siteNode
	booked int // number of keys that have been booked
}

type siteNode struct {
	*troupe.Node
	accounts *troupe.Entities[any]
	logs     *testkit.Logs
}

// newSite starts a server on which the user shop has the password "old".
func newSite(t *testing.T) *site {
	s := &site{t: t, server: runbookServer(t)}
	s.asAdmin("CREATE ROLE shop LOGIN PASSWORD 'old'")
	s.asAdmin("CREATE DATABASE shop OWNER shop")
	rules := "host all postgres 127.0.0.1/32 trust\nhost all shop 127.0.0.1/32 md5\n"
	require.NoError(t, s.server.WriteFile("data/pg_hba.conf", []byte(rules)))
	require.NoError(t, s.server.Shutdown())
	require.NoError(t, s.server.Run())
	return s
}

func (s *site) asAdmin(sql string) { query(s.t, s.server.URL("postgres"), sql) }

// url returns the database's URL with the given password.
func (s *site) url(password string) string { return as("shop:"+password, s.server) }

// changePassword sets the password to "new", and checks that the server refuses the old one.
func (s *site) changePassword() {
	s.asAdmin("ALTER ROLE shop PASSWORD 'new'")
	_, err := postgres.Open(s.t.Context(), s.url("old"), postgres.Config{})
	require.ErrorContains(s.t, err, "password authentication failed")
}

// endConnections closes the nodes' connections, as a failover or their maximum age would.
func (s *site) endConnections() {
	s.asAdmin("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'shop'")
}

// start starts a node, and waits until it is ready.
func (s *site) start(url string, flags ...string) siteNode {
	settings, node := &troupe.Settings{}, siteNode{logs: testkit.NewLogs(s.t)}
	settings.System.Logger = node.logs.Logger()
	flags = append(flags, "-data="+url, "-discovery=database", "-listen=127.0.0.1:0", "-http=none", "-management=none")
	options := troupe.Options{Settings: settings, Args: flags, Drivers: []persistence.Driver{postgres.Driver{}}}
	var err error
	node.Node, err = troupe.Start(s.t.Context(), "shop", options, func(n *troupe.Node) (err error) {
		troupe.MustSucceed(n.Register(troupe.Named[book]("book"), troupe.Named[booked]("booked")))
		node.accounts, err = troupe.EventSourced(n, "account", account{}, troupe.EntityConfig[[]string, any]{})
		return err
	})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = node.Stop(context.Background()) })
	s.nodes = append(s.nodes, node)
	until(s.t, "the node is ready", func() bool { return node.Ready() == nil })
	return node
}

// startThree starts a cluster of three nodes, and returns the time at which it was formed.
func (s *site) startThree(url string) (created int64) {
	for range 3 {
		s.start(url)
	}
	created = s.nodes[0].Cluster().State().Created
	s.requireCluster(created)
	s.requireService()
	return created
}

// stopOldest stops the node that was started first, and returns the error of its stop.
func (s *site) stopOldest() error {
	oldest := s.nodes[0]
	s.nodes = s.nodes[1:]
	return oldest.Stop(s.t.Context())
}

// requireCluster requires that all nodes are members of the cluster that was formed at created.
func (s *site) requireCluster(created int64) {
	s.t.Helper()
	for _, n := range s.nodes {
		require.NoError(s.t, n.Err())
		require.Equal(s.t, created, n.Cluster().State().Created)
	}
}

// requireService requires that each node can store an event for each account.
func (s *site) requireService() {
	s.t.Helper()
	for _, n := range s.nodes {
		for id := range accounts {
			s.booked++
			until(s.t, "a command is stored", func() bool {
				_, err := actor.Ask(s.t.Context(), n.accounts.Ref(fmt.Sprint(id)), book{Key: fmt.Sprint(s.booked)})
				return err == nil
			})
		}
	}
}

// lockOut changes the password and ends the open connections. It waits until each member's log names
// the remedy.
func (s *site) lockOut() {
	s.changePassword()
	s.endConnections()
	for _, n := range s.nodes {
		remedy := "if the password has changed, start them with -seeds " + n.Cluster().Self().Addr
		until(s.t, "the member warns", func() bool {
			return n.logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: remedy}) > 0
		})
	}
}

func TestRunbookANewPasswordInAFileNeedsNoRestart(t *testing.T) {
	t.Parallel()
	s, file := newSite(t), filepath.Join(t.TempDir(), "passwords")
	store := func(password string) {
		require.NoError(t, os.WriteFile(file+".new", []byte("*:*:*:shop:"+password+"\n"), 0o600))
		require.NoError(t, os.Rename(file+".new", file))
	}
	store("old")
	url := as("shop", s.server) + "&passfile=" + file
	created := s.startThree(url)

	s.changePassword()
	store("new")
	s.endConnections()
	s.requireService()
	s.start(url)
	s.requireCluster(created)
}

func TestRunbookANewPasswordArrivesInAPromptRollingUpdate(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	created := s.startThree(s.url("old"))

	s.changePassword()
	for range 3 {
		require.NoError(t, s.stopOldest())
		s.start(s.url("new"))
		s.requireCluster(created)
	}
	s.requireService()
}

func TestRunbookANewPasswordArrivesAfterAllNodesHaveStopped(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	created := s.startThree(s.url("old"))

	s.lockOut()
	for range 3 {
		_ = s.stopOldest() // without a login, the node may report work that it couldn't finish
	}
	require.Greater(t, s.startThree(s.url("new")), created)
}

func TestRunbookANewPasswordArrivesInALateRollingUpdateWithSeeds(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	created := s.startThree(s.url("old"))

	s.lockOut()
	seed := s.nodes[2].Cluster().Self().Addr // the member that is replaced last
	for range 3 {
		_ = s.stopOldest() // without a login, the node may report work that it couldn't finish
		s.start(s.url("new"), "-seeds="+seed)
		s.requireCluster(created)
	}
	s.requireService()
}
