package service_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestAResponseSaysWhetherTheRequestMayHaveHadItsEffect(t *testing.T) {
	for want, errs := range map[string][]error{
		"not-done": {
			actor.ErrOverloaded, actor.ErrMailboxFull, actor.ErrBackpressure, persistence.ErrUnavailable,
			&actor.DeadLetterError{Reason: actor.DropOverloaded}, &actor.DeadLetterError{Reason: actor.DropBufferFull},
		},
		"unknown": {
			actor.ErrTimeout, actor.ErrStopped, context.Canceled, errors.Join(persistence.ErrUnavailable, persistence.ErrInDoubt),
			errors.Join(actor.ErrTimeout, actor.ErrOverloaded), &actor.DeadLetterError{Reason: actor.DropConnectionLost},
			&actor.DeadLetterError{Reason: actor.DropBackpressure, Answer: true},
		},
	} {
		for _, err := range errs {
			w := httptest.NewRecorder()
			troupe.Statuses{}.Respond(w, httptest.NewRequest("POST", "/", nil), nil, fmt.Errorf("ask: %w", err))
			require.Equal(t, http.StatusServiceUnavailable, w.Code, "%v", err)
			require.Equal(t, want, w.Header().Get("Troupe-Outcome"), "%v", err)
			require.Equal(t, want == "not-done", troupe.NotDone(err), "%v", err)
		}
	}
	require.False(t, troupe.NotDone(nil))
	require.False(t, troupe.NotDone(errors.Join(saga.ErrParked, actor.ErrOverloaded)))
}

func TestADisconnectIsNoServerErrorButAStoppingNodeIs(t *testing.T) {
	for cause, want := range map[error]int{nil: 499, actor.ErrStopped: 503} {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(cause)
		w := httptest.NewRecorder()
		troupe.Statuses{}.Respond(w, httptest.NewRequestWithContext(ctx, "GET", "/", nil), nil, ctx.Err())
		require.Equal(t, want, w.Code)
	}
}

func TestRequestsBeyondTheLimitAreRefusedAndCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cfg troupetest.Config
		cfg.Settings.HTTP.RequestsMax = 4
		release := make(chan struct{})
		node := troupetest.Start(t, func(n *troupe.Node) error {
			return n.Serve(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/slow" {
					<-release
				}
			}))
		}, cfg)
		for range 2 {
			go node.Request("POST", "/slow", "")
		}
		synctest.Wait()
		refused := node.Request("POST", "/slow", "")
		require.Equal(t, http.StatusServiceUnavailable, refused.Status)
		require.Equal(t, "not-done", refused.Header.Get("Troupe-Outcome"))
		require.Equal(t, http.StatusOK, node.Request("POST", "/other", "").Status)
		metrics := management.Metrics(node.Cluster())
		at := slices.IndexFunc(metrics, func(m management.Metric) bool { return m.Name == "http_refused_requests_total" })
		require.Contains(t, metrics[at].Samples, management.Sample{Value: 1, Labels: []string{"port", "service", "reason", "requests"}})
		close(release)
		synctest.Wait()
		require.Equal(t, http.StatusOK, node.Request("POST", "/slow", "").Status)
	})
}

func TestAnIDThatNoStoreAcceptsIsRefusedWithoutAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bonuses *saga.Sagas[Account]
		node := troupetest.Start(t, func(n *troupe.Node) (err error) {
			bonuses, err = troupe.Saga(n, "bonus", []saga.Step[Account]{saga.Sleep[Account]("wait", 1)})
			return errors.Join(err, setup(n))
		})
		for _, id := range []string{"%ff", "a%00", "a%00"} {
			require.Equal(t, http.StatusBadRequest, node.Request("POST", "/accounts/"+id, "").Status)
		}
		require.Zero(t, node.System().Failures())
		require.ErrorIs(t, bonuses.Begin(t.Context(), "\xff", Account{}), sharding.ErrInvalidID)
	})
}

// limitedCharge is a request with a limit of two concurrent asks on each node.
type limitedCharge struct {
	actor.Returns[bool]
	actor.MessageOf[limitedCharge]
}

func (limitedCharge) RequestTraits() actor.RequestTraits { return actor.RequestTraits{OpenMax: 2} }

type slowCharger struct{}

func (slowCharger) Receive(ctx *actor.Context, m limitedCharge) {
	answer := actor.ReplyLater(ctx, m)
	ctx.System().Clock().AfterFunc(2*time.Second, func() { answer.Reply(true) })
}

// chargeForwarder consults the charger with CallThen, and then forwards the request to it.
type chargeForwarder struct{ charger actor.Ref[limitedCharge] }

func (f chargeForwarder) Receive(ctx *actor.Context, m limitedCharge) {
	actor.CallThen(ctx, f.charger, m, func(bool, error) { ctx.Forward(f.charger) })
}

func TestAFixedLimitForgetsAnAskThatACallbackForwardsToAnotherNode(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		nodes := troupetest.Simulate(w, func(n *troupe.Node) error {
			return codec.Register[limitedCharge](n.System().Registry(), "test.limitedCharge")
		}).Fleet(2)
		w.Run(30 * time.Second)
		here, there := nodes[0].System(), nodes[1].System()
		charger, err := actor.SpawnTyped(there, "charger", func() actor.Receiver[limitedCharge] { return slowCharger{} })
		require.NoError(w.T(), err)
		remote := actor.Narrow[limitedCharge](here.RefOf(charger.Location()))
		forwarder, err := actor.SpawnTyped(here, "", func() actor.Receiver[limitedCharge] { return chargeForwarder{remote} }, actor.ShedAsks(true))
		require.NoError(w.T(), err)
		// The asks come from the charger's node, so their answers never pass through the forwarder's.
		fromThere := actor.Narrow[limitedCharge](there.RefOf(forwarder.Location()))
		for range 3 { // one more than the limit
			nodes[1].Do(func() { _, err = actor.Ask(context.Background(), fromThere, limitedCharge{}) })
			require.NoError(w.T(), err)
		}
	})
}

func TestAFixedLimitAppliesOnEachHostBeforeAnEntityStarts(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{LatencyBase: time.Millisecond})
		chargers, started := map[*actor.System]*troupe.Entities[limitedCharge]{}, 0
		nodes := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			registered := codec.Register[limitedCharge](n.System().Registry(), "test.limitedCharge")
			chargers[n.System()], err = troupe.Sharded(n, "charger", func(*troupe.Entity) actor.Receiver[limitedCharge] {
				started++
				return slowCharger{}
			})
			return errors.Join(registered, err)
		}).Fleet(2)
		w.Run(30 * time.Second)
		sys := nodes[0].System()
		for round := range 3 {
			answered, refused := 0, 0
			started = 0
			charge := func(id string) {
				_, err := actor.Ask(context.Background(), chargers[sys].Ref(id), limitedCharge{})
				if err == nil {
					answered++
				} else if errors.Is(err, actor.ErrOverloaded) && troupe.NotDone(err) {
					refused++
				}
			}
			for i := range 40 {
				nodes[0].Do(func() { sys.Executor().Go(func() { charge(fmt.Sprint(round, "-", i)) }) })
			}
			w.Run(10 * time.Second)
			require.Equal(w.T(), []int{4, 36}, []int{answered, refused})
		}
		require.Equal(w.T(), 4, started, "in the last round")
	})
}
