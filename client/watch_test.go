package client_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
)

func TestManyWatchersShareOneWatchOfTheGateway(t *testing.T) {
	const count = 25_000
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "api", func(*actor.Context) {})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		ref := client.Actor[string](p.connect(t, client.Config{}), "/user/api")
		var terminated atomic.Int64
		watcher := actor.Func(func(ctx *actor.Context) {
			switch ctx.Message() {
			case "watch":
				ctx.Watch(ref)
			case "unwatch":
				ctx.Unwatch(ref)
			case actor.Terminated{Ref: ref.PID()}:
				terminated.Add(1)
			}
		})
		for i := range count {
			pid, err := p.outside.Spawn("", func() actor.Actor { return watcher })
			require.NoError(t, err)
			pid.Tell("watch")
			if i%2 == 0 {
				pid.Tell("unwatch")
			}
		}
		synctest.Wait()
		require.Zero(t, terminated.Load())
		p.inside.StopActor(p.inside.RefAt("", "/user/api"))
		synctest.Wait()
		require.EqualValues(t, count/2, terminated.Load())
	})
}
