package clusterrouter_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit"
)

func TestARouterWithoutRouteesIsReportedUntilItHasOneOrEnds(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"seed:1"}
		cl := w.Open("a:1", func(c *clustertest.Config) { c.Remote.Access.Spawn = []remote.Class{remote.Member} })
		sys := cl.System()
		faultsAfter := func(d time.Duration) (all string) {
			time.Sleep(d)
			for _, f := range component.FaultsOf(sys).Faults(component.RouterEmpty) {
				all += f.Name + ": " + f.Reason + "\n"
			}
			return all
		}
		testkit.Must(clusterrouter.Group(sys, "group", clusterrouter.GroupConfig{Cluster: cl, Paths: []string{"/user/squarer"}}, router.RoundRobin{}))
		testkit.Must(clusterrouter.Pool(sys, "pool", clusterrouter.PoolConfig{Cluster: cl, Kind: "squarer"}, router.RoundRobin{}))
		typo := testkit.Must(clusterrouter.Pool(sys, "typo", clusterrouter.PoolConfig{Cluster: cl, Kind: "squarer", Roles: []string{"comptue"}}, router.RoundRobin{}))
		require.Empty(t, faultsAfter(15*time.Second), "the node hasn't joined")

		w.Start("seed:1")
		require.Regexp(t, `^group .*no member has an actor at.*\npool .*no member can start.*\ntypo .*no member has the role "comptue".*\n$`, faultsAfter(15*time.Second))

		testkit.Must(sys.Spawn("squarer", actor.Of[Squarer]))
		require.NoError(t, cl.Remote().Offer("squarer", func(any) (func() actor.Actor, error) { return actor.Of[Squarer], nil }))
		sys.StopActor(typo)
		require.Empty(t, faultsAfter(40*time.Second))
	})
}
