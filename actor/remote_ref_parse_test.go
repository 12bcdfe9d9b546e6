package actor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

func TestTextForAnotherPlaceNeverLeadsToALocalActor(t *testing.T) {
	sys, err := actor.NewSystem("shop", actor.Config{})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(t.Context())) }()
	for text, want := range map[string]error{
		"troupe://10.0.0.2:2551/user/till":       actor.ErrBadName,
		"troupe://[::1]:2551/user/till":          actor.ErrBadName,
		"troupe://node-2.example/user/till":      actor.ErrBadName,
		"troupe://10.0.0.2:2551@shop/user/till":  actor.ErrBadAddress,
		"troupe://sh op@10.0.0.2:2551/user/till": actor.ErrBadName,
		"troupe://node-2/user/till":              actor.ErrBadAddress,
		"troupe://node-2/user/till#7":            actor.ErrBadAddress,
		"troupe://shop@/user/till":               actor.ErrBadAddress,
	} {
		_, err := sys.ParseRef(text)
		require.ErrorIs(t, err, want, text)
		require.ErrorContains(t, err, "troupe://system@host:port/path")
	}
	_, err = sys.ParseRef("troupe://shop/user/till")
	require.NoError(t, err)
}
