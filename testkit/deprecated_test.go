package testkit_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

func TestTogetherCallsAct(t *testing.T) {
	var kinds []actor.ActivityKind
	//lint:ignore SA1019 the field is what this test is about
	former := &actor.Observer{Act: func(a actor.Activity) { kinds = append(kinds, a.Kind) }}
	testkit.Together(former, &actor.Observer{}).Activity(actor.Activity{Kind: actor.ActivityStop})
	require.Equal(t, []actor.ActivityKind{actor.ActivityStop}, kinds)
}

type doubling struct{}

func (doubling) Receive(ctx *actor.Context, n int) { ctx.Reply(2 * n) }

func TestASoloKeepsItsName(t *testing.T) {
	solo := testkit.NewTypedSolo(t, func() actor.Receiver[int] { return doubling{} })
	require.Equal(t, "/user/solo", solo.PID().Path())
	answer, err := solo.Ask(21)
	require.NoError(t, err)
	require.Equal(t, 42, answer)
}
