package service_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// readSide is a service with several projections. Nodes with the role "unready" never become ready.
type readSide struct {
	*simtest.World
	service *troupetest.Simulation
	refs    map[string][]actor.Ref[projection.Command] // keyed by node address
	fault   error                                      // the error that the handlers return
}

func newReadSide(w *simtest.World, projections int) *readSide {
	w.SetSwarm(simtest.Swarm{LatencyBase: time.Millisecond})
	s := &readSide{World: w, refs: map[string][]actor.Ref[projection.Command]{}}
	s.service = troupetest.Simulate(w, func(n *troupe.Node) error {
		if n.HasRole("unready") {
			n.Cluster().ReadyWhen("test", func() error { return errors.New("a wrong key") })
		}
		if err := register(n); err != nil {
			return err
		}
		accounts, err := troupe.EventSourcedFunc(n, "account", func(*troupe.Entity) Accounts { return Accounts{} })
		if err != nil {
			return err
		}
		for i := range projections {
			ref, err := troupe.Projection(n, fmt.Sprint("view", i), accounts, func(context.Context, []projection.Event) error { return s.fault })
			if err != nil {
				return err
			}
			s.refs[n.System().Addr()] = append(s.refs[n.System().Addr()], ref)
		}
		return n.Serve(routes(accounts))
	})
	return s
}

// awaitShares waits until each node runs the number of projections given in want. It fails if a
// projection ever runs twice.
func (s *readSide) awaitShares(nodes []*simtest.Node, want ...int) {
	var shares []int
	for range 200 {
		s.Run(200 * time.Millisecond)
		shares = nil
		seen := map[string]bool{}
		for _, n := range nodes {
			running := projection.Running(n.System())
			for _, p := range running {
				require.False(s.T(), seen[p.Name], "%s runs twice", p.Name)
				seen[p.Name] = true
			}
			shares = append(shares, len(running))
		}
		if slices.Equal(shares, want) {
			return
		}
	}
	require.Equal(s.T(), want, shares)
}

func TestProjectionsAreSpreadOverTheNodesThatHaveBeenReady(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newReadSide(w, 6)
		nodes := []*simtest.Node{s.service.Add("a", "unready")}
		s.awaitShares(nodes, 6)
		nodes = append(nodes, s.service.Add("b"), s.service.Add("c"))
		s.awaitShares(nodes, 0, 3, 3)
		nodes = append(nodes, s.service.Add("d"))
		s.awaitShares(nodes, 0, 2, 2, 2)
		w.Until("b has left", time.Minute, w.Stop(nodes[1]))
		nodes = slices.Delete(nodes, 1, 2)
		s.awaitShares(nodes, 0, 3, 3)
		nodes[0].Do(func() {
			for _, ref := range s.refs[nodes[0].Addr()] {
				_, err := actor.Ask(context.Background(), ref, projection.GetStatus{})
				require.NoError(w.T(), err)
			}
		})
	})
}

func TestAWaitForEventsFollowsAProjectionThatMoves(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newReadSide(w, 2)
		s.fault = errors.New("the index is down")
		a := s.service.Add("a")
		s.awaitShares([]*simtest.Node{a}, 2)
		require.Equal(w.T(), http.StatusOK, s.service.Request(a, "POST", "/accounts/ada", "by=5").Status)
		caughtUp := 0
		for _, ref := range s.refs[a.Addr()] {
			a.Do(func() {
				answer := a.System().Promise(5*time.Minute, func(_ any, err error) {
					if err != nil {
						w.Failf("the wait has failed: %v", err)
					}
					caughtUp++
				})
				require.NoError(w.T(), ref.TellFrom(projection.CatchUp{}, answer))
			})
		}
		s.awaitShares([]*simtest.Node{a, s.service.Add("b")}, 1, 1)
		s.fault = nil
		w.Until("both have caught up", 2*time.Minute, simtest.That(func() bool { return caughtUp == 2 }))
	})
}
