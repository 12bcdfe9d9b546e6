package client_test

import (
	"context"
	"iter"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit"
)

type (
	// feed asks for Count copies of Element, or for endless copies.
	feed struct {
		stream.Yields[any]
		Element any
		Count   int
	}
	streamRefs struct {
		Source stream.Source[any]
		Sink   stream.Sink[any]
	}
)

func (f feed) produce(_ context.Context, send func(any) error) (err error) {
	for i := 0; err == nil && (i < f.Count || f.Count == 0); i++ {
		err = send(f.Element)
	}
	return err
}

func count(elements iter.Seq2[any, error]) (n int, err error) {
	for _, err = range elements {
		if err == nil {
			n++
		}
	}
	return n, err
}

// streaming has a client whose gateway forwards requests to an actor on a node without a gateway.
type streaming struct {
	pair
	far     *actor.System
	gateway *gateway.Gateway
	client  *client.Client
	api     actor.PID
	ended   chan error // the results of the actor's producers and consumers
}

func withStreams(t *testing.T, cfg gateway.Config, test func(t *testing.T, s *streaming)) {
	inBubble(t, func(t *testing.T, p pair) {
		s := &streaming{pair: p, far: newSystem(t, "inside"), ended: make(chan error, 2000)}
		defer func() { require.NoError(t, s.far.Stop(context.Background())) }()
		for _, sys := range []*actor.System{p.inside, p.outside, s.far} {
			require.NoError(t, codec.RegisterAll(sys.Registry(), codec.Named[feed]("test.feed"), codec.Named[streamRefs]("test.streamRefs")))
		}
		for addr, sys := range map[string]*actor.System{"near:1": p.inside, "far:1": s.far} {
			testkit.Must(remote.Start(sys, remote.Config{Listen: addr, Transport: p.net.Node(addr)}))
		}
		far := p.inside.RefOf(testkit.Must(s.far.Spawn("", func() actor.Actor { return s })).Location())
		p.spawn(t, "api", func(ctx *actor.Context) { ctx.Forward(far) })
		cfg.Allow = []gateway.Target{gateway.Actor("/user/api")}
		s.gateway, s.client = p.serve(t, cfg), p.connect(t, client.Config{})
		s.api = client.Actor[any](s.client, "/user/api")
		test(t, s)
	})
}

func (s *streaming) Receive(ctx *actor.Context) {
	report := func(err error) error { s.ended <- err; return err }
	switch m := ctx.Message().(type) {
	case feed:
		stream.Reply(ctx, m, func(ctx context.Context, send func(any) error) error { return report(m.produce(ctx, send)) })
	case streamRefs: // copies from the client's Source to the client's Sink
		actor.Go(ctx, func(ctx context.Context) (any, error) {
			return nil, report(m.Sink.Send(ctx, stream.From(func(ctx context.Context) iter.Seq2[any, error] { return m.Source.All(ctx) })))
		}, func(any, error) {})
	case string:
		ctx.Reply(streamRefs{
			testkit.Must(stream.NewSource(ctx, ctx.System(), feed{Element: m, Count: 100}.produce)),
			testkit.Must(stream.NewSink(ctx, ctx.System(), func(ctx context.Context, all stream.Flow[any]) error { _, err := count(all(ctx)); return report(err) })),
		})
	default:
		ctx.Reply(m)
	}
}

func TestStreamsOfAClientLeaveNothingInTheGateway(t *testing.T) {
	withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
		require.NotContains(t, s.inside.Registry().Schema(), "troupe.stream", "a gateway without streams")
		testkit.Must(actor.AskAs[int](t.Context(), s.api, 1))
		synctest.Wait() // for actors that are still starting
		before := s.inside.Actors()
		for range 20 {
			require.Equal(t, 500, testkit.Must(count(stream.Ask(t.Context(), s.api, feed{Element: "x", Count: 500}, stream.Window{Elements: 100}))))
			require.NoError(t, <-s.ended)
			for range stream.Ask(t.Context(), s.api, feed{Element: 1}, stream.Window{Elements: 100}) {
				break
			}
			require.ErrorIs(t, <-s.ended, stream.ErrCanceled)
		}
		time.Sleep(time.Second)
		require.Equal(t, before, s.inside.Actors())
		require.NoError(t, s.client.Close(t.Context()))
	})
}

func TestStreamRefsTravelToAndFromAClient(t *testing.T) {
	withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
		theirs := testkit.Must(actor.AskAs[streamRefs](t.Context(), s.api, "refs"))
		require.NoError(t, theirs.Sink.Send(t.Context(), stream.From(func(ctx context.Context) iter.Seq2[any, error] { return theirs.Source.All(ctx) })))
		require.NoError(t, <-s.ended)

		own := testkit.Must(stream.NewSource(t.Context(), s.outside, feed{Element: 1, Count: 100}.produce))
		for _, source := range []stream.Source[any]{own, testkit.Must(actor.AskAs[streamRefs](t.Context(), s.api, "sent back")).Source} {
			counted := make(chan int, 1)
			s.api.Tell(streamRefs{source, testkit.Must(stream.NewSink(t.Context(), s.outside, func(ctx context.Context, all stream.Flow[any]) error {
				n, err := count(all(ctx))
				counted <- n
				return err
			}))})
			require.NoError(t, <-s.ended)
			require.Equal(t, 100, <-counted)
		}
		time.Sleep(time.Second)
		for info := range s.inside.Tree() {
			require.NotContains(t, info.Path, "/system/client-", "a tunnel is left")
		}
	})
}

func TestRefsInElementsAreTranslated(t *testing.T) {
	withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
		own := testkit.NewProbe(t, s.outside).PID()
		for element, err := range stream.Ask(t.Context(), s.api, feed{Element: own, Count: 3}) {
			require.NoError(t, err)
			require.Equal(t, own, element)
		}
	})
}

func TestElementsOfAClientNeedItsPermissions(t *testing.T) {
	withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
		sink := testkit.Must(actor.AskAs[streamRefs](t.Context(), s.api, "refs")).Sink
		require.ErrorIs(t, sink.Send(t.Context(), feed{Element: actor.PoisonPill{}, Count: 1}.produce), codec.ErrDenied)
		require.ErrorIs(t, <-s.ended, codec.ErrDenied)
	})
}

func TestAnEndpointThatAClientMakesUpGetsNoTrust(t *testing.T) {
	withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
		madeUp := s.outside.RefOf(actor.Location{System: "inside", Addr: "elsewhere:1", UID: 7, ID: 7, Path: "/system/" + flow.EndpointName([2]uint64{})})
		echoed := testkit.Must(actor.AskAs[actor.PID](t.Context(), s.api, madeUp))
		at, ok := core.TargetOfRef(echoed.Location())
		require.True(t, ok)
		require.Equal(t, "near:1", at.Addr, "the gateway would dial the address")
	})
}

func TestManyStreamsDoNotOverflowTheGateway(t *testing.T) {
	withStreams(t, gateway.Config{BufferMax: 64 << 10}, func(t *testing.T, s *streaming) {
		var streams sync.WaitGroup
		for range 8 {
			streams.Go(func() {
				if n, err := count(stream.Ask(t.Context(), s.api, feed{Element: strings.Repeat("x", 1000), Count: 300})); n != 300 || err != nil {
					t.Errorf("%d elements: %v", n, err)
				}
			})
		}
		streams.Wait()
		for range stream.Ask(t.Context(), s.api, feed{Element: strings.Repeat("x", 1000)}) {
			synctest.Wait()
			sent := testkit.Must(flow.StatsOf(s.far)).Producers.Elements.Load() - 8*300
			require.LessOrEqual(t, sent, uint64(33), "half of BufferMax")
			break
		}
	})
}

func TestAnElementThatIsTooLargeForAClientIsAnError(t *testing.T) {
	withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
		type large struct{ Data []byte }
		for _, sys := range []*actor.System{s.inside, s.outside, s.far} {
			require.NoError(t, codec.Register[large](sys.Registry(), "test.large", codec.MaxSize(4<<20)))
		}
		produce := feed{Element: large{make([]byte, 2<<20)}, Count: 1}.produce
		began := time.Now()
		require.ErrorIs(t, testkit.Must(actor.AskAs[streamRefs](t.Context(), s.api, "refs")).Sink.Send(t.Context(), produce), codec.ErrTooLarge)

		s.spawn(t, "large", func(ctx *actor.Context) { stream.Reply(ctx, feed{}, produce) })
		require.NoError(t, s.gateway.Close(t.Context()))
		s.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/large")}})
		_, err := count(stream.Ask(t.Context(), client.Actor[any](s.client, "/user/large"), feed{}))
		require.ErrorIs(t, err, codec.ErrTooLarge)
		require.Less(t, time.Since(began), 5*time.Second)
	})
}

func TestTheEndOfTheConnectionInterruptsBothEnds(t *testing.T) {
	for name, end := range map[string]func(s *streaming) error{
		"the gateway stops":     func(s *streaming) error { return s.gateway.Close(context.Background()) },
		"the client closes":     func(s *streaming) error { return s.client.Close(context.Background()) },
		"the connection breaks": func(s *streaming) error { s.net.Break(home, "gate:1"); return nil },
	} {
		withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
			began, first := time.Now(), true
			var failure error
			for _, failure = range stream.Ask(t.Context(), s.api, feed{Element: 1}, stream.Window{Elements: 8}) {
				if first {
					first = false
					require.NoError(t, end(s), name)
				}
			}
			require.ErrorIs(t, failure, stream.ErrInterrupted, name)
			require.ErrorIs(t, <-s.ended, stream.ErrInterrupted, name)
			require.Less(t, time.Since(began), 3*time.Second, name)
			require.NoError(t, s.client.Close(t.Context()), "no told message was lost")
		})
	}
}

func TestTheStreamBeyondTheLimitOfAClientIsToldSo(t *testing.T) {
	short.Skip(t, "it is a stress test")
	withStreams(t, gateway.Config{}, func(t *testing.T, s *streaming) {
		for open := 0; ; open++ {
			next, stop := iter.Pull2(stream.Ask(t.Context(), s.api, feed{Element: "x"}, stream.Window{Elements: 1}))
			defer stop()
			if _, err, _ := next(); err != nil {
				require.Equal(t, 1000, open)
				require.ErrorIs(t, err, actor.ErrOverloaded)
				require.ErrorContains(t, err, "each open stream counts")
				require.NotContains(t, err.Error(), "memory")
				return
			}
			require.Less(t, open, 1000)
		}
	})
}
