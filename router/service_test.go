package router

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/testkit"
)

const greeters = receptionist.ServiceKey[any]("greeters")

func TestAGroupFollowsTheRegistrationsOfAService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		group := testkit.Must(Group(sys, "group", Service[any]{System: sys, Key: greeters}, RoundRobin{}))
		for _, ref := range echoes(sys, "a", "b") {
			require.NoError(t, greeters.Register(sys, actor.Narrow[any](ref)))
		}
		synctest.Wait()
		require.Equal(t, []string{"a", "b", "a"}, names(t, group, 3))
		sys.StopActor(sys.RefAt("", "/user/a"))
		synctest.Wait()
		require.Equal(t, []string{"b", "b"}, names(t, group, 2))
	})
}

// The test replaces the receptionist with a fake that knows several zones.
func TestAGroupWithAllZonesIncludesRouteesOfOtherZones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		refs := echoes(sys, "near", "far")
		zones := []receptionist.Zone[actor.PID]{{Name: "eu", Refs: refs[:1]}, {Name: "us", Refs: refs[1:]}}
		desk := testkit.Must(sys.Spawn("desk", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				m := ctx.Message().(receptionist.SubscribeService)
				ctx.Tell(m.Subscriber, m.Listing(receptionist.Found{Refs: refs[:1], Zones: zones}))
			})
		}))
		require.NoError(t, receptionist.Replace(sys, desk))
		own := testkit.Must(Group(sys, "own", Service[any]{System: sys, Key: greeters}, RoundRobin{}))
		all := testkit.Must(Group(sys, "all", Service[any]{System: sys, Key: greeters, AllZones: true}, RoundRobin{}))
		synctest.Wait()
		require.Equal(t, refs[:1], routees(t, own))
		require.ElementsMatch(t, refs, routees(t, all))
	})
}
