package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestEachUnregisteredTypeGetsOneWarningOnBothSides(t *testing.T) {
	type (
		told     struct{}
		asked    struct{}
		answered struct{}
		pushed   struct{}
	)
	synctest.Test(t, func(t *testing.T) {
		logs := testkit.NewLogs(t)
		logged := func(name string) *actor.System {
			sys, err := actor.NewSystem(name, actor.Config{Logger: logs.Logger()})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
			return sys
		}
		p := pair{memnet.New(), logged("inside"), logged("outside")}
		p.spawn(t, "api", func(ctx *actor.Context) { ctx.Reply(map[any]any{"ask": answered{}, "tell": pushed{}}[ctx.Message()]) })
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		api, listener := client.Actor[any](p.connect(t, client.Config{}), "/user/api"), testkit.NewProbe(t, p.outside)
		for range 3 {
			api.Tell(told{})
			listener.Tell(api, "tell")
			for _, request := range []any{asked{}, "ask"} {
				_, err := actor.AskAs[string](t.Context(), api, request)
				require.ErrorContains(t, err, "not registered")
			}
		}
		time.Sleep(time.Second)
		require.Equal(t, 4, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "message can't be sent to another node"}))
		for _, name := range []string{"told", "asked", "answered", "pushed"} {
			require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "client_test." + name}), name)
		}
	})
}
