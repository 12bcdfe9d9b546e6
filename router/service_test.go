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
