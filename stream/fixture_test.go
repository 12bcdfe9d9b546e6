package stream_test

import (
	"context"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit/memnet"
)

type (
	wantInts struct {
		stream.Yields[int]
		Count int
	}
	wantChunks struct{ stream.Yields[chunk] }
	wantAny    struct{ stream.Yields[any] }
	chunk      struct{ Data []byte }
	parcel     struct {
		Source stream.Source[int]
		Sink   stream.Sink[int]
	}
)

var errBroken = codec.NewError("test.Broken", "broken")

func registerTypes(reg *codec.Registry) error {
	return codec.RegisterAll(reg,
		codec.Named[wantInts]("test.wantInts"), codec.Named[wantChunks]("test.wantChunks"), codec.Named[wantAny]("test.wantAny"),
		codec.Named[chunk]("test.chunk"), codec.Named[parcel]("test.parcel"), codec.Named[stream.Source[int]]("test.Source"),
	)
}

// stage is a fixture with the system of the producers and that of the consumers, which may be the same.
type stage struct {
	*testing.T
	server, caller  *actor.System
	net             *memnet.Network
	systems         []*actor.System
	cfg             actor.Config
	ignoresFailures bool // remoting reports no silent node, as in a cluster
}

// anywhere runs a test within one system, and between two nodes.
func anywhere(t *testing.T, test func(s *stage)) {
	t.Run("local", func(t *testing.T) { locally(t, test) })
	t.Run("remote", func(t *testing.T) { remotely(t, test) })
}

func locally(t *testing.T, test func(s *stage)) {
	onStage(t, func(s *stage) {
		s.server = s.system()
		s.caller = s.server
		test(s)
	})
}

func remotely(t *testing.T, test func(s *stage)) {
	onStage(t, func(s *stage) {
		s.server, s.caller = s.node("server:1"), s.node("caller:1")
		test(s)
	})
}

// onStage runs a test in virtual time, and checks that its streams leave nothing behind.
func onStage(t *testing.T, test func(s *stage)) {
	synctest.Test(t, func(t *testing.T) {
		s := &stage{T: t, net: memnet.New()}
		defer func() {
			for _, sys := range s.systems {
				require.NoError(t, sys.Stop(context.Background()))
			}
		}()
		test(s)
		time.Sleep(40 * time.Second)
		for _, sys := range s.systems {
			s.requireNoStreams(sys)
		}
	})
}

func (s *stage) system() *actor.System {
	cfg, quiet := s.cfg, zerolog.Nop()
	cfg.Logger = &quiet
	sys, err := actor.NewSystem("test", cfg)
	require.NoError(s, err)
	require.NoError(s, registerTypes(sys.Registry()))
	s.systems = append(s.systems, sys)
	return sys
}

func (s *stage) node(addr string) *actor.System {
	sys := s.system()
	_, err := remote.Start(sys, remote.Config{Listen: addr, Transport: s.net.Node(addr), IgnoreFailures: s.ignoresFailures})
	require.NoError(s, err)
	return sys
}

func (s *stage) requireNoStreams(sys *actor.System) {
	synctest.Wait()
	for info := range sys.Tree() {
		require.False(s, strings.HasPrefix(info.Path, "/system/stream-"), "%s is left", info.Path)
	}
	stats := s.stats(sys)
	require.Zero(s, stats.Producers.Open.Load(), "open producers")
	require.Zero(s, stats.Consumers.Open.Load(), "open consumers")
}

func (s *stage) stats(sys *actor.System) *flow.Stats {
	stats, err := flow.StatsOf(sys)
	require.NoError(s, err)
	return stats
}

// serve starts an actor on the server, and returns the caller's ref to it.
func (s *stage) serve(receive func(ctx *actor.Context)) actor.PID {
	pid, err := s.server.Spawn("", func() actor.Actor { return actor.Func(receive) })
	require.NoError(s, err)
	return s.caller.RefOf(pid.Location())
}

// answering starts an actor that answers with a producer, fails on "fail", and stops on "stop".
func answering[T any](s *stage, produce stream.Producer[T]) actor.PID {
	return s.serve(func(ctx *actor.Context) {
		if request, ok := ctx.Message().(stream.Request[T]); ok {
			stream.Reply(ctx, request, produce)
		} else {
			obey(ctx)
		}
	})
}

func obey(ctx *actor.Context) {
	switch ctx.Message() {
	case "fail":
		ctx.Fail(errBroken)
	case "stop":
		ctx.Stop(ctx.Self())
	case "ping":
		ctx.Reply("pong")
	default:
		ctx.Unhandled()
	}
}

// travel returns v as the system to would receive it from the system from.
func travel[T any](s *stage, v T, from, to *actor.System) T {
	name, body, err := from.Registry().Encode(from.Scope(), nil, v)
	require.NoError(s, err)
	arrived, err := to.Registry().Decode(to.Scope(), name, body)
	require.NoError(s, err)
	return arrived.(T)
}

func upTo(n int) stream.Producer[int] {
	return stream.Values(func(yield func(int) bool) {
		for i := 0; i < n && yield(i); i++ {
		}
	})
}

func numbers(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// counter is an endless producer that records its progress, and why its context was cancelled.
type counter struct {
	sent  atomic.Int64
	ended chan error
}

func newCounter() *counter { return &counter{ended: make(chan error, 1)} }

func (c *counter) produce(ctx context.Context, send func(int) error) error {
	for send(int(c.sent.Load())) == nil {
		c.sent.Add(1)
	}
	<-ctx.Done()
	c.ended <- context.Cause(ctx)
	return nil
}

// drain returns the elements of a sequence, and its error, which must be its last pair.
func drain[T any](t testing.TB, seq iter.Seq2[T, error]) (all []T, failure error) {
	for v, err := range seq {
		require.NoError(t, failure, "a pair follows an error")
		failure = err
		if err == nil {
			all = append(all, v)
		}
	}
	return all, failure
}

// interrupting calls interrupt at the first element of an endless stream, and returns the stream's error.
func interrupting(t testing.TB, seq iter.Seq2[int, error], interrupt func()) error {
	next := 0
	for v, err := range seq {
		if err != nil {
			return err
		}
		require.Equal(t, next, v)
		next++
		if next == 1 {
			interrupt()
			synctest.Wait()
		}
	}
	t.Fatal("the stream has ended silently")
	return nil
}

var narrow = stream.Window{Elements: 8}
