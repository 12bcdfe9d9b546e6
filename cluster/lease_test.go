package cluster_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestLeaseMajority(t *testing.T) {
	settings := func(store lease.Store) func(*clustertest.Config) {
		return func(c *clustertest.Config) {
			c.Downing = downing.LeaseMajority{StableAfter: 1500 * time.Millisecond, MinorityDelay: time.Second, ReleaseAfter: 3 * time.Second}
			c.Lease = cluster.Lease{Store: store, Name: "test"}
		}
	}
	owner := func(t *testing.T, store lease.Store) string {
		r, err := store.Get(context.Background(), "test")
		require.NoError(t, err)
		return r.Owner
	}
	t.Run("the larger side expels the other, and empties the record later", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			store := lease.NewMemory()
			w.Configure = settings(store)
			nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
			w.Stall(nodes[:3]...)
			w.AwaitUp(15*time.Second, nodes[:3]...)
			require.Regexp(t, `^expelled 0:.{6},.{6}$`, owner(t, store))
			for _, n := range nodes[3:] {
				<-n.Done()
				require.ErrorIs(t, n.Err(), cluster.ErrDowned)
			}
			<-time.After(7 * time.Second) // ReleaseAfter, and the time until the next read
			require.Empty(t, owner(t, store))
		})
	})
	t.Run("the smaller side has it already: that side goes on", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			store := lease.NewMemory()
			w.Configure = settings(store)
			nodes := w.Start("a:1", "b:1", "c:1")
			mine, err := lease.New(nodes[0].System(), store, lease.Settings{Name: "test", Owner: nodes[0].Self().String()})
			require.NoError(t, err)
			_, err = mine.Acquire(context.Background(), nil)
			require.NoError(t, err)
			w.Stall(nodes[0])
			for _, n := range nodes[1:] {
				<-n.Done()
				require.ErrorIs(t, n.Err(), cluster.ErrDowned)
				require.NotContains(t, n.Err().Error(), "lease store", "the store has answered")
			}
			w.AwaitUp(15*time.Second, nodes[0])
		})
	})
	t.Run("another member of the same side has it already: that side goes on", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			store := lease.NewMemory()
			w.Configure = settings(store)
			nodes := w.Start("a:1", "b:1", "c:1")
			other, err := lease.New(nodes[2].System(), store, lease.Settings{Name: "test", Owner: nodes[2].Self().String()})
			require.NoError(t, err)
			_, err = other.Acquire(context.Background(), nil)
			require.NoError(t, err)
			w.Stall(nodes[0])
			w.AwaitUp(15*time.Second, nodes[1:]...)
			<-nodes[0].Done()
			require.ErrorIs(t, nodes[0].Err(), cluster.ErrDowned)
		})
	})
	errDown := errors.New("connection refused")
	for name, c := range map[string]struct {
		fail func(*leasetest.Faulty)
		text string
	}{
		"refuses": {func(f *leasetest.Faulty) { f.Refuse(errDown) }, errDown.Error()},
		"hangs":   {func(f *leasetest.Faulty) { f.Hang(true) }, "no answer of the store within 5s"},
	} {
		t.Run("the store "+name+": every node names it as the reason for its end", func(t *testing.T) {
			inCluster(t, func(t *testing.T, w *clustertest.World) {
				store := leasetest.NewFaulty(lease.NewMemory())
				w.Configure = settings(store)
				nodes := w.Start("a:1", "b:1", "c:1")
				c.fail(store)
				w.Stall(nodes[0])
				for _, n := range nodes {
					<-n.Done()
					require.ErrorIs(t, n.Err(), cluster.ErrDowned)
					require.Equal(t, cluster.ExitDowned, cluster.ExitCode(n.Err()))
					require.Equal(t, name == "refuses", errors.Is(n.Err(), errDown))
					require.ErrorContains(t, n.Err(), "couldn't reach the lease store: "+c.text)
					<-n.System().Stopped().Done()
					require.Contains(t, n.System().StopReason(), "couldn't reach the lease store")
				}
			})
		})
	}
	t.Run("a failing store isn't blamed while all links work", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			store := leasetest.NewFaulty(lease.NewMemory())
			w.Configure = settings(store)
			nodes := w.Start("a:1", "b:1")
			store.Refuse(errDown)
			<-time.After(7 * time.Second)
			require.NoError(t, nodes[1].Down("b:1"))
			<-nodes[1].Done()
			require.ErrorIs(t, nodes[1].Err(), cluster.ErrDowned)
			require.NotErrorIs(t, nodes[1].Err(), errDown)
		})
	})
	t.Run("a strategy that needs a lease is refused without one", func(t *testing.T) {
		quiet := zerolog.Nop()
		sys, err := actor.NewSystem("x", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		_, err = cluster.Open(sys, cluster.Config{Downing: downing.LeaseMajority{}})
		require.ErrorContains(t, err, "Lease.Store is nil: set it to the store that all nodes share")
		_, err = cluster.Open(sys, cluster.Config{Downing: downing.LeaseMajority{}, Lease: cluster.Lease{Store: lease.NewMemory(), Name: "no name"}})
		require.ErrorContains(t, err, "letters, digits")
	})
}

// Two nodes that use real sockets and share a folder can no longer reach each other. The lease decides
// which of them survives.
func TestLeaseMajorityOverTCPAndFilesLeavesANodeAloneOrDowned(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	quiet := zerolog.Nop()
	dir := t.TempDir()
	var all []*cluster.Cluster
	var seeds []string
	for range 2 {
		store, err := lease.NewFiles(dir)
		require.NoError(t, err)
		soon := actor.PhaseConfig{Timeout: 100 * time.Millisecond} // at the end no other node is left to agree
		sys, err := actor.NewSystem("tcp", actor.Config{Logger: &quiet, Shutdown: map[actor.Phase]actor.PhaseConfig{
			actor.PhaseClusterLeave: soon, actor.PhaseClusterExiting: soon, actor.PhaseClusterExitingDone: soon,
		}})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(ctx)) }()
		cl, err := cluster.Start(ctx, sys, cluster.Config{
			Listen: "127.0.0.1:0", Seeds: seeds, Lease: cluster.Lease{Store: store},
			Downing: downing.LeaseMajority{StableAfter: time.Second},
		})
		require.NoError(t, err)
		if seeds == nil {
			seeds = []string{cl.Self().Addr}
		}
		all = append(all, cl)
	}
	all[0].Remote().Close() // as if its machine were gone: the other node hears nothing more
	alone := func(v membership.View) bool { return len(v.Members()) == 1 && v.SelfMember().Status == membership.Up }
	for range all[1].Events(ctx) {
		if alone(all[1].State()) {
			break
		}
	}
	require.NoError(t, ctx.Err())
	if all[1].Err() == nil {
		require.True(t, all[1].IsSingleMember())
		return
	}
	require.ErrorIs(t, all[1].Err(), cluster.ErrDowned, "the other node got the lease first")
}
