package stream_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/stream"
)

var errOperand = errors.New("the operand has failed")

// operatorTest runs a subtest in virtual time. The subtest fails if it leaves a goroutine.
func operatorTest(t *testing.T, title string, test func(t *testing.T, sys *actor.System)) {
	t.Run(title, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			quiet := zerolog.Nop()
			sys, err := actor.NewSystem("operators", actor.Config{Logger: &quiet})
			require.NoError(t, err)
			defer func() { require.NoError(t, sys.Stop(context.Background())) }()
			test(t, sys)
		})
	})
}

// drainFlow returns the elements and the error, which must be the last element.
func drainFlow[T any](ctx context.Context, t *testing.T, flow stream.Flow[T]) (all []T, err error) {
	for v, failure := range flow(ctx) {
		require.NoError(t, err, "nothing may follow an error")
		if err = failure; err == nil {
			all = append(all, v)
		}
	}
	return all, err
}

func flowOf[T any](elements ...T) stream.Flow[T] { return stream.FromSeq(slices.Values(elements)) }

// countThen yields 0 to n-1, and then ends with the result of then.
func countThen(n int, then func(context.Context) error) stream.Flow[int] {
	return func(ctx context.Context) iter.Seq2[int, error] {
		return func(yield func(int, error) bool) {
			for i := range n {
				if !yield(i, nil) {
					return
				}
			}
			if err := then(ctx); err != nil {
				yield(0, err)
			}
		}
	}
}

func countTo(n int) stream.Flow[int] { return countThen(n, func(context.Context) error { return nil }) }

// untilCancelled waits until ctx is done and returns nil. The operators must still report the cause.
func untilCancelled(ctx context.Context) error { <-ctx.Done(); return nil }

// countReads counts the elements that are read from in.
func countReads[T any](in stream.Flow[T], reads *atomic.Int64) stream.Flow[T] {
	return func(ctx context.Context) iter.Seq2[T, error] {
		return func(yield func(T, error) bool) {
			for v, err := range in(ctx) {
				reads.Add(1)
				if !yield(v, err) {
					return
				}
			}
		}
	}
}

func sameNumber(_ context.Context, n int) (int, error) { return n, nil }

func oneKey(int) string { return "key" }

func flatten(in stream.Flow[[]int]) stream.Flow[int] {
	return func(ctx context.Context) iter.Seq2[int, error] {
		return func(yield func(int, error) bool) {
			for batch, err := range in(ctx) {
				if err != nil {
					yield(0, err)
				}
				for _, v := range batch {
					if !yield(v, nil) {
						return
					}
				}
			}
		}
	}
}

// passThrough describes an operator that is configured to leave the elements unchanged.
type passThrough struct {
	name  string
	ahead int64 // how many elements it reads while the consumer handles the first
	apply func(*actor.System, stream.Flow[int]) stream.Flow[int]
}

func passThroughs() []passThrough {
	all := []passThrough{
		{"Parallel", 64, func(sys *actor.System, in stream.Flow[int]) stream.Flow[int] {
			return stream.Parallel(sys, in, stream.ParallelConfig{}, sameNumber)
		}},
		{"ParallelByKey", 5, func(sys *actor.System, in stream.Flow[int]) stream.Flow[int] {
			return stream.ParallelByKey(sys, in, stream.ParallelConfig{Window: 5, Timeout: time.Minute}, oneKey, sameNumber)
		}},
		{"Batch", 3, func(sys *actor.System, in stream.Flow[int]) stream.Flow[int] {
			return flatten(stream.Batch(sys, in, stream.BatchConfig[int]{Size: 2}))
		}},
		{"Throttle", 1, func(sys *actor.System, in stream.Flow[int]) stream.Flow[int] {
			return stream.Throttle(sys, in, stream.ThrottleConfig{Elements: 100})
		}},
		{"Merge", 1, func(sys *actor.System, in stream.Flow[int]) stream.Flow[int] {
			return stream.Merge(sys, in, countTo(0))
		}},
	}
	return append(all, passThrough{"a chain", 74, func(sys *actor.System, in stream.Flow[int]) stream.Flow[int] {
		for _, op := range all {
			in = op.apply(sys, in)
		}
		return in
	}})
}

func TestOperatorsEndWithTheirElementsAndThenTheCause(t *testing.T) {
	for _, op := range passThroughs() {
		for _, c := range []struct {
			title string
			then  func(context.Context, context.CancelCauseFunc, *actor.System) error
			want  error
			text  string
		}{
			{title: "the input is complete", then: func(context.Context, context.CancelCauseFunc, *actor.System) error { return nil }},
			{title: "the input fails", want: errOperand, then: func(context.Context, context.CancelCauseFunc, *actor.System) error { return errOperand }},
			{title: "the input fails like a cancellation", want: context.Canceled,
				then: func(context.Context, context.CancelCauseFunc, *actor.System) error { return context.Canceled }},
			{title: "the input panics", want: errOperand, text: "panic",
				then: func(context.Context, context.CancelCauseFunc, *actor.System) error { panic(errOperand) }},
			{title: "the input exits", text: "runtime.Goexit",
				then: func(context.Context, context.CancelCauseFunc, *actor.System) error { runtime.Goexit(); return nil }},
			{title: "the context ends", want: errOperand, then: func(ctx context.Context, cancel context.CancelCauseFunc, _ *actor.System) error {
				time.AfterFunc(time.Second, func() { cancel(errOperand) })
				return untilCancelled(ctx)
			}},
			{title: "the system ends", want: actor.ErrStopped, then: func(ctx context.Context, _ context.CancelCauseFunc, sys *actor.System) error {
				time.AfterFunc(time.Second, func() { sys.BeginStop("test") })
				return untilCancelled(ctx)
			}},
		} {
			operatorTest(t, op.name+"/"+c.title, func(t *testing.T, sys *actor.System) {
				ctx, cancel := context.WithCancelCause(context.Background())
				defer cancel(nil)
				got, err := drainFlow(ctx, t, op.apply(sys, countThen(3, func(ctx context.Context) error { return c.then(ctx, cancel, sys) })))
				require.Equal(t, []int{0, 1, 2}, got)
				if c.text != "" {
					require.ErrorContains(t, err, c.text)
				}
				if c.want != nil || c.text == "" {
					require.ErrorIs(t, err, c.want)
				}
			})
		}
	}
}

func TestLeavingTheLoopEndsABlockedInputFirst(t *testing.T) {
	for _, op := range passThroughs() {
		for title, leave := range map[string]func(){"break": func() {}, "panic": func() { panic(errOperand) }, "Goexit": runtime.Goexit} {
			operatorTest(t, op.name+"/"+title, func(t *testing.T, sys *actor.System) {
				var ended atomic.Bool
				in := countThen(1, func(ctx context.Context) error {
					<-ctx.Done()
					time.Sleep(time.Second)
					ended.Store(true)
					return nil
				})
				var consumer sync.WaitGroup
				var panicked any
				consumer.Go(func() {
					defer func() { panicked = recover() }()
					for range op.apply(sys, in)(context.Background()) {
						synctest.Wait()
						leave()
						break
					}
				})
				consumer.Wait()
				require.True(t, ended.Load())
				require.Equal(t, title == "panic", panicked == errOperand, "a panic of the loop's body stays a panic")
			})
		}
	}
}

func TestOperatorsReadAheadWithinTheirBound(t *testing.T) {
	for _, op := range passThroughs() {
		operatorTest(t, op.name, func(t *testing.T, sys *actor.System) {
			var reads atomic.Int64
			for range op.apply(sys, countReads(countTo(math.MaxInt), &reads))(t.Context()) {
				time.Sleep(time.Minute)
				break
			}
			require.InDelta(t, op.ahead+1, reads.Load(), float64(op.ahead/50), "in a chain, the bound depends on where a batch is")
		})
	}
}

func TestOperatorsDontStartAfterTheEnd(t *testing.T) {
	for _, op := range passThroughs() {
		operatorTest(t, op.name, func(t *testing.T, sys *actor.System) {
			var reads atomic.Int64
			flow := op.apply(sys, countReads(countTo(3), &reads))
			ctx, cancel := context.WithCancelCause(t.Context())
			cancel(errOperand)
			_, err := drainFlow(ctx, t, flow)
			require.ErrorIs(t, err, errOperand)
			require.NoError(t, sys.Stop(t.Context()))
			_, err = drainFlow(t.Context(), t, flow)
			require.ErrorIs(t, err, actor.ErrStopped)
			require.Zero(t, reads.Load())
		})
	}
}

func TestEachLoopOverAFlowIsANewRun(t *testing.T) {
	for _, op := range passThroughs() {
		operatorTest(t, op.name, func(t *testing.T, sys *actor.System) {
			flow := op.apply(sys, countTo(3))
			got, err := drainFlow(t.Context(), t, stream.Merge(sys, flow, flow))
			require.NoError(t, err)
			require.ElementsMatch(t, []int{0, 0, 1, 1, 2, 2}, got)
		})
	}
}

func TestOperatorsInATurnEndAtItsDeadline(t *testing.T) {
	for _, op := range passThroughs() {
		operatorTest(t, op.name, func(t *testing.T, sys *actor.System) {
			var got []int
			ended := make(chan error)
			pid, err := sys.Spawn("consumer", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					var err error
					got, err = drainFlow(ctx, t, op.apply(sys, countThen(3, untilCancelled)))
					ended <- err
				})
			})
			require.NoError(t, err)
			_, err = actor.AskAs[int](t.Context(), pid, "go")
			require.ErrorIs(t, err, actor.ErrTimeout)
			require.ErrorIs(t, <-ended, context.DeadlineExceeded)
			require.Equal(t, []int{0, 1, 2}, got)
		})
	}
}

func TestAnInputThatIgnoresItsContextDelaysTheEndWithinABound(t *testing.T) {
	operatorTest(t, "Merge", func(t *testing.T, sys *actor.System) {
		release := make(chan struct{})
		defer close(release)
		began := time.Now()
		for range stream.Merge(sys, countThen(1, func(context.Context) error { <-release; return nil }))(t.Context()) {
			synctest.Wait()
			break
		}
		require.Equal(t, 5*time.Second, time.Since(began))
	})
}

func TestInvalidParametersOfOperatorsAreErrors(t *testing.T) {
	operatorTest(t, "all", func(t *testing.T, sys *actor.System) {
		in := countTo(1)
		parallel := func(cfg stream.ParallelConfig) stream.Flow[int] { return stream.Parallel(sys, in, cfg, sameNumber) }
		batch := func(cfg stream.BatchConfig[int]) stream.Flow[int] { return flatten(stream.Batch(sys, in, cfg)) }
		var cfg stream.ParallelConfig
		for want, flow := range map[string]stream.Flow[int]{
			"stream.Merge: the system is nil":               stream.Merge(nil, in),
			"stream.Merge: index 1: the input is nil":       stream.Merge(sys, in, nil),
			"stream.Parallel: the input is nil":             stream.Parallel(sys, nil, cfg, sameNumber),
			"stream.Parallel: the function":                 stream.Parallel[int, int](sys, in, cfg, nil),
			"stream.AskEach: the function":                  stream.AskEach[squareOf, any](sys, flowOf(squareOf{}), cfg, nil),
			"stream.ParallelByKey: the key function is nil": stream.ParallelByKey[int, int](sys, in, cfg, nil, sameNumber),
			"the key NaN isn't equal to itself":             stream.ParallelByKey(sys, in, cfg, func(int) float64 { return math.NaN() }, sameNumber),
			"uncomparable type []int":                       stream.ParallelByKey(sys, in, cfg, func(int) any { return []int{} }, sameNumber),
			"Parallelism is -1":                             parallel(stream.ParallelConfig{Parallelism: -1}),
			"Window is -1":                                  parallel(stream.ParallelConfig{Window: -1}),
			"Window is 2; it must be at least Parallelism":  parallel(stream.ParallelConfig{Parallelism: 3, Window: 2}),
			"Timeout is -1ns":                               parallel(stream.ParallelConfig{Timeout: -1}),
			"stream.Batch: the input is nil":                flatten(stream.Batch(sys, nil, stream.BatchConfig[int]{})),
			"Size is -1":                                    batch(stream.BatchConfig[int]{Size: -1}),
			"Within is -1ns":                                batch(stream.BatchConfig[int]{Within: -1}),
			"WeightMax is 0":                                batch(stream.BatchConfig[int]{Weight: func(int) int { return 1 }}),
			"without a Weight function":                     batch(stream.BatchConfig[int]{WeightMax: 1}),
			"Weight returned -1":                            batch(stream.BatchConfig[int]{WeightMax: 1, Weight: func(int) int { return -1 }}),
			"panic: heavy":                                  batch(stream.BatchConfig[int]{WeightMax: 1, Weight: func(int) int { panic("heavy") }}),
			"stream.Throttle: the input is nil":             stream.Throttle[int](sys, nil, stream.ThrottleConfig{Elements: 1}),
			"Elements is 0":                                 stream.Throttle(sys, in, stream.ThrottleConfig{}),
			"Per is -1ns":                                   stream.Throttle(sys, in, stream.ThrottleConfig{Elements: 1, Per: -1}),
			"Burst is -1":                                   stream.Throttle(sys, in, stream.ThrottleConfig{Elements: 1, Burst: -1}),
			"stream.FromSeq: the sequence is nil":           stream.FromSeq[int](nil),
			"stream.FromSeq2: the sequence is nil":          stream.FromSeq2[int](nil),
			"stream.FromChan: the channel is nil":           stream.FromChan[int](nil),
		} {
			got, err := drainFlow(t.Context(), t, flow)
			require.ErrorContains(t, err, want)
			require.Empty(t, got, want)
		}
	})
}

func TestOperatorsAcceptTheGreatestLimits(t *testing.T) {
	operatorTest(t, "all", func(t *testing.T, sys *actor.System) {
		const most = math.MaxInt
		flow := stream.Parallel(sys, countTo(3), stream.ParallelConfig{Parallelism: most, Timeout: math.MaxInt64}, sameNumber)
		flow = flatten(stream.Batch(sys, flow, stream.BatchConfig[int]{Size: most, Within: math.MaxInt64, WeightMax: most, Weight: func(int) int { return most - 1 }}))
		flow = stream.Throttle(sys, flow, stream.ThrottleConfig{Elements: 1, Per: time.Hour, Burst: most})
		flow = stream.Throttle(sys, flow, stream.ThrottleConfig{Elements: most, Per: math.MaxInt64, Burst: most})
		began := time.Now()
		got, err := drainFlow(t.Context(), t, flow)
		require.NoError(t, err)
		require.Equal(t, []int{0, 1, 2}, got)
		require.Zero(t, time.Since(began))
	})
}

// afterPauses yields each number after a pause of that many seconds.
func afterPauses(seconds ...int) stream.Flow[int] {
	return stream.FromSeq(func(yield func(int) bool) {
		for _, s := range seconds {
			time.Sleep(time.Duration(s) * time.Second)
			if !yield(s) {
				return
			}
		}
	})
}

// timeline returns each element with its time of arrival. The consumer spends the duration busy on each
// element.
func timeline[T any](t *testing.T, flow stream.Flow[T], busy time.Duration) (all []string) {
	began := time.Now()
	for v, err := range flow(t.Context()) {
		require.NoError(t, err)
		all = append(all, fmt.Sprint(v, " at ", time.Since(began)))
		time.Sleep(busy)
	}
	return all
}

func TestBatchGroupsElementsBySizeTimeOrWeight(t *testing.T) {
	type config = stream.BatchConfig[int]
	for _, c := range []struct {
		title string
		in    stream.Flow[int]
		cfg   config
		busy  time.Duration
		want  []string
	}{
		{"is never empty", countTo(0), config{}, 0, nil},
		{"by size", countTo(5), config{Size: 2}, 0, []string{"[0 1] at 0s", "[2 3] at 0s", "[4] at 0s"}},
		{"by the time of the first element", afterPauses(10, 2, 2, 20), config{Within: 3 * time.Second}, 0, []string{"[10 2] at 13s", "[2] at 17s", "[20] at 34s"}},
		{"the time of a full batch doesn't apply to the next", afterPauses(0, 1, 1, 9), config{Size: 2, Within: 3 * time.Second}, 0, []string{"[0 1] at 1s", "[1] at 5s", "[9] at 11s"}},
		{"fills while the consumer is busy", afterPauses(0, 2, 2, 2, 60), config{Within: time.Second}, 10 * time.Second, []string{"[0] at 1s", "[2 2 2] at 11s", "[60] at 1m6s"}},
		{"by weight", flowOf(4, 5, 2, 30, 7, 3, 0), config{WeightMax: 10, Weight: func(n int) int { return n }}, 0,
			[]string{"[4 5] at 0s", "[2] at 0s", "[30] at 0s", "[7 3] at 0s", "[0] at 0s"}},
	} {
		operatorTest(t, c.title, func(t *testing.T, sys *actor.System) {
			require.Equal(t, c.want, timeline(t, stream.Batch(sys, c.in, c.cfg), c.busy))
		})
	}
	operatorTest(t, "loses no element of a channel at a cancellation", func(t *testing.T, sys *actor.System) {
		for range 200 {
			c := make(chan int, 100)
			for i := range cap(c) {
				c <- i
			}
			ctx, cancel := context.WithCancel(t.Context())
			got := 0
			for batch := range stream.Batch(sys, stream.FromChan(c), config{Size: 7})(ctx) {
				got += len(batch)
				cancel()
			}
			cancel()
			require.Equal(t, cap(c), got+len(c))
		}
	})
}

func TestThrottleLimitsElementsToItsRateAndBurst(t *testing.T) {
	for _, c := range []struct {
		title string
		in    stream.Flow[int]
		cfg   stream.ThrottleConfig
		want  []string
	}{
		{"spaces elements evenly", countTo(3), stream.ThrottleConfig{Elements: 4}, []string{"0 at 0s", "1 at 250ms", "2 at 500ms"}},
		{"rounds the rate down", countTo(2), stream.ThrottleConfig{Elements: 3, Per: 10}, []string{"0 at 0s", "1 at 4ns"}},
		{"a pause saves up one burst", afterPauses(0, 0, 0, 50, 0, 0), stream.ThrottleConfig{Elements: 1, Burst: 2},
			[]string{"0 at 0s", "0 at 0s", "0 at 1s", "50 at 51s", "0 at 51s", "0 at 52s"}},
	} {
		operatorTest(t, c.title, func(t *testing.T, sys *actor.System) {
			require.Equal(t, c.want, timeline(t, stream.Throttle(sys, c.in, c.cfg), 0))
		})
	}
	operatorTest(t, "keeps its rate at a cancellation", func(t *testing.T, sys *actor.System) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		got, err := drainFlow(ctx, t, stream.Throttle(sys, countTo(5), stream.ThrottleConfig{Elements: 1, Per: time.Hour}))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, []int{0}, got)
	})
}

func TestMerge(t *testing.T) {
	operatorTest(t, "yields elements as they come", func(t *testing.T, sys *actor.System) {
		require.Equal(t, []string{"1 at 1s", "2 at 2s", "3 at 4s"}, timeline(t, stream.Merge(sys, afterPauses(1, 3), afterPauses(2)), 0))
		require.Empty(t, timeline(t, stream.Merge[int](sys), 0))
	})
	operatorTest(t, "a fast input starves no other", func(t *testing.T, sys *actor.System) {
		others := 0
		for n := range stream.Merge(sys, countTo(math.MaxInt), flowOf(-1, -1, -1))(t.Context()) {
			synctest.Wait()
			if n < 0 {
				others++
			} else if n == 5 {
				break
			}
		}
		require.Equal(t, 3, others)
	})
	operatorTest(t, "an error cancels the other inputs", func(t *testing.T, sys *actor.System) {
		failing := countThen(0, func(context.Context) error { time.Sleep(time.Second); return errOperand })
		got, err := drainFlow(t.Context(), t, stream.Merge(sys, countThen(2, untilCancelled), failing))
		require.ErrorIs(t, err, errOperand)
		require.Equal(t, []int{0, 1}, got)
	})
}

func TestFlowsFromSequencesAndChannelsEndWithTheirSourceOrContext(t *testing.T) {
	operatorTest(t, "end with their source", func(t *testing.T, _ *actor.System) {
		c := make(chan int, 1)
		c <- 7
		close(c)
		got, err := drainFlow(t.Context(), t, stream.FromChan(c))
		require.NoError(t, err)
		require.Equal(t, []int{7}, got)
		_, err = drainFlow(t.Context(), t, stream.FromSeq2(func(yield func(int, error) bool) { _ = yield(0, errOperand) && yield(1, nil) }))
		require.ErrorIs(t, err, errOperand)
	})
	operatorTest(t, "end with the cause of their context", func(t *testing.T, _ *actor.System) {
		for _, flow := range []stream.Flow[int]{stream.FromChan(make(chan int)), afterPauses(2, 2)} {
			ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, errOperand)
			for range 2 {
				_, err := drainFlow(ctx, t, flow)
				require.ErrorIs(t, err, errOperand)
			}
			cancel()
		}
	})
}
