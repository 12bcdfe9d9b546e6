package gateway_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// deliveredBefore reads up to a frame of a kind, and returns the number of messages before that frame.
func (s *rawClient) deliveredBefore(kind core.Kind) (count int) {
	for f := s.next(); f.Kind != kind; f = s.next() {
		if f.Kind == core.Deliver {
			count++
		}
	}
	return count
}

func TestTheEndOfAWatchFollowsTheMessagesOfAFullMailbox(t *testing.T) {
	senders := make(chan actor.PID, 1)
	inBubble(t, gateway.Config{BufferMax: 16 << 10}, func(ctx *actor.Context) {
		if ctx.Message() == "stop" {
			ctx.Stop(ctx.Self())
			return
		}
		senders <- ctx.Sender()
	}, func(t *testing.T, net *memnet.Network, _ *gateway.Gateway) {
		api := core.Target{Kind: core.Actor, Name: "/user/api"}
		s := dial(net, "home:1")
		defer s.conn.Close(context.Canceled)
		s.send(hello)
		s.send(core.Frame{Kind: core.Watch, Number: 1, Target: api})
		s.send(core.Frame{Kind: core.Tell, Target: api, Actor: []byte("reader"), Body: encoded(t, "hello")})
		synctest.Wait()
		reader, sent := <-senders, 0
		s.hold <- struct{}{}
		for before := -1; sent > before; synctest.Wait() {
			for before = sent; reader.TryTell("x") == nil; {
				sent++
			}
		}
		s.send(core.Frame{Kind: core.Tell, Target: api, Body: encoded(t, "stop")})
		synctest.Wait()
		<-s.hold
		require.Equal(t, sent, s.deliveredBefore(core.Ended))
	})
}

// A client ignores the publications that follow the goodbye.
func TestAStoppingGatewaySendsWaitingPublicationsBeforeItsGoodbye(t *testing.T) {
	const news, count = pubsub.Topic[string]("news"), 200
	for _, inTime := range []bool{true, false} {
		t.Run(fmt.Sprint("in time: ", inTime), func(t *testing.T) {
			var sys *actor.System
			cfg := gateway.Config{BufferMax: 16 << 10, Allow: []gateway.Target{gateway.Subscribe(news)}}
			inBubble(t, cfg, func(ctx *actor.Context) { sys = ctx.System() }, func(t *testing.T, net *memnet.Network, g *gateway.Gateway) {
				s := dial(net, "home:1")
				defer s.conn.Close(context.Canceled)
				s.send(hello)
				s.send(core.Frame{Kind: core.Subscribe, Target: core.Target{Kind: core.Subscription, Name: "news"}, Actor: []byte("reader")})
				s.send(core.Frame{Kind: core.Tell, Target: core.Target{Kind: core.Actor, Name: "/user/api"}, Body: encoded(t, "hello")})
				synctest.Wait()
				s.hold <- struct{}{}
				for range count {
					require.NoError(t, news.Publish(sys, strings.Repeat("x", 20_000)))
				}
				ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
				defer cancel()
				closed := make(chan error, 1)
				go func() { closed <- g.Close(ctx) }()
				time.Sleep(time.Second)
				if !inTime {
					time.Sleep(2 * time.Second)
				}
				<-s.hold
				delivered := s.deliveredBefore(core.Goodbye)
				s.send(core.Frame{Kind: core.Goodbye})
				err := <-closed
				if inTime {
					require.NoError(t, err)
					require.Equal(t, count, delivered)
				} else {
					require.ErrorContains(t, err, "publications")
					require.EqualValues(t, count-delivered, sys.Dropped(actor.DropStopped))
				}
			})
		})
	}
}

func TestTellGivesUpWaitingWhileOtherSendersRefillTheMailbox(t *testing.T) {
	senders := make(chan actor.PID, 1)
	receive := func(ctx *actor.Context) { senders <- ctx.Sender() }
	inBubble(t, gateway.Config{BufferMax: 16 << 10}, receive, func(t *testing.T, net *memnet.Network, g *gateway.Gateway) {
		s := dial(net, "home:1")
		s.send(hello)
		api := core.Target{Kind: core.Actor, Name: "/user/api"}
		s.send(core.Frame{Kind: core.Tell, Target: api, Actor: []byte("reader"), Body: encoded(t, "hello")})
		reader, load := <-senders, any(strings.Repeat("x", 1000))
		refill := func(count int) {
			for range count {
				require.NoError(t, reader.TryTell(load))
			}
			synctest.Wait()
		}
		refill(60_000)
		var told atomic.Bool
		go func() {
			for range 20 { // a few messages pass the bound, so that the gateway can observe their sender
				reader.Tell("patient")
			}
			told.Store(true)
		}()
		synctest.Wait()
		read := func(seconds int) {
			for range seconds {
				refill(200)
				for range 100 {
					s.next()
				}
				s.send(core.Frame{Kind: core.Ping})
				time.Sleep(time.Second)
			}
		}
		read(55)
		early := told.Load()
		read(10)
		late, clients := told.Load(), g.Clients()
		for s.conn.Close(context.Canceled); len(s.frames) > 0; synctest.Wait() {
			for len(s.frames) > 0 {
				<-s.frames
			}
		}
		require.False(t, early, "Tell waits for a client that reads")
		require.True(t, late)
		require.Len(t, clients, 1)
	})
}
