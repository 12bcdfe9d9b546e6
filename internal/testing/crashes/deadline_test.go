package crashes_test

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// checkouts returns a workload of sagas with a deadline. Their first step handles the item, and
// their outcomes are recorded as the items "ID completed" and "ID compensated". Nobody waits for a
// result, so only sharding restarts a saga after a crash.
func checkouts(deadline time.Duration) workload {
	return workload{setup: func(n *node) (submitFunc, error) {
		record := func(outcome string) func(context.Context, saga.Call, *job) error {
			return func(_ context.Context, call saga.Call, _ *job) error {
				n.done[call.ID+" "+outcome] = n.Elapsed()
				return nil
			}
		}
		charge := func(_ context.Context, call saga.Call, _ *job) error {
			n.handle(call.ID)
			return nil
		}
		cfg := saga.Config[job]{Deadline: deadline}
		cfg.Sharding.Role, cfg.Sharding.Shards = hostRole, 20
		steps := []saga.Step[job]{{Name: "charge", Do: charge, Compensate: record("compensated")}, {Name: "ship", Do: record("completed")}}
		sagas, err := troupe.Saga(n.Node, "checkout", steps, cfg)
		return func(ctx context.Context, id string) error { return sagas.Begin(ctx, id, job{id}) }, err
	}}
}

func TestHarmlessSagasMeetTheirDeadlineAfterSeveralCrashes(t *testing.T) {
	for crashes, deadline := range map[int]time.Duration{2: 20 * time.Second, 3: 40 * time.Second} {
		t.Run(fmt.Sprint(crashes, " crashes"), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				const sagas = 40
				s := start(w, checkouts(deadline), withProof(true))
				s.takes = 10 * time.Second
				for i := range sagas {
					s.send(strconv.Itoa(i))
				}
				for i := range crashes {
					w.Run(time.Duration(1+2*i*i) * time.Second)
					w.Crash(w.Nodes()[4-i])
				}
				for i := range sagas {
					s.awaitDone(fmt.Sprint(i, " completed"), deadline)
				}
			})
		})
	}
}

func TestASagaThatCrashesItsHostsEndsAtMostFourBeforeItsDeadline(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for _, deadline := range []time.Duration{10 * time.Second, 45 * time.Second, 2 * time.Minute} {
		for name, proof := range map[string]bool{"no proof": false, "proof": true} {
			t.Run(fmt.Sprint(deadline, "/", name), func(t *testing.T) {
				simtest.Run(t, 1, func(w *simtest.World) {
					s := start(w, checkouts(deadline), withProof(proof))
					s.crashesLeft = math.MaxInt
					s.send(poison)
					// If the deadline passes during a failover, the compensation waits for a full delay.
					s.awaitDone(poison+" compensated", deadline+3*time.Minute)
					require.LessOrEqual(w.T(), len(s.crashes), 4, "crashes: %v", s.crashes)
				})
			})
		}
	}
}
