package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
)

// stoppedByTest runs f in virtual time with a system that f must stop.
func stoppedByTest(t *testing.T, budget time.Duration, f func(t *testing.T, sys *actor.System)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, testkit.Must(actor.NewSystem("test", actor.Config{Logger: new(testkit.Logger(t)), StopBudget: budget})))
	})
}

func TestAStopWaitsForAcceptedMessagesAndCountsTheRest(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		jobs             int
		each             time.Duration
		budget, deadline time.Duration
		took             time.Duration
		lost             int
	}{
		"progress extends the wait":              {jobs: 16, each: s / 2, took: 8 * s},
		"without a budget it ends after 10 s":    {jobs: 20, each: 3 * s / 2, took: 10 * s, lost: 14},
		"without a budget a long job is a stall": {jobs: 2, each: 8 * s, took: 5 * s / 2, lost: 2},
		"a budget allows for long jobs":          {jobs: 2, each: 8 * s, budget: 60 * s, took: 16 * s},
		"so does a deadline":                     {jobs: 2, each: 8 * s, deadline: 60 * s, took: 16 * s},
		"half of the budget is the limit":        {jobs: 5, each: 8 * s, budget: 40 * s, took: 20 * s, lost: 3},
		"a hanging consumer leaves the rest":     {jobs: 1, each: time.Hour, deadline: 6 * s, took: 3 * s, lost: 1},
	} {
		t.Run(name, func(t *testing.T) {
			stoppedByTest(t, c.budget, func(t *testing.T, sys *actor.System) {
				p := newProducer(t, sys, delivery.ProducerConfig{})
				(&worker{name: "w", producer: p.PID(), record: &record{}, takes: c.each}).spawn(t, sys)
				require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(c.jobs))))
				ctx, began := t.Context(), time.Now()
				if c.deadline > 0 {
					var cancel func()
					ctx, cancel = context.WithTimeout(ctx, c.deadline)
					defer cancel()
				}
				err := sys.Stop(ctx)
				require.InDelta(t, c.took, time.Since(began), float64(50*time.Millisecond))
				if c.lost == 0 {
					require.NoError(t, err)
					return
				}
				require.ErrorIs(t, err, actor.ErrTimeout)
				require.ErrorContains(t, err, fmt.Sprintf(": %d messages of producer /user/numbers", c.lost))
				require.ErrorContains(t, err, "Durable")
			})
		})
	}
}

// A budget is spent only on a message that a consumer holds.
func TestAStopGivesUpOnMessagesWithoutAConsumer(t *testing.T) {
	stoppedByTest(t, time.Minute, func(t *testing.T, sys *actor.System) {
		for _, name := range []string{"a", "b", "closed"} {
			p := testkit.Must(delivery.NewProducer[int](sys, name, delivery.ProducerConfig{}))
			w := (&worker{name: "worker-" + name, producer: p.PID(), record: &record{}, takes: time.Hour}).spawn(t, sys)
			require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(3))))
			sys.StopActor(w)
			if name == "closed" {
				require.NoError(t, sys.OnStop(actor.PhaseServiceStop, "close the producer too early", func(context.Context) error {
					ended, cancel := context.WithCancel(context.Background())
					cancel()
					return p.Close(ended)
				}))
			}
		}
		began := time.Now()
		require.ErrorContains(t, sys.Stop(t.Context()), "9 messages of 3 producers")
		require.Less(t, time.Since(began), 3*time.Second)
	})
}

// The producer's actor may stop only after Close has returned and the system has begun to stop.
func TestAStopDoesNotCountMessagesThatAnEarlierCloseHasReported(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p := newProducer(t, sys, delivery.ProducerConfig{})
		(&worker{name: "w", producer: p.PID(), record: &record{}, takes: time.Hour}).spawn(t, sys)
		require.NoError(t, p.Send(t.Context(), 1))
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorContains(t, p.Close(ended), "1 messages are not confirmed")
	})
}

func TestAStopRetriesPostponedJobs(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, r := newProducer(t, sys, delivery.ProducerConfig{WorkPulling: true}), &record{}
		repaired := time.Now().Add(61 * time.Second)
		(&worker{name: "w", producer: p.PID(), record: r, fails: func(int) bool { return time.Now().Before(repaired) }}).spawn(t, sys)
		require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(3))))
		time.Sleep(time.Minute) // the outage ends a second after the stop has begun
		require.NoError(t, sys.Stop(t.Context()))
		require.Equal(t, numbers(3), r.handled("w"))
	})
}

func TestTheLastNodeKeepsItsEntitiesForTheWholeWait(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl := w.Start("a:1")[0]
		slowly := actor.Intercept(func(_ *actor.Context, msg any, _ func(any)) {
			time.Sleep(time.Second)
			msg.(delivery.Delivery[int]).Confirm()
		})
		entities := testkit.Must(sharding.Start(cl, sharding.Config[any]{
			Name: "account", Options: []actor.SpawnOption{testkit.Must(delivery.Accept[int](cl.System(), delivery.ConsumerConfig{})), slowly},
			New: func(*sharding.Entity) actor.Receiver[any] { return lastWords(func() {}) },
		}))
		p := testkit.Must(delivery.NewEntityProducer[int](cl.System(), "numbers", entities, delivery.EntityConfig{}))
		for n := range 25 {
			require.NoError(t, p.Send(t.Context(), "a", n))
		}
		require.NoError(t, cl.System().Stop(inMinute(t)))
	})
}

func TestALocalConsumerReceivesStoredMessagesUntilTheLastPhase(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		store, r := persistence.NewMemory(), &record{}
		p, confirmed := newProducer(t, sys, durable(store)), make(chan error, 1)
		(&worker{name: "w", producer: p.PID(), record: r, takes: 100 * time.Millisecond}).spawn(t, sys)
		require.NoError(t, sys.OnStop(actor.PhaseBeforeSystemTerminate, "send more", func(ctx context.Context) error {
			confirmed <- errors.Join(p.SendConfirmed(ctx, 0), p.SendAll(ctx, slices.Values(numbers(20)[1:])))
			return nil
		}))
		require.NoError(t, sys.Stop(t.Context()))
		require.NoError(t, <-confirmed)
		next := testkit.New(t)
		require.Equal(t, numbers(20), append(r.by("w"), drain(t, next, store)...))
	})
}

// The sender that waits in Send receives an error, so only the message of TrySend is lost unnoticed.
func TestAStopCountsAcceptedMessagesThatWereNotStored(t *testing.T) {
	stoppedByTest(t, 0, func(t *testing.T, sys *actor.System) {
		store := persistencetest.NewFaulty(persistence.NewMemory(), nil)
		p := busy(t, sys, "numbers", store)
		require.NoError(t, p.Send(t.Context(), 0))
		store.FailNext(1000, persistencetest.OpAppend, persistencetest.DoubtLost())
		require.NoError(t, p.TrySend(1))
		sent := make(chan error, 1)
		go func() { sent <- p.Send(context.Background(), 2) }()
		synctest.Wait()
		require.ErrorContains(t, sys.Stop(t.Context()), ": 1 messages of producer /user/numbers")
		require.ErrorIs(t, <-sent, delivery.ErrClosed)
	})
}

// Other nodes are about to take over the work of a downed node, so it doesn't use its budget.
func TestADownedNodeDoesNotWaitForLongJobs(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure, w.CutOff = func(c *clustertest.Config) { c.System.StopBudget = time.Hour }, true
		nodes := w.Start("n0:1", "n1:1", "n2:1")
		sys := nodes[2].System()
		p := newProducer(t, sys, delivery.ProducerConfig{})
		(&worker{name: "w", producer: p.PID(), record: &record{}, takes: time.Hour}).spawn(t, sys)
		require.NoError(t, p.Send(t.Context(), 1))
		w.Cut(nodes[2])
		w.Until("the node has stopped", 2*time.Minute, sys.Stopped().IsOpen)
	})
}

// After a long outage, the producer invites an entity only every 32 s.
func TestAStopInvitesAnEntityThatWasFailing(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl := w.Start("a:1")[0]
		var repaired atomic.Bool
		accept := testkit.Must(delivery.Accept[int](cl.System(), delivery.ConsumerConfig{}))
		outage := actor.Intercept(func(_ *actor.Context, msg any, next func(any)) {
			if d, ok := msg.(delivery.Delivery[int]); ok {
				d.Confirm()
			} else if repaired.Load() {
				next(msg)
			}
		})
		entities := testkit.Must(sharding.Start(cl, sharding.Config[any]{
			Name: "account", Options: []actor.SpawnOption{outage, accept},
			New: func(*sharding.Entity) actor.Receiver[any] { return lastWords(func() {}) },
		}))
		p := testkit.Must(delivery.NewEntityProducer[int](cl.System(), "numbers", entities, delivery.EntityConfig{}))
		require.NoError(t, p.Send(t.Context(), "a", 1))
		time.Sleep(70 * time.Second)
		repaired.Store(true)
		require.NoError(t, cl.System().Stop(t.Context()))
	})
}

// handled returns the jobs that the named workers have begun, sorted.
func (r *record) handled(workers ...string) (all []int) {
	for _, w := range workers {
		all = append(all, r.by(w)...)
	}
	slices.Sort(all)
	return all
}

func TestOnlyTheCurrentJobOfAWorkersNodeIsRepeated(t *testing.T) {
	for name, end := range map[string]func(*clustertest.World, *cluster.Cluster){
		"leave": (*clustertest.World).Stop,
		"cut":   func(w *clustertest.World, n *cluster.Cluster) { w.Cut(n) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 0, func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster) {
				p, r := newProducer(t, nodes[0].System(), delivery.ProducerConfig{}), &record{}
				for i, name := range []string{"first", "standby"} {
					(&worker{name: name, producer: from(nodes[2-i], p.PID()), record: r, takes: time.Second}).spawn(t, nodes[2-i].System())
					time.Sleep(time.Second)
				}
				require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(40))))
				time.Sleep(3*time.Second + 10*time.Millisecond)
				end(w, nodes[2])
				begun := len(r.by("first"))
				require.NoError(t, p.Close(t.Context()))
				require.Contains(t, []int{begun - 1, begun}, r.by("standby")[0])
			})
		})
	}
}

func TestALeavingNodeBeginsNoJobOfAnotherNode(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster) {
		p, r, sys := newProducer(t, nodes[0].System(), delivery.ProducerConfig{}), &record{}, nodes[1].System()
		(&worker{name: "leaving", producer: from(nodes[1], p.PID()), record: r, takes: 200 * time.Millisecond}).spawn(t, sys)
		require.NoError(t, sys.OnStop(actor.PhaseBeforeSystemTerminate, "keep the actors running", func(context.Context) error {
			time.Sleep(4 * time.Second)
			return nil
		}))
		require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(50))))
		w.Stop(nodes[1])
		(&worker{name: "staying", producer: p.PID(), record: r}).spawn(t, nodes[0].System())
		require.NoError(t, p.Close(t.Context()))
		require.Equal(t, numbers(50), slices.Compact(r.handled("leaving", "staying")))
		require.LessOrEqual(t, len(r.handled("leaving", "staying")), 51)
	})
}

func TestADurableProducerRecallsItsJobsBeforeItsNodeLeaves(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster) {
		store, r, sys := persistence.NewMemory(), &record{}, nodes[0].System()
		p := newProducer(t, nodes[1].System(), durable(store))
		(&worker{name: "w", producer: sys.RefAt("n1:1", "/user/numbers"), record: r, takes: 300 * time.Millisecond}).spawn(t, sys)
		require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(50))))
		w.Stop(nodes[1])
		time.Sleep(time.Minute)
		require.Less(t, len(r.by("w")), 50)
		require.Equal(t, numbers(50), append(r.by("w"), drain(t, sys, store)...))
	})
}

// A producer that stops with its parent can't wait for the job in progress.
func TestADurableProducerRecallsItsJobsWhenItsParentStops(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		store, r := persistence.NewMemory(), &record{}
		p := newProducer(t, sys, durable(store))
		w := (&worker{name: "w", producer: sys.RefAt("", "/user/numbers"), record: r, takes: time.Second}).spawn(t, sys)
		require.NoError(t, p.SendAll(t.Context(), slices.Values(numbers(20))))
		time.Sleep(2500 * time.Millisecond)
		sys.StopActor(p.PID())
		time.Sleep(time.Minute)
		require.NoError(t, actor.GracefulStop(t.Context(), w))
		require.Equal(t, numbers(3), r.by("w"))
		require.Equal(t, numbers(20)[2:], drain(t, sys, store))
	})
}

// The recall must come after the hand-over of singletons, or this singleton would wait in vain.
func TestASingletonReceivesConfirmationsUntilItIsHandedOver(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster) {
		p, confirmed := newProducer(t, nodes[0].System(), durable(persistence.NewMemory())), make(chan error, 1)
		(&worker{name: "w", producer: from(nodes[1], p.PID()), record: &record{}, takes: time.Second}).spawn(t, nodes[1].System())
		testkit.Must(singleton.Start(nodes[0], singleton.Config[any]{Name: "last-words", New: func() actor.Receiver[any] {
			return lastWords(func() { confirmed <- p.SendConfirmed(inMinute(t), 1) })
		}}))
		time.Sleep(10 * time.Second)
		w.Stop(nodes[0])
		require.NoError(t, <-confirmed)
	})
}

// lastWords is an actor that calls itself when it stops.
type lastWords func()

func (lastWords) Receive(*actor.Context, any) {}
func (f lastWords) PostStop(*actor.Context)   { f() }
