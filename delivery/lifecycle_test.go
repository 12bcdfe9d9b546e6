package delivery_test

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// These types are the same registered type in two releases.
type (
	oldName struct{ N int }
	newName struct{ N int }
)

func inMinute(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestTypesMatchByTheirRegisteredNames(t *testing.T) {
	for name, c := range map[string]struct {
		name    string
		options []codec.Option
		refused bool
	}{
		"the same name": {name: "job.v1"},
		"an alias":      {name: "job.v2", options: []codec.Option{codec.Alias("job.v1")}},
		"another name":  {name: "other.v1", refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 0, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
				p, err := delivery.NewProducer[oldName](nodes[0].System(), "jobs", delivery.ProducerConfig{})
				require.NoError(t, err)
				require.NoError(t, codec.Register[oldName](nodes[0].System().Registry(), "job.v1"))
				require.NoError(t, codec.Register[newName](nodes[1].System().Registry(), c.name, c.options...))
				testkit.Must(nodes[1].System().Spawn("w", func() actor.Actor { return &confirmer[newName]{producer: from(nodes[1], p.PID())} }))
				err = p.SendConfirmed(inMinute(t), oldName{1})
				if c.refused {
					require.ErrorContains(t, err, "a consumer was refused")
				} else {
					require.NoError(t, err)
				}
			})
		})
	}
}

// Earlier releases compare Go type names, and know no other kind of name.
func TestTheFirstJoinHasTheGoName(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		require.NoError(t, codec.Register[oldName](sys.Registry(), "job.v1"))
		earlier := testkit.NewProbe(t, sys)
		testkit.Must(sys.Spawn("w", func() actor.Actor { return &confirmer[oldName]{producer: earlier.PID()} }))
		join := testkit.ExpectAs[core.Join](earlier)
		require.Equal(t, "delivery_test.oldName", join.Type)

		earlier.Tell(testkit.Must(delivery.NewProducer[oldName](sys, "jobs", delivery.ProducerConfig{})).PID(), join)
		testkit.ExpectAs[core.Joined](earlier)
	})
}

// strictEntity confirms deliveries, and counts all other messages.
type strictEntity struct{ others *atomic.Int64 }

func (e strictEntity) Receive(_ *actor.Context, msg any) {
	if d, ok := msg.(interface{ Confirm() }); ok {
		d.Confirm()
	} else {
		e.others.Add(1)
	}
}

func TestEntitiesAcceptATypeThatWasRenamed(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		var others atomic.Int64
		var all []*sharding.Sharding[any]
		for i, n := range nodes {
			register, accept := codec.Register[newName], delivery.Accept[newName]
			if i == 0 {
				register, accept = codec.Register[oldName], delivery.Accept[oldName]
			}
			require.NoError(t, register(n.System().Registry(), "job.v1"))
			all = append(all, testkit.Must(sharding.Start(n, sharding.Config[any]{
				Name: "account", Shards: 10, New: func(*sharding.Entity) actor.Receiver[any] { return strictEntity{&others} },
				Options: []actor.SpawnOption{
					testkit.Must(delivery.Accept[int](n.System(), delivery.ConsumerConfig{})), testkit.Must(accept(n.System(), delivery.ConsumerConfig{})),
				},
			})))
		}
		time.Sleep(5 * time.Second)
		p := testkit.Must(delivery.NewEntityProducer[oldName](nodes[0].System(), "jobs", all[0], delivery.EntityConfig{}))
		for n := range accountCount {
			require.NoError(t, p.SendConfirmed(inMinute(t), accountID(n), oldName{n}))
		}
		require.NotZero(t, all[1].Stats().Entities+all[2].Stats().Entities)
		require.Zero(t, others.Load())
	})
}

func TestAStoppingSystemFinishesAcceptedMessages(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, r := newProducer(t, sys, delivery.ProducerConfig{}), &record{}
		(&worker{name: "w", producer: p.PID(), record: r, takes: 100 * time.Millisecond}).spawn(t, sys)
		require.NoError(t, p.SendAll(context.Background(), slices.Values(numbers(40))))
		require.NoError(t, sys.Stop(context.Background()))
		require.Equal(t, numbers(40), r.by("w"))
		require.NoError(t, p.Close(context.Background()))
	})
}

func TestAStoppingSystemStoresWhatTrySendHasAccepted(t *testing.T) {
	store := persistence.NewMemory()
	local(t, func(t *testing.T, sys *actor.System) {
		p := busy(t, sys, "first", store)
		for n := range 20 {
			require.NoError(t, p.TrySend(n))
		}
	})
	local(t, func(t *testing.T, sys *actor.System) { require.Equal(t, numbers(20), drain(t, sys, store)) })
}

func TestAnActorThatWaitsInSendDoesNotKeepItsSystemRunning(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		sent := make(chan error, 1)
		testkit.Must(sys.Spawn("sender", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				sent <- testkit.Must(delivery.NewProducer[int](ctx, "jobs", delivery.ProducerConfig{})).Send(context.Background(), 1)
			})
		})).Tell("go")
		synctest.Wait()
		require.NoError(t, sys.Stop(context.Background()))
		require.ErrorIs(t, <-sent, delivery.ErrClosed)
	})
}

func TestASecondCloseWaitsToo(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p := newProducer(t, sys, delivery.ProducerConfig{})
		require.ErrorContains(t, p.Send(inMinute(t), 1), "no consumer has joined")
		(&worker{name: "w", producer: p.PID(), record: &record{}, takes: time.Hour}).spawn(t, sys)
		require.NoError(t, p.Send(inMinute(t), 1))
		closed := make(chan error)
		for range 2 {
			go func() { closed <- p.Close(inMinute(t)) }()
		}
		require.ErrorContains(t, <-closed, "1 messages are not confirmed")
		require.ErrorContains(t, <-closed, "1 messages are not confirmed")
	})
}

// exiting is a message whose encoder calls runtime.Goexit if the value is true.
type exiting bool

func (e exiting) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	if e {
		runtime.Goexit()
	}
	return b, nil
}

func (*exiting) DecodeWire(codec.Scope, []byte) error { return nil }

func TestAnEncoderThatEndsItsGoroutineLosesOnlyItsMessage(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		for _, n := range nodes {
			require.NoError(t, codec.Register[exiting](n.System().Registry(), "exiting"))
		}
		p := testkit.Must(delivery.NewProducer[exiting](nodes[0].System(), "jobs", delivery.ProducerConfig{}))
		// The message is accepted for a local consumer, so the producer's actor has to encode it later.
		local := testkit.Must(nodes[0].System().Spawn("local", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if ctx.Message() == "start" {
					testkit.Must(delivery.Consume[exiting](ctx, p.PID(), delivery.ConsumerConfig{}))
				}
			})
		}))
		local.Tell("start")
		require.NoError(t, p.Send(inMinute(t), true))
		testkit.Must(nodes[1].System().Spawn("w", func() actor.Actor { return &confirmer[exiting]{producer: from(nodes[1], p.PID())} }))
		require.NoError(t, actor.GracefulStop(inMinute(t), local))
		require.ErrorContains(t, p.Flush(inMinute(t)), "runtime.Goexit")
		require.NoError(t, p.SendConfirmed(inMinute(t), false))
		require.ErrorContains(t, p.Close(inMinute(t)), "1 messages couldn't be encoded")
	})
}

// unreadable is a message whose decoder calls runtime.Goexit.
type unreadable struct{}

func (unreadable) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }
func (*unreadable) DecodeWire(codec.Scope, []byte) error              { runtime.Goexit(); return nil }

func TestADecoderThatEndsItsGoroutineEndsTheConsumerAndNotTheProducer(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		require.NoError(t, codec.Register[unreadable](sys.Registry(), "unreadable"))
		p := testkit.Must(delivery.NewProducer[unreadable](sys, "jobs", delivery.ProducerConfig{Durable: delivery.Durable{ID: "jobs", Store: persistence.NewMemory()}}))
		ended := make(chan error, 1)
		testkit.Must(sys.Spawn("w", func() actor.Actor {
			return &confirmer[unreadable]{producer: p.PID(), ended: func(m actor.Terminated) { ended <- m.Cause }}
		}))
		require.NoError(t, p.Send(inMinute(t), unreadable{}))
		require.ErrorContains(t, <-ended, "the decoder called runtime.Goexit")
		_, _, runs := p.PID().Pending()
		require.True(t, runs)
	})
}
