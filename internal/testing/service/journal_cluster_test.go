package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
)

// branch describes a node whose accounts may be in a second journal.
type branch struct {
	main      persistence.Store
	own       persistence.Journal
	late      bool // if set, the entity types start after the node has joined
	types     int  // number of other entity types that start before the accounts, in the main store
	configure func(*clustertest.Config)
}

// join starts the node in the cluster of a:1, and gives it time to get shards.
func (b branch) join(t *testing.T, w *clustertest.World, addr string) (n *troupe.Node, accounts *troupe.Entities[Command]) {
	cl := w.Open(addr, func(c *clustertest.Config) {
		c.JoinLater, c.Seeds = true, nil
		if b.configure != nil {
			b.configure(c)
		}
	})
	if b.late {
		require.NoError(t, cl.Join("a:1"))
		w.Until("the node is Up", time.Minute, cl.Up().IsOpen)
	}
	n, err := troupe.Attach(cl, troupe.Backend{Store: b.main}, troupe.Settings{}, func(n *troupe.Node) (err error) {
		require.NoError(t, register(n))
		for i := range b.types {
			require.NoError(t, errOf(troupe.EventSourced(n, fmt.Sprint("type", i), Accounts{})))
		}
		var cfg troupe.EntityConfig[Account, Command]
		cfg.Persistence.Journal = b.own
		accounts, err = troupe.EventSourced(n, "account", Accounts{}, cfg)
		return err
	})
	require.NoError(t, err)
	if !b.late {
		require.NoError(t, cl.Join("a:1"))
	}
	time.Sleep(20 * time.Second)
	return n, accounts
}

// depositEverywhere adds 1 to many accounts, and checks their balances.
func depositEverywhere(t *testing.T, accounts *troupe.Entities[Command], want int) {
	t.Helper()
	for i := range 30 {
		account, err := actor.Ask(t.Context(), accounts.Ref(fmt.Sprint(i)), Change{By: 1})
		require.NoError(t, err)
		require.Equal(t, want, account.Balance)
	}
}

// inBothDirections runs a test with a release that moves the accounts out of the main store, and with its rollback.
func inBothDirections(t *testing.T, test func(t *testing.T, w *clustertest.World, running, added branch)) {
	for i, name := range []string{"to a second journal", "to the main store"} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				main := database{persistence.NewMemory(), "main"}
				both := []branch{{main: main}, {main: main, own: database{persistence.NewMemory(), "second"}}}
				test(t, w, both[i], both[1-i])
			})
		})
	}
}

func TestANodeThatMovesATypeCannotJoin(t *testing.T) {
	inBothDirections(t, func(t *testing.T, w *clustertest.World, running, added branch) {
		running.join(t, w, "a:1")
		n, _ := added.join(t, w, "b:1")
		require.ErrorIs(t, n.Cluster().Err(), cluster.ErrIncompatible)
		require.ErrorContains(t, n.Ready(), "troupe.journal.account")
	})
}

func TestAMemberThatMovesATypeGetsNoShards(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	crowded := func(c *clustertest.Config) {
		for i := range 108 {
			c.Membership.Settings = append(c.Membership.Settings, membership.Setting{Key: fmt.Sprint("key", i), Value: "value"})
		}
	}
	for name, types := range map[string]int{"the type starts after the join": 0, "the join has no room for the type": 5} {
		t.Run(name, func(t *testing.T) {
			inBothDirections(t, func(t *testing.T, w *clustertest.World, running, added branch) {
				running.types, added.types, added.late = types, types, types == 0
				running.configure, added.configure = crowded, crowded
				first, accounts := running.join(t, w, "a:1")
				depositEverywhere(t, accounts, 1)
				n, moved := added.join(t, w, "b:1")
				depositEverywhere(t, moved, 2)
				require.ErrorContains(t, n.Ready(), "Journal is")
				require.NoError(t, first.Ready())

				running.join(t, w, "c:1")
				w.Stop(first.Cluster()) // the coordinator moves to the node with the wrong journal
				time.Sleep(20 * time.Second)
				depositEverywhere(t, moved, 3)
				require.Empty(t, moved.Shards())
			})
		})
	}
}

func TestNodesThatReportTheSameJournalOrNoneShareAType(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		main := database{persistence.NewMemory(), "main"}
		lenient := func(c *clustertest.Config) { c.Membership.Compatibility = membership.Warn }
		for i, b := range []branch{{main: main}, {main: main, own: main}, {main: main.Store}, {main: database{main, "alias"}, configure: lenient}} {
			n, accounts := b.join(t, w, fmt.Sprintf("%c:1", 'a'+i))
			depositEverywhere(t, accounts, i+1)
			require.NoError(t, n.Ready())
			require.NotEmpty(t, accounts.Shards())
		}
	})
}
