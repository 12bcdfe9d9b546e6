package delivery_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/testkit"
)

func TestAFailingJobIsDelayedAndNamedWhileTheOthersAreDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs := testkit.NewLogs(t)
		sys := testkit.Must(actor.NewSystem("test", actor.Config{Logger: logs.Logger()}))
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		p, r := newProducer(t, sys, delivery.ProducerConfig{WorkPulling: true}), &record{}
		var failures atomic.Int64
		var repaired atomic.Bool
		(&worker{name: "w", producer: p.PID(), cfg: delivery.ConsumerConfig{Window: 1}, record: r, fails: func(n int) bool {
			// The limit ends the test if the job is repeated without a delay.
			return n == 3 && !repaired.Load() && failures.Add(1) < 100
		}}).spawn(t, sys)
		require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(10))))
		synctest.Wait()
		require.Equal(t, slices.Delete(numbers(10), 3, 4), r.by("w"))

		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
		defer cancel()
		require.ErrorContains(t, p.Flush(ctx), "10 consumers have stopped at message 4")
		faults := component.FaultsOf(sys).Faults(component.DeliveryStalled)
		require.Len(t, faults, 1)
		require.Contains(t, faults[0].Reason, "at message 4")
		require.Equal(t, 3, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "consumers keep stopping at a message"}), "one line in 15 s")

		repaired.Store(true)
		time.Sleep(45 * time.Second)
		require.Equal(t, numbers(10), r.handled("w"))
		require.Empty(t, component.FaultsOf(sys).Faults(component.DeliveryStalled))
	})
}

// The broken worker always has free capacity. It must neither get good jobs postponed, nor let the
// sender run far ahead of the healthy workers.
func TestAWorkerThatFailsAtEveryJobDelaysNoJobs(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, r := newProducer(t, sys, delivery.ProducerConfig{WorkPulling: true}), &record{}
		one := delivery.ConsumerConfig{Window: 1}
		(&worker{name: "healthy", producer: p.PID(), cfg: one, record: r, takes: 100 * time.Millisecond}).spawn(t, sys)
		synctest.Wait()
		(&worker{name: "broken", producer: p.PID(), cfg: one, fails: func(int) bool { return true }}).spawn(t, sys)
		began := time.Now()
		for n := range 200 {
			require.NoError(t, p.Send(t.Context(), n))
			require.Less(t, n-len(r.by("healthy")), 30, "jobs that are waiting")
		}
		require.NoError(t, p.Flush(t.Context()))
		require.Less(t, time.Since(began), 21*time.Second)
	})
}

// If all workers fail, none is more likely to succeed, so none has to wait.
func TestARunOfBadJobsDoesNotDelayTheNextJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t, actor.Config{Logger: new(zerolog.Nop())})
		p, r := newProducer(t, sys, delivery.ProducerConfig{WorkPulling: true}), &record{}
		repaired := time.Now().Add(time.Second)
		for _, name := range []string{"a", "b", "c"} {
			(&worker{name: name, producer: p.PID(), cfg: delivery.ConsumerConfig{Window: 1}, record: r, fails: func(n int) bool {
				return n < 300 && time.Now().Before(repaired)
			}}).spawn(t, sys)
		}
		require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(300))))
		require.NoError(t, p.SendConfirmed(t.Context(), 300))
		require.Equal(t, []int{300}, r.handled("a", "b", "c"))
		require.NoError(t, p.Flush(t.Context()))
	})
}

// The busy worker makes the other one look broken, which costs up to a second for each bad job.
func TestBadJobsBesideALongJobDoNotStarveGoodOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t, actor.Config{Logger: new(zerolog.Nop())})
		p, r := newProducer(t, sys, delivery.ProducerConfig{WorkPulling: true}), &record{}
		one, repaired := delivery.ConsumerConfig{Window: 1}, time.Now().Add(10*time.Minute)
		(&worker{name: "busy", producer: p.PID(), cfg: one, record: r, takes: 10 * time.Minute}).spawn(t, sys)
		require.NoError(t, p.Send(t.Context(), -1))
		(&worker{name: "free", producer: p.PID(), cfg: one, record: r, fails: func(n int) bool {
			return n < 60 && time.Now().Before(repaired)
		}}).spawn(t, sys)
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		require.NoError(t, p.SendAll(ctx, slices.Values(numbers(100))))
		require.NoError(t, p.SendConfirmed(ctx, 100))
		require.NoError(t, p.Flush(t.Context()))
	})
}
