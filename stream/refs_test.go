package stream_test

import (
	"cmp"
	"context"
	"iter"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/stream"
)

// source makes a Source on the server, and returns the caller's copy.
func (s *stage) source(ctx context.Context, produce stream.Producer[int], opts ...stream.Option) stream.Source[int] {
	source, err := stream.NewSource(ctx, s.server, produce, opts...)
	require.NoError(s, err)
	return travel(s, parcel{Source: source}, s.server, s.caller).Source
}

// sink makes a Sink on the server, and returns the caller's copy.
func (s *stage) sink(ctx context.Context, consume func(context.Context, stream.Flow[int]) error) stream.Sink[int] {
	sink, err := stream.NewSink(ctx, s.server, consume, narrow)
	require.NoError(s, err)
	return travel(s, parcel{Sink: sink}, s.server, s.caller).Sink
}

type drained struct {
	elements []int
	err      error
}

// recording returns a consumer that reads everything, and reports what it has read.
func recording(s *stage) (func(context.Context, stream.Flow[int]) error, chan drained) {
	result := make(chan drained, 1)
	return func(ctx context.Context, elements stream.Flow[int]) error {
		got, err := drain(s, elements(ctx))
		result <- drained{got, err}
		return err
	}, result
}

func TestRefsWorkOnAThirdNodeWithoutTheSecond(t *testing.T) {
	remotely(t, func(s *stage) {
		consume, result := recording(s)
		third := s.node("third:1")
		p := travel(s, parcel{s.source(s.Context(), upTo(100)), s.sink(s.Context(), consume)}, s.caller, third)
		require.NoError(s, s.caller.Stop(s.Context()))
		require.NoError(s, p.Sink.Send(s.Context(), stream.From(func(ctx context.Context) iter.Seq2[int, error] { return p.Source.All(ctx) })))
		require.Equal(s, drained{numbers(100), nil}, <-result)
	})
}

func TestARefIsUsedOnce(t *testing.T) {
	anywhere(t, func(s *stage) {
		source := s.source(s.Context(), upTo(100))
		count := 0
		for v, err := range source.All(s.Context(), narrow) {
			require.NoError(s, err)
			count++
			if v == 0 {
				_, err = drain(s, travel(s, source, s.caller, s.server).All(s.Context()))
				require.ErrorIs(s, err, stream.ErrUsed)
			}
		}
		require.Equal(s, 100, count, "the second use doesn't disturb the first")
		_, err := drain(s, source.All(s.Context()))
		require.ErrorIs(s, err, stream.ErrUsed)
		s.requireNoStreams(s.server)
		_, err = drain(s, travel(s, source, s.caller, s.caller).All(s.Context()))
		require.ErrorIs(s, err, stream.ErrExpired)
		require.ErrorContains(s, err, "has been used already")

		consume, result := recording(s)
		sink := s.sink(s.Context(), consume)
		require.NoError(s, sink.Send(s.Context(), func(ctx context.Context, send func(int) error) error {
			require.NoError(s, send(7))
			require.ErrorIs(s, travel(s, parcel{Sink: sink}, s.caller, s.server).Sink.Send(ctx, upTo(3)), stream.ErrUsed)
			return nil
		}))
		require.Equal(s, drained{[]int{7}, nil}, <-result)
	})
}

func TestAnUnusedRefExpires(t *testing.T) {
	anywhere(t, func(s *stage) {
		c, began := newCounter(), time.Now()
		consume, result := recording(s)
		source, sink := s.source(s.Context(), c.produce, stream.ExpireAfter(time.Second)), s.sink(s.Context(), consume)
		require.ErrorIs(s, <-c.ended, stream.ErrExpired)
		require.Equal(s, time.Second, time.Since(began))
		require.ErrorIs(s, (<-result).err, stream.ErrExpired)
		require.Equal(s, 30*time.Second, time.Since(began))
		s.requireNoStreams(s.server)

		_, err := drain(s, source.All(s.Context()))
		require.ErrorIs(s, err, stream.ErrExpired)
		require.ErrorIs(s, sink.Send(s.Context(), upTo(1)), stream.ErrExpired)
		require.Less(s, time.Since(began), 31*time.Second)
	})
}

func TestASourceOfAnActorOutlivesTheRequestButNotTheActor(t *testing.T) {
	anywhere(t, func(s *stage) {
		c := newCounter()
		ref := s.serve(func(ctx *actor.Context) {
			if ctx.Message() != "source" {
				obey(ctx)
			} else if source, err := stream.NewSource(ctx, ctx.System(), c.produce); err == nil {
				ctx.Reply(source)
			}
		})
		source, err := actor.AskAs[stream.Source[int]](s.Context(), ref, "source")
		require.NoError(s, err)
		time.Sleep(20 * time.Second)
		synctest.Wait()
		require.ErrorContains(s, interrupting(s, source.All(s.Context(), narrow), func() { ref.Tell("stop") }), "has stopped")
	})
}

func TestTheContextOfItsMakerInterruptsARef(t *testing.T) {
	anywhere(t, func(s *stage) {
		ctx, cancel := context.WithCancelCause(s.Context())
		consume, result := recording(s)
		source, sink := s.source(ctx, newCounter().produce), s.sink(ctx, consume)
		sent := sink.Send(s.Context(), func(_ context.Context, send func(int) error) error {
			require.NoError(s, send(0))
			return interrupting(s, source.All(s.Context(), narrow), func() { cancel(errBroken) })
		})
		for _, err := range []error{sent, (<-result).err} {
			require.ErrorIs(s, err, stream.ErrInterrupted)
			require.ErrorIs(s, err, errBroken)
		}
	})
}

func TestSendReturnsTheResultOfTheConsumer(t *testing.T) {
	anywhere(t, func(s *stage) {
		for want, consume := range map[string]func(elements iter.Seq2[int, error]) error{
			"broken": func(elements iter.Seq2[int, error]) error { _, _ = drain(s, elements); return errBroken },
			"panic: ouch": func(elements iter.Seq2[int, error]) error {
				elements(func(int, error) bool { panic("ouch") })
				return nil
			},
			"runtime.Goexit": func(elements iter.Seq2[int, error]) error { _, _ = drain(s, elements); runtime.Goexit(); return nil },
			"has canceled": func(elements iter.Seq2[int, error]) error {
				elements(func(int, error) bool { return false })
				return nil
			},
		} {
			sink := s.sink(s.Context(), func(ctx context.Context, elements stream.Flow[int]) error { return consume(elements(ctx)) })
			require.ErrorContains(s, sink.Send(s.Context(), upTo(3)), want)
		}
	})
}

func TestTheConsumerOfASinkLearnsWhyTheProducerHasEnded(t *testing.T) {
	anywhere(t, func(s *stage) {
		consume, result := recording(s)
		err := s.sink(s.Context(), consume).Send(s.Context(), func(_ context.Context, send func(int) error) error { _ = send(1); return errBroken })
		require.ErrorIs(s, err, errBroken)
		got := <-result
		require.Equal(s, []int{1}, got.elements)
		require.ErrorIs(s, got.err, errBroken)

		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		defer cancel()
		err = s.sink(s.Context(), consume).Send(ctx, func(ctx context.Context, _ func(int) error) error { <-ctx.Done(); return nil })
		require.ErrorIs(s, err, actor.ErrTimeout)
		require.ErrorIs(s, (<-result).err, stream.ErrInterrupted)

		require.Panics(s, func() {
			_ = s.sink(s.Context(), consume).Send(s.Context(), func(context.Context, func(int) error) error { panic("ouch") })
		})
		require.ErrorContains(s, (<-result).err, "has panicked")
	})
}

func TestBadArgumentsOfRefsAreErrors(t *testing.T) {
	locally(t, func(s *stage) {
		_, err := stream.NewSource(s.Context(), nil, upTo(1))
		require.ErrorContains(s, err, "the system is nil")
		_, err = stream.NewSource(s.Context(), s.server, upTo(1), narrow)
		require.ErrorContains(s, err, "the consumer chooses the Window")
		_, err = stream.NewSource(s.Context(), s.server, upTo(1), stream.ExpireAfter(-time.Second))
		require.ErrorContains(s, err, "ExpireAfter is -1s")
		_, err = stream.NewSink[int](s.Context(), s.server, nil)
		require.ErrorContains(s, err, "the function is nil")
		require.ErrorIs(s, stream.Sink[int]{}.Send(s.Context(), upTo(1)), actor.ErrNoRecipient)

		var source stream.Source[int]
		require.ErrorContains(s, source.DecodeWire(s.server.Scope(), s.serve(obey).Location().Append(nil)), "which is no stream")
		require.True(s, source.IsZero())

		require.NoError(s, s.server.Stop(s.Context()))
		_, err = stream.NewSource(s.Context(), s.server, upTo(1))
		require.ErrorIs(s, err, actor.ErrStopped)
	})
}

func TestABlockedConsumerOfASinkLearnsThatTheProducerIsGone(t *testing.T) {
	anywhere(t, func(s *stage) {
		cause := make(chan error, 1)
		sink := s.sink(context.Background(), func(ctx context.Context, _ stream.Flow[int]) error {
			<-ctx.Done()
			cause <- context.Cause(ctx)
			return nil
		})
		err := sink.Send(s.Context(), func(_ context.Context, send func(int) error) error {
			require.NoError(s, send(1))
			return s.caller.Stop(s.Context())
		})
		require.ErrorIs(s, err, stream.ErrInterrupted)
		require.ErrorIs(s, <-cause, stream.ErrInterrupted)
	})
}

func TestSendReturnsTheErrorOfAConsumerThatHasFailedBeforeTheUse(t *testing.T) {
	anywhere(t, func(s *stage) {
		fail := func(context.Context, stream.Flow[int]) error { return errBroken }
		for _, count := range []int{0, 100} {
			sink := s.sink(s.Context(), fail)
			time.Sleep(time.Second)
			require.ErrorIs(s, sink.Send(s.Context(), upTo(count)), errBroken)
		}
		unused := s.sink(s.Context(), fail)
		time.Sleep(31 * time.Second)
		require.ErrorIs(s, unused.Send(s.Context(), upTo(1)), stream.ErrExpired)
	})
}

func TestAnOperatorCancelsItsReadOfASink(t *testing.T) {
	anywhere(t, func(s *stage) {
		for _, result := range []error{errBroken, nil} {
			sink := s.sink(s.Context(), func(ctx context.Context, elements stream.Flow[int]) error {
				for range stream.Batch(s.server, elements, stream.BatchConfig[int]{Size: 1})(ctx) {
					time.Sleep(time.Millisecond) // the operator waits for the next element
					break
				}
				return result
			})
			began := time.Now()
			err := sink.Send(s.Context(), func(ctx context.Context, send func(int) error) error {
				_ = send(1)
				<-ctx.Done()
				return nil
			})
			require.ErrorIs(s, err, cmp.Or(result, stream.ErrCanceled))
			require.Less(s, time.Since(began), time.Second)
		}
	})
}

func TestARefInUseDoesNotExpire(t *testing.T) {
	anywhere(t, func(s *stage) {
		slow := func(_ context.Context, send func(int) error) error {
			time.Sleep(time.Minute)
			return send(0)
		}
		got, err := drain(s, s.source(s.Context(), slow).All(s.Context()))
		require.NoError(s, err)
		require.Equal(s, []int{0}, got)
		consume, result := recording(s)
		require.NoError(s, s.sink(s.Context(), consume).Send(s.Context(), slow))
		require.Equal(s, drained{elements: []int{0}}, <-result)
	})
}
