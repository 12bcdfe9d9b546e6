package bank_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestRepeatedMessagesCountOnce(t *testing.T) {
	order := Order{Teller: "t", Number: 1, To: "b", Amount: 5}
	credit := Credit{From: "c", Number: 3, Amount: 7}
	played := persistencetest.Play(t, Account{id: "a"}, []Command{order, order, credit, credit, Confirm{Number: 1}, Confirm{Number: 1}, Order{Amount: -1}}...)
	require.Equal(t, []Event{Paid{Teller: "t", Number: 1, To: "b", Amount: 5}, Received(credit), Confirmed{}}, played.Events)
	require.Equal(t, 2, played.State.Balance)
	require.Empty(t, played.State.Open)
}

// One of three nodes with accounts is cut off from all others in the middle of the work.
func TestNoMoneyIsLostWithANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, accounts := memnet.New(), persistence.NewMemory()
		start := func(addr string, s store) *node {
			n, err := open(cluster.Config{
				Listen: addr, Seeds: []string{"front:1"}, Remote: remote.Config{Transport: network.Node(addr)},
			}, s, testkit.Slog(t))
			require.NoError(t, err)
			return n
		}
		nodes := []*node{start("front:1", nil)}
		for _, addr := range []string{"a:1", "b:1", "c:1"} {
			nodes = append(nodes, start(addr, accounts))
		}
		defer func() {
			var ended sync.WaitGroup
			for _, n := range nodes {
				ended.Go(func() { _ = n.Stop() })
			}
			ended.Wait()
		}()

		bank := newTellers(nodes[0].Accounts, 10, 100*time.Millisecond)
		bank.workDuring(t, 4, func() {
			time.Sleep(5 * time.Second)
			for _, other := range []string{"front:1", "a:1", "c:1"} {
				network.Cut("b:1", other)
			}
			before := bank.transfers.Load()
			time.Sleep(30 * time.Second)
			require.Greater(t, bank.transfers.Load(), before+100, "the others go on")
		})
	})
}
