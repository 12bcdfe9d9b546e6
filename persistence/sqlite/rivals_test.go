package sqlite_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// rivals runs nodes of one service in virtual time. They don't ask the database before they form a
// cluster, so only fencing separates two clusters on one file.
type rivals struct {
	ctx   context.Context
	net   *memnet.Network
	url   string
	nodes sync.WaitGroup
}

func withRivals(t *testing.T, test func(t *testing.T, r *rivals)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r := &rivals{ctx: ctx, net: memnet.New(), url: filepath.Join(t.TempDir(), "a.db")}
		defer r.nodes.Wait()
		defer cancel()
		test(t, r)
	})
}

// pass advances time by d, and lets the nodes finish the work that is then due.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// start runs a node for some seconds, and returns the channel of its result. If writer is true, the
// node claims an id in the journal.
func (r *rivals) start(addr, url string, writer bool, seeds ...string) chan error {
	s := &troupe.Settings{}
	s.Cluster.Listen, s.Cluster.Advertise, s.Cluster.Seeds, s.Cluster.Remote.Transport = addr, addr, seeds, r.net.Node(addr)
	s.Management.Listen, s.HTTP.Listen, s.System.Logger = troupe.None, troupe.None, slog.New(slog.DiscardHandler)
	s.Store.URL, s.Store.Owner = url, "shop"
	o := troupe.Options{Loaded: true, Settings: s, Drivers: []persistence.Driver{drivertest.WithoutLeases{Driver: sqlite.Driver{}}}}
	ended := make(chan error, 1)
	r.nodes.Go(func() {
		ended <- troupe.Run(r.ctx, "shop", o, func(n *troupe.Node) error {
			if !writer {
				return nil
			}
			return n.OnUp(func(ctx context.Context) error {
				_, err := n.Backend().Store.Claim(ctx, "cart", actor.Epoch{Cluster: uint64(n.Cluster().State().Created)})
				return err
			})
		})
	})
	pass(3 * time.Second)
	return ended
}

func TestAnIdleClusterThatIsFencedEndsWhenItMeetsTheNewerOne(t *testing.T) {
	withRivals(t, func(t *testing.T, r *rivals) {
		front, back := r.start("a:1", troupe.None, false, "a:1"), r.start("b:1", r.url, false, "a:1", "y:1")
		r.net.Stall("b:1", "y:1")
		newer := r.start("y:1", r.url, true, "y:1")
		require.Empty(t, back)
		r.net.Heal("b:1", "y:1")
		pass(25 * time.Second)
		require.Len(t, front, 1)
		require.ErrorIs(t, <-front, cluster.ErrSuperseded)
		require.Len(t, back, 1)
		require.Empty(t, newer)
	})
}

func TestANodeEndsTheFencedClusterThatItJoins(t *testing.T) {
	withRivals(t, func(t *testing.T, r *rivals) {
		front := r.start("a:1", troupe.None, false, "a:1")
		r.start("y:1", r.url, true, "y:1")
		back := r.start("b:1", r.url, false, "a:1")
		require.Len(t, back, 1)
		err := <-back
		require.ErrorIs(t, err, persistence.ErrFenced)
		require.Equal(t, cluster.ExitError, troupe.ExitCode(err))
		require.Len(t, front, 1)
		require.ErrorContains(t, <-front, "the journal of b:1")
	})
}

func TestANodeWithACopyOfTheJournalEndsOnlyItself(t *testing.T) {
	withRivals(t, func(t *testing.T, r *rivals) {
		members := []chan error{r.start("a:1", r.url, true, "a:1"), r.start("f:1", troupe.None, false, "a:1")}
		copied := t.TempDir()
		require.NoError(t, os.CopyFS(copied, os.DirFS(filepath.Dir(r.url))))
		copyURL := filepath.Join(copied, filepath.Base(r.url))
		r.start("staging:1", copyURL, true, "staging:1")
		newcomer := r.start("x:1", copyURL, false, "a:1")
		pass(30 * time.Second)
		require.Len(t, newcomer, 1)
		require.ErrorIs(t, <-newcomer, persistence.ErrFenced)
		for _, ended := range members {
			require.Empty(t, ended)
		}
	})
}

func TestAnIdleClusterThatIsFencedEndsAfterANewcomerHasLeft(t *testing.T) {
	withRivals(t, func(t *testing.T, r *rivals) {
		nodes := []chan error{r.start("a:1", r.url, false, "a:1"), r.start("f:1", troupe.None, false, "a:1")}
		r.start("y:1", r.url, true, "y:1")
		nodes = append(nodes, r.start("x:1", r.url, false, "a:1"))
		pass(30 * time.Second)
		for _, ended := range nodes {
			require.Len(t, ended, 1)
		}
	})
}
