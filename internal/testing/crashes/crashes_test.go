package crashes_test

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func withProof(proof bool) troupetest.Config {
	return troupetest.Config{Configure: func(s *troupe.Settings) error {
		s.Cluster.ProofOfDeath = proof
		return nil
	}}
}

// eachWorkload runs a script for each workload, with and without proof of death. The service has
// handled one harmless item before.
func eachWorkload(t *testing.T, script func(s *service, load workload)) {
	for _, load := range workloads() {
		for name, proof := range map[string]bool{"no proof": false, "proof": true} {
			t.Run(load.name+"/"+name, func(t *testing.T) {
				simtest.Run(t, 1, func(w *simtest.World) {
					// With varying latencies, a crash can overtake the announcement to the next host. That
					// costs one more host, as package crashloop documents, and these tests count the crashes.
					swarm := w.Swarm()
					swarm.LatencyTail = 0
					w.SetSwarm(swarm)
					s := start(w, load, withProof(proof))
					s.send("first")
					s.awaitDone("first", 30*time.Second)
					w.Run(time.Second)
					script(s, load)
				})
			})
		}
	}
}

func TestAnItemThatCrashesItsHostsIsDelayedAndNamed(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	eachWorkload(t, func(s *service, load workload) {
		s.crashesLeft = math.MaxInt
		s.send(poison)
		s.Run(2 * time.Minute)
		s.T().Logf("%d crashes in two minutes", len(s.crashes))
		require.GreaterOrEqual(s.T(), len(s.crashes), 3, "the item isn't retried")
		s.requireBackoffAfter(2)
		require.Contains(s.T(), strings.Join(s.delays, "\n"), load.logged)

		if !load.ordered {
			s.send("later")
			s.awaitDone("later", 15*time.Second)
		}
		s.crashesLeft = 0 // as after the deployment of a fix
		s.awaitDone(poison, 4*time.Minute)
	})
}

func TestOneCrashDelaysNothing(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	eachWorkload(t, func(s *service, _ workload) {
		s.crashesLeft = 1
		s.send(poison)
		s.awaitDone(poison, time.Minute)
		s.T().Logf("handled %v after the crash", (s.done[poison] - s.crashes[0]).Round(time.Millisecond))
		require.Empty(s.T(), s.delays)
	})
}

// withEndlessCrashes runs a script for one workload with proof of death.
func withEndlessCrashes(t *testing.T, setup func(*node) (submitFunc, error), script func(s *service)) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := start(w, workload{setup: setup}, withProof(true))
		s.crashesLeft = math.MaxInt
		script(s)
	})
}

func TestAnEntityThatCrashesOnATimerCostsOneMoreHost(t *testing.T) {
	withEndlessCrashes(t, rememberedEntities(time.Second), func(s *service) {
		s.send(poison)
		s.Run(time.Minute)
		require.Len(s.T(), s.crashes, 4)
		s.requireBackoffAfter(3)
	})
}

func TestTheNextCrashSinglesOutAnEventWhichAnOperatorCanSkip(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		var totals actor.Ref[projection.Command]
		s := start(w, workload{setup: func(n *node) (submitFunc, error) {
			submit, ref, err := startProjection(n, n.handleHere)
			if !n.HasRole(hostRole) {
				totals = ref
			}
			return submit, err
		}}, withProof(true))
		ask := func(c projection.Command) (status projection.Status, err error) {
			s.front.Do(func() { status, err = actor.AskAs[projection.Status](context.Background(), totals, c) })
			return status, err
		}
		s.crashesLeft = math.MaxInt
		_, err := ask(projection.Pause{}) // so that the three events form one batch
		require.NoError(w.T(), err)
		for _, id := range []string{"before", poison, "after"} {
			s.send(id)
			w.Run(time.Second)
		}
		s.front.Go(func() { totals.Tell(projection.Resume{}) })
		w.Run(10 * time.Second)
		_, err = ask(projection.Skip{})
		require.ErrorContains(w.T(), err, "no event is failing", "the harmless first event can be skipped")

		w.Run(35 * time.Second)
		status, err := ask(projection.GetStatus{})
		require.NoError(w.T(), err)
		require.Equal(w.T(), "account/poison", status.Failing.ID)
		require.Contains(w.T(), status.Trouble, "event 1 of account/poison was in progress")
		_, err = ask(projection.Skip{})
		require.NoError(w.T(), err)
		s.awaitDone("after", time.Second)
		require.Len(w.T(), s.crashes, 3)
	})
}

func TestADelayedSagaIsCompensatedAtItsDeadline(t *testing.T) {
	setup := func(n *node) (submitFunc, error) {
		return startSagas(n, 15*time.Second, saga.Step[job]{
			Name: "book",
			Do: func(_ context.Context, call saga.Call, j *job) error {
				if call.Attempt == 1 { // causes a retry backoff that expires during the crash delay
					return errors.New("try again")
				}
				n.handle(j.ID)
				return nil
			},
			Compensate: func(context.Context, saga.Call, *job) error {
				n.handle("compensation")
				return nil
			},
		})
	}
	withEndlessCrashes(t, setup, func(s *service) {
		s.send(poison)
		s.awaitDone("compensation", 16*time.Second)
		require.Len(s.T(), s.crashes, 4, "two short delays, and then one that lasts until the deadline")
	})
}

func TestAnOrderlyStopDoesNotCountAsACrash(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := start(w, workload{setup: deliveries(true)}, withProof(true))
		w.Until("a host has left", time.Minute, w.Stop(w.Nodes()[4]))
		w.Run(5 * time.Second)
		s.crashesLeft = 1
		s.send(poison)
		s.awaitDone(poison, 5*time.Second)
		require.Empty(w.T(), s.delays)
	})
}

func TestCrashLoopDelaySetsTheFirstDelay(t *testing.T) {
	for _, delay := range []time.Duration{-1, 4 * time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				var cfg troupetest.Config
				cfg.Settings.Cluster.CrashLoopDelay = delay
				s := start(w, workload{setup: projections}, cfg)
				s.crashesLeft = 2
				s.send(poison)
				s.awaitDone(poison, 2*delay+3*time.Second)
				require.Greater(w.T(), s.done[poison]-s.crashes[1], delay)
			})
		})
	}
}

func TestAReminderThatCrashesAfterItsTimeoutIsDelayed(t *testing.T) {
	withEndlessCrashes(t, reminders, func(s *service) {
		s.takes = 6 * time.Second
		s.send(poison)
		s.Run(time.Minute)
		require.NotEmpty(s.T(), s.delays)
		s.requireBackoffAfter(2)
	})
}

// onSlowLinks runs a script on a network in which an announcement takes about 40 ms.
func onSlowLinks(t *testing.T, setup func(*node) (submitFunc, error), script func(s *service)) {
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{LatencyBase: 20 * time.Millisecond})
		script(start(w, workload{setup: setup}, withProof(true)))
	})
}

func TestWorkPullingDoesNotWaitForEachMessageAfterOneCrash(t *testing.T) {
	onSlowLinks(t, deliveries(true), func(s *service) {
		s.Crash(s.Nodes()[4])
		s.Run(time.Second)
		for i := range 200 {
			s.send(strconv.Itoa(i))
		}
		s.Run(time.Second)
		require.Equal(s.T(), 200, len(s.done))
	})
}

func TestAnnouncedEntitiesStillStartBatchByBatch(t *testing.T) {
	onSlowLinks(t, rememberedEntities(0), func(s *service) {
		const entities = 5000 // the crashed host runs a fifth of them, which is several batches per shard
		for i := range entities {
			s.send(strconv.Itoa(i))
		}
		s.Run(10 * time.Second)
		require.Equal(s.T(), entities, len(s.done))
		clear(s.done)
		s.takes = 500 * time.Millisecond
		s.Crash(s.Nodes()[4])
		s.Run(10 * time.Second)
		starts := slices.Sorted(maps.Values(s.done))
		require.Greater(s.T(), len(starts), entities/10)
		require.Greater(s.T(), starts[len(starts)-1]-starts[0], 2*s.takes)
	})
}

func TestAReassignedMessageIsAnnouncedAmidSteadyTraffic(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{LatencyBase: 5 * time.Millisecond})
		s := start(w, workload{setup: deliveries(true)}, withProof(false))
		s.crashesLeft = math.MaxInt
		s.send(poison)
		for i := range 1500 {
			s.send(strconv.Itoa(i))
			w.Run(10 * time.Millisecond)
		}
		require.Len(w.T(), s.crashes, 2)
	})
}
