package delivery_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
)

// A producer's node crashes in the middle of its work. The next producer of the same queue,
// on another node, sends what isn't confirmed.
func TestStoredMessagesSurviveTheirProducer(t *testing.T) {
	for name, workPulling := range map[string]bool{"point to point": false, "work pulling": true} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 5, func(t *testing.T, world *clustertest.World, nodes []*cluster.Cluster) {
				ctx, r := context.Background(), &record{}
				cfg := delivery.ProducerConfig{WorkPulling: workPulling, Durable: delivery.Durable{ID: "numbers", Store: persistence.NewMemory()}}
				produce := func(n *cluster.Cluster, w string) *delivery.Producer[int] {
					cfg.Durable.Epoch.Count++
					p := newProducer(t, n.System(), cfg)
					worker := &worker{name: w, producer: from(nodes[2], p.PID()), record: r, takes: 20 * time.Millisecond}
					worker.spawn(t, nodes[2].System())
					return p
				}
				p := produce(nodes[0], "first")
				for n := range 200 {
					require.NoError(t, p.Send(ctx, n))
				}
				world.Crash(nodes[0])
				p = produce(nodes[1], "second")
				for n := 200; n < 300; n++ {
					require.NoError(t, p.Send(ctx, n))
				}
				require.NoError(t, p.Close(ctx))
				require.Equal(t, numbers(300), slices.Compact(slices.Sorted(slices.Values(append(r.by("first"), r.by("second")...)))))
				require.True(t, slices.IsSorted(r.by("second")))
			})
		})
	}
}

func TestStoredMessagesReachTheirEntitiesAfterACrash(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, world *clustertest.World, nodes []*cluster.Cluster) {
		ctx, r := context.Background(), &record{}
		all := accounts(t, nodes, r)
		cfg := delivery.EntityConfig{Durable: delivery.Durable{ID: "payments", Store: persistence.NewMemory()}}
		p, err := delivery.NewEntityProducer[int](nodes[0].System(), "payments", all[0], cfg)
		require.NoError(t, err)
		for n := range 100 {
			require.NoError(t, p.Send(ctx, accountID(n), n))
		}
		world.Crash(nodes[0])
		cfg.Durable.Epoch.Count++
		p, err = delivery.NewEntityProducer[int](nodes[1].System(), "payments", all[1], cfg)
		require.NoError(t, err)
		require.NoError(t, p.Close(ctx))
		for k := range accountCount {
			require.Len(t, r.by(accountID(k)), (99-k)/accountCount+1)
			require.True(t, slices.IsSorted(r.by(accountID(k))))
		}
	})
}

// flaky is a store that is unavailable or slow for a while.
type flaky struct {
	*persistence.Memory
	down  bool
	takes time.Duration
}

func (f *flaky) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if f.down {
		return persistence.ErrInDoubt
	}
	time.Sleep(f.takes)
	return f.Memory.Append(ctx, id, epoch, events)
}

// While the store is down, messages wait. None is delivered twice afterwards.
func TestMessagesWaitWhileTheStoreIsDown(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		store, r, ctx := &flaky{Memory: persistence.NewMemory()}, &record{}, context.Background()
		p := newProducer(t, sys, delivery.ProducerConfig{Durable: delivery.Durable{ID: "numbers", Store: store}})
		(&worker{name: "w", producer: p.PID(), record: r}).spawn(t, sys)
		require.NoError(t, p.Send(ctx, 0))
		synctest.Wait()
		store.down = true
		limited, cancel := context.WithTimeout(ctx, time.Minute+time.Millisecond)
		defer cancel()
		err := p.Send(limited, 1)
		require.ErrorContains(t, err, "being stored")
		require.NotErrorIs(t, err, delivery.ErrNoDemand)
		require.Equal(t, numbers(1), r.by("w"))
		store.down = false
		require.NoError(t, p.SendConfirmed(ctx, 2))
		require.NoError(t, p.Close(ctx))
		require.Equal(t, numbers(3), r.by("w"))
	})
}

// A slow write is repeated, and so is answered twice. No sender may mistake the second answer for the
// answer to its own message, which the next producer would then lack.
func TestARepeatedWriteAcknowledgesNoOtherMessage(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		store, r, ctx := &flaky{Memory: persistence.NewMemory()}, &record{}, context.Background()
		cfg := delivery.ProducerConfig{Durable: delivery.Durable{ID: "numbers", Store: store}}
		p := newProducer(t, sys, cfg)
		(&worker{name: "first", producer: p.PID(), record: r, takes: time.Hour}).spawn(t, sys)
		synctest.Wait()
		store.takes = 8 * time.Second
		go func() { _ = p.Send(ctx, 0) }()
		synctest.Wait()
		require.NoError(t, p.Send(ctx, 1))
		store.takes = 0
		cfg.Durable.Epoch.Count++
		next, err := delivery.NewProducer[int](sys, "next", cfg)
		require.NoError(t, err)
		(&worker{name: "second", producer: next.PID(), record: r}).spawn(t, sys)
		require.NoError(t, next.SendConfirmed(ctx, 2))
		require.Equal(t, numbers(3), r.by("second"))
	})
}

// If a confirmation can't be stored, Close returns an error, and the message is delivered again.
func TestALostConfirmationFailsCloseAndRepeatsTheMessage(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		store, r, ctx := &flaky{Memory: persistence.NewMemory()}, &record{}, context.Background()
		cfg := delivery.ProducerConfig{Durable: delivery.Durable{ID: "numbers", Store: store}}
		p := newProducer(t, sys, cfg)
		(&worker{name: "first", producer: p.PID(), record: r, takes: time.Second}).spawn(t, sys)
		require.NoError(t, p.Send(ctx, 0))
		store.down = true
		limited, cancel := context.WithTimeout(ctx, time.Minute+time.Millisecond)
		defer cancel()
		require.ErrorContains(t, p.Close(limited), "not stored up to its end")
		store.down = false
		require.NoError(t, actor.AwaitTermination(ctx, p.PID()))
		p = newProducer(t, sys, cfg)
		(&worker{name: "second", producer: p.PID(), record: r}).spawn(t, sys)
		require.NoError(t, p.Close(ctx))
		require.Equal(t, r.by("first"), r.by("second"))
	})
}

// A new producer of a queue continues the numbers of the last one.
func TestANewProducerContinuesTheMessageIDsOfADurableQueue(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		ctx, seen := context.Background(), []uint64(nil)
		cfg := delivery.ProducerConfig{Durable: delivery.Durable{ID: "numbers", Store: persistence.NewMemory()}}
		for range 3 {
			p := newProducer(t, sys, cfg)
			w, err := sys.Spawn("w", func() actor.Actor {
				return &collector{producer: p.PID(), got: func(d delivery.Delivery[int]) {
					require.Equal(t, "numbers", d.Source)
					seen = append(seen, d.ID)
				}}
			})
			require.NoError(t, err)
			require.NoError(t, p.SendAll(ctx, slices.Values(numbers(2))))
			require.NoError(t, p.Close(ctx))
			require.NoError(t, actor.GracefulStop(ctx, w))
			require.NoError(t, actor.AwaitTermination(ctx, p.PID()))
		}
		require.Equal(t, []uint64{1, 2, 3, 4, 5, 6}, seen)
	})
}

// collector confirms every delivery, and passes it to the function got.
type collector struct {
	producer actor.PID
	got      func(delivery.Delivery[int])
}

func (c *collector) PreStart(ctx *actor.Context) error {
	_, err := delivery.Consume[int](ctx, c.producer, delivery.ConsumerConfig{})
	return err
}

func (c *collector) Receive(ctx *actor.Context) {
	if d, ok := ctx.Message().(delivery.Delivery[int]); ok {
		c.got(d)
		d.Confirm()
	}
}

// A producer whose queue has a new owner stops, and reports why.
func TestAProducerStopsWhenItsQueueHasANewOwner(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		ctx, store := context.Background(), persistence.NewMemory()
		p := newProducer(t, sys, delivery.ProducerConfig{Durable: delivery.Durable{ID: "numbers", Store: store}})
		(&worker{name: "w", producer: p.PID(), record: &record{}}).spawn(t, sys)
		require.NoError(t, p.Send(ctx, 0))
		_, err := store.Claim(ctx, "numbers", actor.Epoch{Count: 1})
		require.NoError(t, err)
		err = p.SendConfirmed(ctx, 1)
		require.ErrorIs(t, err, delivery.ErrClosed)
		require.ErrorIs(t, err, persistence.ErrFenced)
		require.ErrorIs(t, p.TrySend(2), persistence.ErrFenced)
	})
}

func TestMessagesThatCantBeStoredAreRefused(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		cfg := delivery.ProducerConfig{Durable: delivery.Durable{ID: "texts", Store: persistence.NewMemory()}}
		texts, err := delivery.NewProducer[any](sys, "texts", cfg)
		require.NoError(t, err)
		ctx := context.Background()
		require.ErrorIs(t, texts.Send(ctx, strings.Repeat("x", 600<<10)), codec.ErrTooLarge)
		require.ErrorContains(t, texts.TrySend(errors.New), "can't be stored")
		cfg.Durable.Store = nil
		_, err = delivery.NewProducer[int](sys, "more", cfg)
		require.ErrorContains(t, err, "no Store")
	})
}
