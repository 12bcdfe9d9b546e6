package service_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

const (
	oldSecret = "0123456789abcdefghijklmnopqrstuv"
	newSecret = "vutsrqponmlkjihgfedcba9876543210"
)

// installation is a network whose nodes share a database.
type installation struct {
	t   *testing.T
	db  persistence.Driver
	net *memnet.Network
}

func newRollDatabase() *rollDatabase {
	return &rollDatabase{storeWithLeases: newStoreWithLeases(), Store: lease.NewMemory()}
}

// elsewhere returns an installation with the same database, whose nodes can't reach those of i.
func (i installation) elsewhere() installation { return installation{i.t, i.db, memnet.New()} }

type loggedNode struct {
	*troupe.Node
	logs *testkit.Logs
}

// try starts a node at addr with the flags in args. The node stops at the end of the test.
func (i installation) try(addr string, args ...string) (loggedNode, error) {
	s, logs := &troupe.Settings{}, testkit.NewLogs(i.t)
	s.System.Logger, s.Cluster.Remote.Transport = logs.Logger(), i.net.Node(addr)
	args = append([]string{"-data=bank", "-http=none", "-management=none", "-listen=" + addr}, args...)
	n, err := troupe.Start(i.t.Context(), "bank", troupe.Options{Settings: s, Args: args, Drivers: []persistence.Driver{i.db}}, register)
	if err == nil {
		i.t.Cleanup(func() { _ = n.Stop(context.Background()) })
	}
	return loggedNode{n, logs}, err
}

func (i installation) start(addr string, args ...string) loggedNode {
	n, err := i.try(addr, args...)
	require.NoError(i.t, err)
	return n
}

func (i installation) discover(addr string) loggedNode { return i.start(addr, "-discovery=database") }

// requireCluster lets d pass, and requires that exactly these nodes are the ready members of a cluster.
func requireCluster(t *testing.T, d time.Duration, nodes ...loggedNode) {
	t.Helper()
	synctest.Wait()
	time.Sleep(d)
	for _, n := range nodes {
		require.NoError(t, n.Ready())
		require.Len(t, n.Cluster().State().Members(), len(nodes))
	}
}

func TestAStrayNodeWaitsAndNamesTheCause(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for name, c := range map[string]struct {
		stray         func(installation) loggedNode
		cause, member string // texts in the logs of the stray node and of a member
	}{
		"loopback": {
			func(i installation) loggedNode { return i.elsewhere().discover("127.0.0.1:2551") },
			"its address 127.0.0.1:2551 is on loopback", "can't be invited: 127.0.0.1:2551 is on the loopback interface",
		},
		"another network": {
			func(i installation) loggedNode { return i.elsewhere().discover("x:2551") },
			"no member has reached its address x:2551", "can't be invited: x:2551",
		},
		"another network, and a member's address": {
			func(i installation) loggedNode { return i.elsewhere().discover("a:2551") },
			"no member has reached its address a:2551", "",
		},
		"another secret": {
			func(i installation) loggedNode {
				i.t.Setenv("CLUSTER_SECRET", newSecret)
				return i.discover("x:2551")
			},
			"the proof of the shared secret is wrong", "can't be invited: x:2551",
		},
		"no secret": {
			func(i installation) loggedNode {
				i.t.Setenv("CLUSTER_SECRET", "")
				return i.discover("x:2551")
			},
			"this node has no shared secret", "can't be invited: x:2551",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("CLUSTER_SECRET", oldSecret)
			synctest.Test(t, func(t *testing.T) {
				i := installation{t, newRollDatabase(), memnet.New()}
				a, b := i.discover("a:2551"), i.discover("b:2551")
				requireCluster(t, 3*time.Second, a, b)
				stray := c.stray(i)
				requireCluster(t, 2*time.Minute, a, b)
				require.ErrorContains(t, stray.Ready(), c.cause)
				require.Equal(t, 1, stray.logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "doesn't form a cluster"}))
				if c.member != "" {
					failed := testkit.LogPattern{Level: zerolog.WarnLevel, Message: c.member}
					require.Positive(t, a.logs.Count(failed)+b.logs.Count(failed))
				}
				t.Setenv("CLUSTER_SECRET", oldSecret)
				requireCluster(t, 3*time.Second, a, b, i.discover("c:2551"))
			})
		})
	}
}

// Remoting considers an incarnation dead if a message is addressed to it and a different incarnation
// answers at its address. A caller that was declared dead in this way could never be invited.
func TestAnInvitationQuarantinesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := installation{t, newRollDatabase(), memnet.New()}
		a, b := i.discover("a:2551"), i.discover("b:2551")
		requireCluster(t, 3*time.Second, a, b)
		var gone atomic.Int64
		pid, err := a.System().Spawn("observer", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if _, ok := ctx.Message().(remote.Gone); ok {
					gone.Add(1)
				}
			})
		})
		require.NoError(t, err)
		require.NoError(t, actor.Subscribe[remote.Gone](a.System(), pid))
		i.elsewhere().discover("b:2551")
		requireCluster(t, time.Minute, a, b)
		require.Zero(t, gone.Load())
	})
}

// The names resolve within each installation, as those of a Compose file do.
func TestASecondInstallationWithTheSameSeedsWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seeds = "-seeds=a:2551,b:2551"
		first := installation{t, newRollDatabase(), memnet.New()}
		a, b := first.start("a:2551", seeds), first.start("b:2551", seeds)
		requireCluster(t, 3*time.Second, a, b)
		second := first.elsewhere()
		seed, _ := second.start("a:2551", seeds), second.start("b:2551", seeds)
		requireCluster(t, time.Minute, a, b)
		require.ErrorContains(t, seed.Ready(), "a running cluster has answered")
	})
}

func TestTheSecretIsRotatedWithVariables(t *testing.T) {
	t.Setenv("CLUSTER_SECRET", oldSecret)
	synctest.Test(t, func(t *testing.T) {
		i := installation{t, newRollDatabase(), memnet.New()}
		nodes := []loggedNode{i.discover("a:2551"), i.discover("b:2551")}
		requireCluster(t, 3*time.Second, nodes...)
		created := nodes[0].Cluster().State().Created
		for _, step := range [][2]string{{oldSecret, newSecret}, {newSecret, oldSecret}, {newSecret, ""}} {
			t.Setenv("CLUSTER_SECRET", step[0])
			t.Setenv("CLUSTER_SECRET_ALSO", step[1])
			for k, n := range nodes {
				require.NoError(t, n.Stop(t.Context()))
				nodes[k] = i.discover(n.Cluster().Self().Addr)
				requireCluster(t, 3*time.Second, nodes...)
			}
		}
		require.Equal(t, created, nodes[0].Cluster().State().Created)
	})
}

func TestAWrongSecondSecretIsRefused(t *testing.T) {
	t.Setenv("CLUSTER_SECRET", "")
	t.Setenv("CLUSTER_SECRET_ALSO", "short")
	require.ErrorContains(t, load(t, troupe.Options{}), "CLUSTER_SECRET_ALSO is set without CLUSTER_SECRET")
	t.Setenv("CLUSTER_SECRET", oldSecret)
	require.ErrorContains(t, load(t, troupe.Options{}), "CLUSTER_SECRET_ALSO: secret of 5 bytes")
}

// distantDatabase is a database that the node reaches from 10.1.2.3. It remembers its owner.
type distantDatabase struct {
	*rollDatabase
	owner string
}

func (d *distantDatabase) OpenStore(_ context.Context, at persistence.Location) (persistence.DurableStore, error) {
	d.owner = at.Owner
	return d, nil
}

func (*distantDatabase) LocalAddr(context.Context) (net.Addr, error) {
	return &net.TCPAddr{IP: net.IPv4(10, 1, 2, 3), Port: 40000}, nil
}

func TestTheAddressAndTheOwnerWithDiscovery(t *testing.T) {
	t.Setenv("CLUSTER_SECRET", oldSecret)
	for _, c := range []struct{ arg, bound, known string }{
		{"-log=info", "0.0.0.0:2551", "10.1.2.3:2551"},
		{"-listen=:2552", "0.0.0.0:2552", "10.1.2.3:2552"},
		{"-listen=10.9.9.9:2551", "10.9.9.9:2551", "10.9.9.9:2551"},
		{"-advertise=gateway:32551", "0.0.0.0:2551", "gateway:32551"},
		{"-seeds=a:2551", "0.0.0.0:2551", "10.1.2.3:2551"},
	} {
		synctest.Test(t, func(t *testing.T) {
			db, s := &distantDatabase{rollDatabase: newRollDatabase()}, &troupe.Settings{}
			s.System.Logger, s.Cluster.Remote.Transport = testkit.Logger(t), memnet.New().Node(c.bound)
			args := []string{"-discovery", " Database ", "-http=none", "-management=none", c.arg}
			n, err := troupe.Start(t.Context(), "bank", troupe.Options{Settings: s, Args: args, Drivers: []persistence.Driver{db}}, register)
			require.NoError(t, err, c.arg)
			require.NoError(t, n.Stop(t.Context()))
			require.Equal(t, []string{c.bound, c.known, "bank@discovery"}, []string{n.Cluster().Config().Listen, n.Cluster().Self().Addr, db.owner})
		})
	}
}

func TestSettingsThatRuleOutDiscoveryAreRefused(t *testing.T) {
	sleeping, withoutLeases := newRollDatabase(), &withoutLeases{newRollDatabase()}
	sleeping.sleeps = true
	for want, c := range map[string]struct {
		db     persistence.Driver
		config string
		arg    string
	}{
		"want database or none":          {arg: "-discovery=kubernetes"},
		"needs a store: set":             {arg: "-data=none"},
		"pass -discovery none to run":    {config: "store: {owner: none}"},
		"use Seeds or Bootstrap with a":  {config: "cluster: {zone: east}"},
		"remove the negative CheckEvery": {db: sleeping},
		"needs a store with leases":      {db: withoutLeases},
		"the same CLUSTER_SECRET":        {db: &distantDatabase{rollDatabase: newRollDatabase()}, arg: "-listen=:2551"},
	} {
		t.Setenv("TROUPE_CLUSTER_DISCOVERY", "database")
		t.Setenv("CLUSTER_SECRET", "")
		i, args := installation{t, c.db, memnet.New()}, []string{"-config", fileWith(t, c.config)}
		if c.db == nil {
			i.db = newRollDatabase()
		}
		if c.arg != "" {
			args = append(args, c.arg)
		}
		_, err := i.try("a:2551", args...)
		require.ErrorContains(t, err, want)
	}
}

// withoutLeases is a database whose store keeps no leases.
type withoutLeases struct{ *rollDatabase }

func (*withoutLeases) Leases() lease.Store { return nil }

func (d *withoutLeases) OpenStore(context.Context, persistence.Location) (persistence.DurableStore, error) {
	return d, nil
}

func TestDiscoveryNeedsPackageTroupe(t *testing.T) {
	_, err := cluster.Open(testkit.Start(t, testkit.Config{}), cluster.Config{Discovery: cluster.DiscoveryDatabase, Remote: remote.Config{Transport: memnet.New().Node("a:1")}})
	require.ErrorContains(t, err, "give other nodes Seeds or Bootstrap")
}

func TestCheckAcceptsDiscoveryWithoutAnAddress(t *testing.T) {
	check := func(args ...string) error {
		_, err := troupe.Check("bank", troupe.Options{Args: append(args, "-discovery=database")})
		return err
	}
	t.Setenv("CLUSTER_SECRET", "")
	require.ErrorContains(t, check(), "can be reached from other machines")
	t.Setenv("CLUSTER_SECRET", oldSecret)
	require.NoError(t, check())
	require.NoError(t, check("-listen=0.0.0.0:2551"))
}
