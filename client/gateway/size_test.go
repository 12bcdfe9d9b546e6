package gateway_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestAPublicationThatIsTooLargeIsRefusedWhileAClientSubscribes(t *testing.T) {
	const news = pubsub.Topic[string]("news")
	var sys *actor.System
	cfg := gateway.Config{Allow: []gateway.Target{gateway.Subscribe(news)}}
	inBubble(t, cfg, func(ctx *actor.Context) { sys = ctx.System() }, func(t *testing.T, net *memnet.Network, _ *gateway.Gateway) {
		s := dial(net, "home:1")
		defer s.conn.Close(context.Canceled)
		subscription := core.Frame{Kind: core.Subscribe, Target: core.Target{Kind: core.Subscription, Name: "news"}, Actor: []byte("reader")}
		s.send(hello)
		s.send(subscription)
		s.send(core.Frame{Kind: core.Tell, Target: core.Target{Kind: core.Actor, Name: "/user/api"}, Body: encoded(t, "hello")})
		synctest.Wait()
		long := strings.Repeat("x", 2<<20)
		require.ErrorIs(t, news.Publish(sys, long), codec.ErrTooLarge)

		subscription.Kind = core.Unsubscribe
		s.send(subscription)
		synctest.Wait()
		require.NoError(t, news.Publish(sys, long))
	})
}
