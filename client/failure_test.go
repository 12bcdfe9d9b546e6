package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/stream"
)

const otherCustomer = "the card of another customer"

// failing is an actor that fails on every message.
type failing struct{}

func (failing) Receive(ctx *actor.Context, _ any) { ctx.Fail(errors.New(otherCustomer)) }

// The timeout of an ask explains why its entity isn't running. A handler may answer with that error.
func TestAClientDoesNotReadWhyAnEntityHasFailed(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		outside, node := newSystem(t, "outside"), w.Open("n:1")
		defer func() { require.NoError(t, outside.Stop(context.Background())) }()
		tills, err := sharding.Start(node, sharding.Config[any]{Name: "till", New: func(*sharding.Entity) actor.Receiver[any] { return failing{} }})
		require.NoError(t, err)
		_, err = node.System().Spawn("api", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				var err error
				for range 2 {
					soon, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
					_, err = actor.AskAs[string](soon, tills.Ref("1"), "pay")
					cancel()
				}
				ctx.Reply(actor.Failure{Err: err})
			})
		})
		require.NoError(t, err)
		_, err = gateway.Start(node.System(), gateway.Config{Listen: "n:2", Transport: w.Net.Node("n:2"), Allow: []gateway.Target{gateway.Actor("/user/api")}})
		require.NoError(t, err)
		w.AwaitUp(time.Minute)
		shop := start(t, w.Net, outside, client.Config{Contacts: []string{"n:2"}})
		for range 20 {
			_, err = actor.AskAs[string](t.Context(), client.Actor[string](shop, "/user/api"), "pay")
			require.NotContains(t, err.Error(), otherCustomer)
		}
		require.ErrorContains(t, err, "waits for the end of its backoff: see the log")
	})
}

func TestAClientDoesNotReadWhyTheOwnerOfAStreamHasFailed(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		for _, sys := range []*actor.System{p.inside, p.outside} {
			require.NoError(t, codec.Register[feed](sys.Registry(), "test.feed"))
		}
		p.spawn(t, "api", func(ctx *actor.Context) {
			if m, ok := ctx.Message().(feed); ok {
				stream.Reply(ctx, m, m.produce)
			} else {
				ctx.Fail(errors.New(otherCustomer))
			}
		})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		api, first := client.Actor[any](p.connect(t, client.Config{}), "/user/api"), true
		var failure error
		for _, failure = range stream.Ask(t.Context(), api, feed{Element: 1}, stream.Window{Elements: 8}) {
			if first {
				first = false
				api.Tell("fail")
			}
		}
		require.ErrorIs(t, failure, stream.ErrInterrupted)
		require.ErrorContains(t, failure, "after a failure: see the log")
	})
}
