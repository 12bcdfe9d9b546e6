package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
)

func durable(store delivery.Store) delivery.ProducerConfig {
	return delivery.ProducerConfig{Durable: delivery.Durable{ID: "numbers", Store: store}}
}

// backup copies the queue.
func backup(t *testing.T, from persistence.Journal) *persistence.Memory {
	ctx, to := context.Background(), persistence.NewMemory()
	for e, err := range from.Replay(ctx, "numbers", 1, persistence.SeqMax) {
		require.NoError(t, err)
		require.NoError(t, to.Append(ctx, "numbers", actor.Epoch{}, []persistence.Event{e}))
	}
	return to
}

func TestIDsGrowAcrossLostStorage(t *testing.T) {
	for title, moves := range map[string]bool{"later, on another node": true, "at the same time, on the same node": false} {
		t.Run(title, func(t *testing.T) {
			inCluster(t, 5, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
				ctx, sys, ids := context.Background(), nodes[0].System(), []uint64(nil)
				produce := func(store delivery.Store) {
					if moves {
						time.Sleep(time.Millisecond)
						sys = nodes[len(ids)/3%len(nodes)].System()
					}
					p := newProducer(t, sys, durable(store))
					_, err := sys.Spawn("", func() actor.Actor {
						return &collector{producer: p.PID(), got: func(d delivery.Delivery[int]) { ids = append(ids, d.ID) }}
					})
					require.NoError(t, err)
					require.NoError(t, p.SendAll(ctx, slices.Values(numbers(3))))
					require.NoError(t, p.Close(ctx))
					require.NoError(t, actor.AwaitTermination(ctx, p.PID()))
				}
				store := persistence.NewMemory()
				produce(store)
				restored := backup(t, store)
				produce(store)
				produce(restored)
				produce(persistence.NewMemory())
				require.Len(t, ids, 12)
				require.Equal(t, slices.Compact(slices.Sorted(slices.Values(ids))), ids)
			})
		})
	}
}

// busy starts a producer whose consumer confirms nothing.
func busy(t *testing.T, sys *actor.System, name string, store delivery.Store) *delivery.Producer[int] {
	p, err := delivery.NewProducer[int](sys, name, durable(store))
	require.NoError(t, err)
	(&worker{name: name + "-worker", producer: p.PID(), record: &record{}, takes: time.Hour}).spawn(t, sys)
	synctest.Wait()
	return p
}

// drain returns the messages that are in the store.
func drain(t *testing.T, sys *actor.System, store delivery.Store) []int {
	p, r := newProducer(t, sys, durable(store)), &record{}
	(&worker{name: "drain", producer: p.PID(), record: r}).spawn(t, sys)
	require.NoError(t, p.Close(context.Background()))
	return r.by("drain")
}

func TestTheSecondWriterOfAQueueIsRefused(t *testing.T) {
	for _, c := range []struct {
		message int
		later   time.Duration
		inDoubt bool
	}{{1, 0, false}, {2, 0, false}, {2, time.Second, false}, {2, 0, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			local(t, func(t *testing.T, sys *actor.System) {
				ctx, store := context.Background(), persistencetest.NewFaulty(persistence.NewMemory(), nil)
				first := busy(t, sys, "first", store)
				time.Sleep(c.later)
				second := busy(t, sys, "second", store)
				require.NoError(t, first.Send(ctx, 1))
				if c.inDoubt {
					store.FailNext(1, persistencetest.OpAppend, persistencetest.DoubtLost())
				}
				err := second.Send(ctx, c.message)
				require.ErrorIs(t, err, delivery.ErrClosed)
				require.ErrorIs(t, err, persistence.ErrConflict)
				require.ErrorContains(t, err, "another producer")
				require.NoError(t, first.Send(ctx, 3))
				require.Equal(t, []int{1, 3}, drain(t, sys, store))
			})
		})
	}
}

func TestAProducerKnowsItsOwnWriteThatWasInDoubt(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		store := persistencetest.NewFaulty(persistence.NewMemory(), nil)
		p := busy(t, sys, "first", store)
		for n := range 2 {
			store.FailNext(1, persistencetest.OpAppend, persistencetest.DoubtKept())
			require.NoError(t, p.Send(context.Background(), n))
		}
		require.Equal(t, numbers(2), drain(t, sys, store))
	})
}

func TestAProducerContinuesAfterAFailoverThatLostWrites(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		ctx, store, r := context.Background(), &flaky{Memory: persistence.NewMemory()}, &record{}
		p := newProducer(t, sys, durable(store))
		(&worker{name: "w", producer: p.PID(), record: r}).spawn(t, sys)
		require.NoError(t, p.SendConfirmed(ctx, 0))
		standby := backup(t, store)
		require.NoError(t, p.SendConfirmed(ctx, 1))
		synctest.Wait()
		store.Memory = standby
		require.NoError(t, p.SendConfirmed(ctx, 2))
		require.NoError(t, p.Close(ctx))
		require.Equal(t, numbers(3), r.by("w"))
	})
}

// locked is a store that can't be read.
type locked struct{ *persistence.Memory }

var errPassword = errors.New("password authentication failed")

func (locked) Claim(context.Context, string, actor.Epoch) (uint64, error) { return 0, errPassword }

func TestWaitsNameTheFailureOfTheStore(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p := busy(t, sys, "first", locked{persistence.NewMemory()})
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err := p.Send(ctx, 1)
		require.ErrorIs(t, err, delivery.ErrNoDemand, "the message was not sent")
		require.ErrorIs(t, err, errPassword)
		require.ErrorIs(t, p.Close(ctx), errPassword)
	})
}

func TestCloseReportsWhatAnEndedProducerHasLost(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		ctx := context.Background()
		p := newProducer(t, sys, delivery.ProducerConfig{})
		(&worker{name: "w", producer: p.PID(), record: &record{}, takes: time.Hour}).spawn(t, sys)
		require.NoError(t, p.SendAll(ctx, slices.Values(numbers(3))))
		sys.StopActor(p.PID())
		require.NoError(t, actor.AwaitTermination(ctx, p.PID()))
		require.ErrorContains(t, p.Close(ctx), "3 messages are not confirmed")
		require.NoError(t, p.Close(ctx), "closing again has no effect")
	})
}

func TestTheQueueOfAnotherKindOfProducerIsRefused(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		ctx, sys, store := context.Background(), nodes[0].System(), persistence.NewMemory()
		require.NoError(t, busy(t, sys, "first", store).Send(ctx, 1))
		p, err := delivery.NewEntityProducer[int](sys, "second", accounts(t, nodes, &record{})[0], delivery.EntityConfig{Durable: durable(store).Durable})
		require.NoError(t, err)
		require.ErrorContains(t, p.Send(ctx, accountID(0), 2), "other kind of producer")
		require.Equal(t, []int{1}, drain(t, sys, store))
	})
}
