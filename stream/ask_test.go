package stream_test

import (
	"context"
	"errors"
	"iter"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit"
)

func TestElementsArriveInOrder(t *testing.T) {
	anywhere(t, func(s *stage) {
		ref := s.serve(func(ctx *actor.Context) {
			request := ctx.Message().(wantInts)
			stream.Reply(ctx, request, upTo(request.Count))
		})
		for _, try := range []struct {
			count  int
			window stream.Window
		}{{0, narrow}, {1, narrow}, {100, stream.Window{Elements: 1}}, {100, stream.Window{Bytes: 1}}, {40_000, stream.Window{}}} {
			got, err := drain(s, stream.Ask(s.Context(), ref, wantInts{Count: try.count}, try.window))
			require.NoError(s, err)
			require.True(s, slices.Equal(numbers(try.count), got), "%+v", try)
		}
		s.requireNoStreams(s.server)
		for _, side := range []*flow.SideStats{&s.stats(s.server).Producers, &s.stats(s.caller).Consumers} {
			require.EqualValues(s, 40_201, side.Elements.Load())
			require.EqualValues(s, 5, side.Ended[flow.Completed].Load())
		}
		require.Zero(s, s.server.Dropped(actor.DropStopped)+s.caller.Dropped(actor.DropStopped), "dead letters")
	})
}

func TestElementsOfAnInterfaceTypeKeepTheirTypes(t *testing.T) {
	anywhere(t, func(s *stage) {
		want := []any{1, 2, "three", chunk{make([]byte, 300<<10)}, chunk{[]byte{5}}, 6}
		got, err := drain(s, stream.Ask(s.Context(), answering(s, stream.Values(slices.Values(want))), wantAny{}))
		require.NoError(s, err)
		require.Equal(s, want, got)
	})
}

func TestASlowConsumerHoldsTheProducerBackButNotItsActor(t *testing.T) {
	anywhere(t, func(s *stage) {
		c := newCounter()
		ref := answering(s, c.produce)
		for v, err := range stream.Ask(s.Context(), ref, wantInts{}, narrow) {
			require.NoError(s, err)
			time.Sleep(10 * time.Second)
			require.LessOrEqual(s, int(c.sent.Load()), v+narrow.Elements)
			_, err = actor.AskAs[string](s.Context(), ref, "ping")
			require.NoError(s, err)
			if v == 20 {
				break
			}
		}
		require.ErrorIs(s, <-c.ended, stream.ErrCanceled)
		s.requireNoStreams(s.server)
	})
}

func TestTheWindowIsBoundedInBytes(t *testing.T) {
	anywhere(t, func(s *stage) {
		c := newCounter()
		ref := answering(s, func(ctx context.Context, send func(chunk) error) error {
			return c.produce(ctx, func(int) error { return send(chunk{make([]byte, 100<<10)}) })
		})
		for range stream.Ask(s.Context(), ref, wantChunks{}) {
			synctest.Wait()
			require.EqualValues(s, 11, c.sent.Load(), "1 MiB, and the element that exceeds it")
			break
		}
	})
}

func TestAnElementOfASlowProducerDoesNotWait(t *testing.T) {
	anywhere(t, func(s *stage) {
		began := time.Now()
		ref := answering(s, func(_ context.Context, send func(int) error) error {
			for i := 1; i <= 3; i++ {
				time.Sleep(2 * time.Minute) // longer than the ask timeout, and than failure detection
				_ = send(i)
			}
			return nil
		})
		count := 0
		for v, err := range stream.Ask(s.Context(), ref, wantInts{}) {
			require.NoError(s, err)
			require.InDelta(s, time.Duration(v)*2*time.Minute, time.Since(began), float64(time.Millisecond))
			count++
		}
		require.Equal(s, 3, count)
	})
}

func TestSendIsSafeForConcurrentUse(t *testing.T) {
	anywhere(t, func(s *stage) {
		ref := answering(s, func(_ context.Context, send func(int) error) error {
			var workers sync.WaitGroup
			for i := range 50 {
				workers.Go(func() { _ = send(i) })
			}
			workers.Wait()
			return nil
		})
		got, err := drain(s, stream.Ask(s.Context(), ref, wantInts{}, narrow))
		require.NoError(s, err)
		require.ElementsMatch(s, numbers(50), got)
	})
}

func TestTheFailureOfAProducerFollowsItsElements(t *testing.T) {
	anywhere(t, func(s *stage) {
		for want, fail := range map[string]func() error{
			"broken":         func() error { return errBroken },
			"panic: ouch":    func() error { panic("ouch") },
			"runtime.Goexit": func() error { runtime.Goexit(); return nil },
		} {
			ref := answering(s, stream.From(func(context.Context) iter.Seq2[int, error] {
				return func(yield func(int, error) bool) { _ = yield(0, nil) && yield(1, nil) && yield(2, fail()) }
			}))
			got, err := drain(s, stream.Ask(s.Context(), ref, wantInts{}))
			require.Equal(s, []int{0, 1}, got)
			require.ErrorContains(s, err, want)
			require.Equal(s, want == "broken", errors.Is(err, errBroken))
		}
		require.Zero(s, s.server.Failures(), "no actor has failed")
	})
}

func TestARequestWithoutAStreamEndsTheLoopAtOnce(t *testing.T) {
	anywhere(t, func(s *stage) {
		stopped := s.serve(obey)
		stopped.Tell("stop")
		began := time.Now()
		for want, ref := range map[error]actor.PID{
			errBroken:            s.serve(func(ctx *actor.Context) { ctx.Reply(actor.Failure{Err: errBroken}) }),
			stream.ErrUnhandled:  s.serve(obey),
			actor.ErrDeadLetter:  stopped,
			actor.ErrNoRecipient: {},
		} {
			_, err := drain(s, stream.Ask(s.Context(), ref, wantInts{}))
			require.ErrorIs(s, err, want)
		}
		for _, answer := range []any{7, stopped} {
			_, err := drain(s, stream.Ask(s.Context(), s.serve(func(ctx *actor.Context) { ctx.Reply(answer) }), wantInts{}))
			require.ErrorContains(s, err, "not a stream")
		}
		require.Less(s, time.Since(began), time.Second)

		_, err := drain(s, stream.Ask(s.Context(), s.serve(func(*actor.Context) {}), wantInts{}))
		require.ErrorIs(s, err, actor.ErrTimeout)
	})
}

func TestBadArgumentsAreErrors(t *testing.T) {
	locally(t, func(s *stage) {
		ref := answering(s, upTo(1))
		for want, seq := range map[string]iter.Seq2[int, error]{
			"Window.Elements is -1":         stream.Ask(s.Context(), ref, wantInts{}, stream.Window{Elements: -1}),
			"Window.Bytes is 1073741824":    stream.Ask(s.Context(), ref, wantInts{}, stream.Window{Bytes: 1 << 30}),
			"an option of NewSource":        stream.Ask(s.Context(), ref, wantInts{}, stream.ExpireAfter(time.Second)),
			"an option is nil":              stream.Ask(s.Context(), ref, wantInts{}, nil),
			"wantInts is not a string":      stream.Ask(s.Context(), actor.Narrow[string](ref), wantInts{}),
			"Reply: the function is nil":    stream.Ask(s.Context(), answering[int](s, nil), wantInts{}),
			"Source: ref refers to nobody:": stream.Source[int]{}.All(s.Context()),
		} {
			_, err := drain(s, seq)
			require.ErrorContains(s, err, want)
		}
	})
}

func TestTheEndOfTheContextStopsTheProducerWhileTheLoopBlocks(t *testing.T) {
	anywhere(t, func(s *stage) {
		c := newCounter()
		ctx, cancel := context.WithCancelCause(s.Context())
		err := interrupting(s, stream.Ask(ctx, answering(s, c.produce), wantInts{}, narrow), func() {
			cancel(errBroken)
			cause := <-c.ended
			require.ErrorIs(s, cause, stream.ErrCanceled)
			require.ErrorIs(s, cause, errBroken)
		})
		require.ErrorIs(s, err, errBroken)
	})
}

func TestADeadlineLimitsTheWholeStream(t *testing.T) {
	anywhere(t, func(s *stage) {
		ref := answering(s, func(ctx context.Context, _ func(int) error) error { <-ctx.Done(); return nil })
		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		_, err := drain(s, stream.Ask(ctx, ref, wantInts{}))
		require.ErrorIs(s, err, actor.ErrTimeout)
		require.Equal(s, time.Minute, time.Since(began))
	})
}

func TestAPanicInTheLoopStopsTheProducer(t *testing.T) {
	anywhere(t, func(s *stage) {
		c := newCounter()
		require.PanicsWithValue(s, "ouch", func() {
			for range stream.Ask(s.Context(), answering(s, c.produce), wantInts{}, narrow) {
				panic("ouch")
			}
		})
		require.ErrorIs(s, <-c.ended, stream.ErrCanceled)
	})
}

func TestAnActorReadsAStreamInItsTurn(t *testing.T) {
	anywhere(t, func(s *stage) {
		ref := answering(s, upTo(100))
		reader, err := s.caller.Spawn("", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				got, _ := drain(s, stream.Ask(ctx, ref, wantInts{}, narrow))
				ctx.Reply(got)
			})
		})
		require.NoError(s, err)
		got, err := actor.AskAs[[]int](s.Context(), reader, "read")
		require.NoError(s, err)
		require.Equal(s, numbers(100), got)
	})
}

func TestTheEndOfTheActorInterruptsTheStream(t *testing.T) {
	for command, want := range map[string]string{"fail": "has restarted after a failure: broken", "stop": "has stopped"} {
		anywhere(t, func(s *stage) {
			c := newCounter()
			ref := answering(s, c.produce)
			err := interrupting(s, stream.Ask(s.Context(), ref, wantInts{}, narrow), func() { ref.Tell(command) })
			require.ErrorIs(s, err, stream.ErrInterrupted)
			require.ErrorContains(s, err, want)
			require.ErrorIs(s, <-c.ended, stream.ErrInterrupted)
		})
	}
}

func TestAnEndlessStreamDoesNotDelayAShutdown(t *testing.T) {
	for _, producer := range []bool{true, false} {
		anywhere(t, func(s *stage) {
			c, sys, began := newCounter(), s.caller, time.Now()
			if producer {
				sys = s.server
			}
			err := interrupting(s, stream.Ask(s.Context(), answering(s, c.produce), wantInts{}, narrow), func() {
				require.NoError(s, sys.Stop(s.Context()))
			})
			for _, err := range []error{err, <-c.ended} {
				require.ErrorIs(s, err, stream.ErrInterrupted)
				require.ErrorContains(s, err, "its node shuts down")
			}
			require.Less(s, time.Since(began), 2*time.Second)
		})
	}
}

func TestBothEndsNoticeAPartition(t *testing.T) {
	remotely(t, func(s *stage) {
		c, began := newCounter(), time.Now()
		err := interrupting(s, stream.Ask(s.Context(), answering(s, c.produce), wantInts{}, narrow), func() { s.net.Stall("server:1", "caller:1") })
		require.ErrorIs(s, err, stream.ErrInterrupted)
		require.ErrorIs(s, <-c.ended, stream.ErrInterrupted)
		require.Less(s, time.Since(began), 31*time.Second)
	})
}

func TestAStreamSurvivesBrokenConnections(t *testing.T) {
	remotely(t, func(s *stage) {
		var got []int
		for v, err := range stream.Ask(s.Context(), answering(s, upTo(300)), wantInts{}, narrow) {
			require.NoError(s, err)
			got = append(got, v)
			if v%20 == 0 {
				s.net.Break("server:1", "caller:1")
			}
		}
		require.Equal(s, numbers(300), got)
	})
}

func TestAMissingRegistrationIsNamed(t *testing.T) {
	type secret struct{ N int }
	produce := func(_ context.Context, send func(any) error) error {
		_, _, _ = send(1), send(secret{}), send(3) // ignoring the error must not cause a gap
		return nil
	}
	locally(t, func(s *stage) {
		got, err := drain(s, stream.Ask(s.Context(), answering(s, produce), wantAny{}))
		require.NoError(s, err, "nothing leaves the process")
		require.Len(s, got, 3)
	})
	remotely(t, func(s *stage) {
		for _, want := range []string{"stream_test.secret", "test.secret.v1"} { // missing on both nodes, then on the caller's
			got, err := drain(s, stream.Ask(s.Context(), answering(s, produce), wantAny{}))
			require.Equal(s, []any{1}, got)
			require.ErrorIs(s, err, codec.ErrUnregistered)
			require.ErrorContains(s, err, want)
			require.NoError(s, codec.Register[secret](s.server.Registry(), "test.secret.v1"))
		}
	})
}

func TestElementsOfAnotherTypeAreAnError(t *testing.T) {
	anywhere(t, func(s *stage) {
		ref := s.serve(func(ctx *actor.Context) { stream.Reply(ctx, wantInts{}, upTo(1)) })
		_, err := drain(s, stream.Ask(s.Context(), ref, wantChunks{}))
		require.ErrorContains(s, err, "int, not")
	})
}

func TestAnAnswerThatNobodyReadsExpires(t *testing.T) {
	locally(t, func(s *stage) {
		c := newCounter()
		_, err := actor.AskAs[actor.PID](s.Context(), answering(s, c.produce), wantInts{})
		require.NoError(s, err)
		require.ErrorIs(s, <-c.ended, stream.ErrExpired)
		require.Zero(s, c.sent.Load())
	})
}

// faulty is an error whose methods panic, as those of a nil pointer do.
type faulty struct{ cause error }

func (f *faulty) Error() string { return f.cause.Error() }
func (f *faulty) Unwrap() error { return f.cause }

func TestAnErrorWhoseMethodsPanicEndsOnlyItsStream(t *testing.T) {
	anywhere(t, func(s *stage) {
		began := time.Now()
		_, err := drain(s, stream.Ask(s.Context(), answering(s, func(context.Context, func(int) error) error { return (*faulty)(nil) }), wantInts{}))
		require.ErrorContains(s, err, "*stream_test.faulty")
		err = s.sink(s.Context(), func(context.Context, stream.Flow[int]) error { return (*faulty)(nil) }).Send(s.Context(), upTo(1))
		require.Error(s, err)
		require.Less(s, time.Since(began), time.Second)
		require.Zero(s, s.server.Failures())
	})
}

func TestAnElementThatIsTooLargeForRemotingIsAnError(t *testing.T) {
	onStage(t, func(s *stage) {
		s.server, s.caller = s.system(), s.node("caller:1")
		_, err := remote.Start(s.server, remote.Config{Listen: "server:1", Transport: s.net.Node("server:1"), LargeMax: -1})
		require.NoError(s, err)
		began := time.Now()
		got, err := drain(s, stream.Ask(s.Context(), answering(s, stream.Values(slices.Values([]any{make([]byte, 500<<10)}))), wantAny{}))
		require.Empty(s, got)
		require.ErrorIs(s, err, codec.ErrTooLarge)
		require.Less(s, time.Since(began), 3*time.Second)
	})
}

func TestStreamsPassTheChecksOfTheTestKit(t *testing.T) {
	sys := testkit.Start(t, testkit.Config{Strict: true, RoundTrip: true})
	require.NoError(t, registerTypes(sys.Registry()))
	s := &stage{T: t, server: sys, caller: sys}
	got, err := drain(t, stream.Ask(t.Context(), answering(s, upTo(50)), wantInts{}, narrow))
	require.NoError(t, err)
	require.Equal(t, numbers(50), got)
}

func TestASlowConsumerGetsACompleteStreamWhoseNodeHasStopped(t *testing.T) {
	remotely(t, func(s *stage) {
		count := 0
		for _, err := range stream.Ask(s.Context(), answering(s, upTo(100)), wantInts{}) {
			require.NoError(s, err)
			count++
			if count == 1 {
				time.Sleep(time.Second)
				require.NoError(s, s.server.Stop(s.Context()))
				time.Sleep(time.Minute)
			}
		}
		require.Equal(s, 100, count)
	})
}

func TestAProducerThatStartsAfterItsCallerHasLeftExpires(t *testing.T) {
	anywhere(t, func(s *stage) {
		c := newCounter()
		ref := s.serve(func(ctx *actor.Context) {
			time.Sleep(2 * time.Second)
			stream.Reply(ctx, wantInts{}, c.produce)
		})
		ctx, cancel := context.WithCancel(s.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := drain(s, stream.Ask(ctx, ref, wantInts{}))
		require.ErrorIs(s, err, context.Canceled)
		require.ErrorIs(s, <-c.ended, stream.ErrExpired)
		require.Zero(s, c.sent.Load())
	})
}
