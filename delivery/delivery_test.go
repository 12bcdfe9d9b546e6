package delivery_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/testkit"
)

// record is what the workers of a test have seen.
type record struct {
	mu   sync.Mutex
	seen map[string][]int // by worker
}

func (r *record) add(worker string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		r.seen = map[string][]int{}
	}
	r.seen[worker] = append(r.seen[worker], n)
}

func (r *record) by(worker string) []int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.seen[worker])
}

// worker consumes numbers. Each takes some time, and may make the worker fail.
type worker struct {
	name     string
	producer actor.PID
	cfg      delivery.ConsumerConfig
	record   *record
	takes    time.Duration
	fails    func(n int) bool
	ended    func(actor.Terminated)
}

func (w *worker) spawn(t *testing.T, sys *actor.System) actor.PID {
	t.Helper()
	pid, err := sys.Spawn(w.name, func() actor.Actor { return w })
	require.NoError(t, err)
	return pid
}

func (w *worker) PreStart(ctx *actor.Context) error {
	consumer, err := delivery.Consume[int](ctx, w.producer, w.cfg)
	if err == nil && w.ended != nil {
		ctx.Watch(consumer)
	}
	return err
}

func (w *worker) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case delivery.Delivery[int]:
		if w.fails != nil && w.fails(m.Message) {
			ctx.Fail(errors.New("the printer is out of paper"))
			return
		}
		if w.takes > 0 {
			ctx.After(w.takes, m)
			w.record.add(w.name, m.Message)
			ctx.Become(func(ctx *actor.Context) {
				if d, ok := ctx.Message().(delivery.Delivery[int]); ok {
					ctx.Unbecome()
					d.Confirm()
				}
			})
			return
		}
		w.record.add(w.name, m.Message)
		m.Confirm()
		m.Confirm() // a second confirmation has no effect
	case actor.Terminated:
		w.ended(m)
	}
}

// lossy returns an observer that loses a percentage of the messages between producers and
// consumers.
func lossy(percent int, seed uint64) *access.Observer {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 3))
	return &access.Observer{Send: func(s access.Sending) (any, error) {
		switch s.Message.(type) {
		case core.Join, core.Joined, core.Pull, core.Items, core.Gone:
			mu.Lock()
			defer mu.Unlock()
			if random.IntN(100) < percent {
				return nil, errors.New("lost")
			}
		}
		return s.Message, nil
	}}
}

// inCluster runs f with three nodes. loss is the percentage of lost messages of the protocol.
func inCluster(t *testing.T, loss int, f func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		seed := uint64(0)
		w.Configure = func(c *clustertest.Config) {
			c.System = access.Observe(c.System, lossy(loss, seed))
			seed++
			require.NoError(t, delivery.Register(c.System.Registry))
		}
		f(t, w, w.Start("n0:1", "n1:1", "n2:1"))
	})
}

// from returns the ref to an actor as it arrives on node n.
func from(n *cluster.Cluster, pid actor.PID) actor.PID { return n.System().RefOf(pid.Location()) }

func numbers(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

// sendAll sends the first n numbers, and waits until they are confirmed.
func sendAll(p *delivery.Producer[int], n int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	return errors.Join(p.SendAll(ctx, slices.Values(numbers(n))), p.Flush(ctx))
}

func newProducer(t *testing.T, sys *actor.System, cfg delivery.ProducerConfig) *delivery.Producer[int] {
	t.Helper()
	p, err := delivery.NewProducer[int](sys, "numbers", cfg)
	require.NoError(t, err)
	return p
}

// Messages are lost, and connections break again and again. Each message still arrives once
// and in order.
func TestNothingIsLostBetweenNodes(t *testing.T) {
	inCluster(t, 15, func(t *testing.T, world *clustertest.World, nodes []*cluster.Cluster) {
		p, r := newProducer(t, nodes[0].System(), delivery.ProducerConfig{}), &record{}
		w := &worker{name: "w", producer: from(nodes[1], p.PID()), record: r, takes: 10 * time.Millisecond}
		w.spawn(t, nodes[1].System())
		done := make(chan error)
		go func() { done <- sendAll(p, 1000) }()
		for range 10 {
			time.Sleep(700 * time.Millisecond)
			world.Net.Cut("n0:1", "n1:1")
			time.Sleep(300 * time.Millisecond)
			world.Net.Heal("n0:1", "n1:1")
		}
		require.NoError(t, <-done)
		require.Equal(t, numbers(1000), r.by("w"))
	})
}

// Two nodes share the work. One of them crashes, and the other does the rest.
func TestAnotherNodeFinishesTheWorkOfACrashedNode(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, world *clustertest.World, nodes []*cluster.Cluster) {
		p, r := newProducer(t, nodes[0].System(), delivery.ProducerConfig{WorkPulling: true}), &record{}
		for _, n := range nodes[1:] {
			w := &worker{name: n.Self().Addr[:2], producer: from(n, p.PID()), record: r, takes: 20 * time.Millisecond, cfg: delivery.ConsumerConfig{Window: 3}}
			w.spawn(t, n.System())
		}
		done := make(chan error)
		go func() { done <- sendAll(p, 400) }()
		world.Until("both are at work", time.Minute, func() bool { return len(r.by("n1")) > 20 && len(r.by("n2")) > 20 })
		world.Cut(nodes[1])
		require.NoError(t, <-done)
		one, two := r.by("n1"), r.by("n2")
		all := slices.Sorted(slices.Values(append(one, two...)))
		require.LessOrEqual(t, len(all)-400, 3, "only what was with the crashed node comes twice")
		require.Equal(t, numbers(400), slices.Compact(all))
	})
}

// A consumer that was given a path continues with the next producer at that path.
func TestAConsumerContinuesWithTheNextProducerAtItsPath(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		r := &record{}
		w := &worker{name: "w", producer: nodes[1].System().RefAt(nodes[0].Self().Addr, "/user/numbers"), record: r}
		w.spawn(t, nodes[1].System())
		for i := range 3 {
			p := newProducer(t, nodes[0].System(), delivery.ProducerConfig{})
			require.NoError(t, p.SendConfirmed(context.Background(), i))
			require.NoError(t, p.Close(context.Background()))
			require.NoError(t, p.Close(context.Background()))
			require.NoError(t, actor.AwaitTermination(context.Background(), p.PID()))
		}
		require.Equal(t, numbers(3), r.by("w"))
	})
}

// loose is registered, but its encoding fails for some values.
type loose struct{ Bad bool }

func (l loose) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	if l.Bad {
		return nil, errors.New("it can't be written down")
	}
	return b, nil
}
func (*loose) DecodeWire(codec.Scope, []byte) error { return nil }

// One message that can't be sent doesn't hold up the others.
func TestAMessageThatCantBeEncodedHoldsUpNoOther(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		for _, n := range nodes {
			require.NoError(t, codec.Register[loose](n.System().Registry(), "loose", codec.PermissionMember))
		}
		p, err := delivery.NewProducer[loose](nodes[0].System(), "loose", delivery.ProducerConfig{})
		require.NoError(t, err)
		_, err = nodes[1].System().Spawn("w", func() actor.Actor { return &confirmer[loose]{producer: from(nodes[1], p.PID())} })
		require.NoError(t, err)
		ctx := context.Background()
		require.NoError(t, p.SendConfirmed(ctx, loose{}))
		require.ErrorContains(t, p.SendConfirmed(ctx, loose{Bad: true}), "can't be written down")
		require.NoError(t, p.SendConfirmed(ctx, loose{}))
		require.NoError(t, p.Flush(ctx))
	})
}

// confirmer confirms every delivery that it receives.
type confirmer[M any] struct {
	producer actor.PID
	ended    func(actor.Terminated)
}

func (c *confirmer[M]) PreStart(ctx *actor.Context) error {
	consumer, err := delivery.Consume[M](ctx, c.producer, delivery.ConsumerConfig{})
	if c.ended != nil {
		ctx.Watch(consumer)
	}
	return err
}

func (c *confirmer[M]) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case delivery.Delivery[M]:
		m.Confirm()
	case actor.Terminated:
		c.ended(m)
	}
}

// local runs f with a system in virtual time.
func local(t *testing.T, f func(t *testing.T, sys *actor.System)) {
	synctest.Test(t, func(t *testing.T) {
		log := testkit.Logger(t)
		sys, err := actor.NewSystem("test", actor.Config{Logger: &log})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		f(t, sys)
	})
}

// An actor sends as much as there is demand for, and is notified when it can continue.
func TestAnActorSendsOnDemandAndReceivesConfirmationsInOrder(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, r := newProducer(t, sys, delivery.ProducerConfig{}), &record{}
		require.ErrorIs(t, p.TrySend(0), delivery.ErrNoDemand)
		next, told, confirmed := 0, 0, []uint64{}
		who, err := sys.Spawn("source", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				switch m := ctx.Message().(type) {
				case delivery.Demand:
					told++
					for next < 95 {
						if _, err := p.TrySendConfirmed(next, ctx.Self()); err != nil {
							require.ErrorIs(t, err, delivery.ErrNoDemand)
							return
						}
						next++
					}
				case delivery.Confirmed:
					require.NoError(t, m.Err)
					confirmed = append(confirmed, m.ID)
				}
			})
		})
		require.NoError(t, err)
		p.Subscribe(who)
		w := &worker{name: "w", producer: p.PID(), record: r, takes: time.Millisecond, cfg: delivery.ConsumerConfig{Window: 10}}
		w.spawn(t, sys)
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Len(t, confirmed, 95)
		require.Equal(t, numbers(95), r.by("w"))
		require.True(t, slices.IsSorted(confirmed))
		require.Greater(t, told, 5)
	})
}

// A worker that fails gets the message again after its restart.
func TestARestartedWorkerReceivesTheFailedMessageAgain(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, r, failed := newProducer(t, sys, delivery.ProducerConfig{}), &record{}, false
		w := &worker{name: "w", producer: p.PID(), record: r, fails: func(n int) bool {
			first := n == 7 && !failed
			failed = failed || first
			return first
		}}
		w.spawn(t, sys)
		require.NoError(t, p.SendAll(context.Background(), slices.Values(numbers(20))))
		require.NoError(t, p.Close(context.Background()))
		require.Equal(t, numbers(20), r.by("w"))
	})
}

// The mailbox of the worker is full at first.
func TestDeliveryContinuesAfterAFullMailbox(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, busy := newProducer(t, sys, delivery.ProducerConfig{}), &actor.Latch{}
		got := 0
		w, err := sys.Spawn("w", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				switch m := ctx.Message().(type) {
				case string:
					if m == "begin" {
						_, err := delivery.Consume[int](ctx, p.PID(), delivery.ConsumerConfig{})
						require.NoError(t, err)
						require.NoError(t, sys.Wait(ctx, busy))
					}
				case delivery.Delivery[int]:
					got++
					m.Confirm()
				}
			})
		}, actor.Bounded(1))
		require.NoError(t, err)
		w.Tell("begin")
		synctest.Wait()
		w.Tell("fill")
		require.NoError(t, p.Send(context.Background(), 1))
		synctest.Wait()
		busy.Open()
		require.NoError(t, p.Flush(context.Background()))
		require.Equal(t, 1, got)
	})
}

// The worker confirms during its own turn, while its mailbox is full and blocks senders. The
// confirmation must not block the worker.
func TestABlockingMailboxDoesNotBlockItsOwnConfirmation(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, began, got := newProducer(t, sys, delivery.ProducerConfig{}), time.Now(), 0
		w, err := sys.Spawn("w", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				switch m := ctx.Message().(type) {
				case string:
					_, err := delivery.Consume[int](ctx, p.PID(), delivery.ConsumerConfig{RetryEvery: 10 * time.Millisecond})
					require.NoError(t, err)
				case delivery.Delivery[int]:
					got++
					ctx.Self().Tell(struct{}{}) // fills the mailbox
					m.Confirm()
				}
			})
		}, actor.Mailbox{Max: 1, Overflow: actor.BlockSender, Wait: time.Hour})
		require.NoError(t, err)
		w.Tell("begin")
		require.NoError(t, p.SendAll(context.Background(), slices.Values(numbers(20))))
		require.NoError(t, p.Flush(context.Background()))
		require.Equal(t, 20, got)
		require.Less(t, time.Since(began), time.Second)
	})
}

// An actor sends several messages although there is no demand. It receives errors but keeps running. So
// does the producer, which delivers as soon as there is demand.
func TestMisuseDoesntCrashTheProducer(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, errs := newProducer(t, sys, delivery.ProducerConfig{}), make(chan error, 1)
		sender, err := sys.Spawn("sender", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) { errs <- p.TrySend(ctx.Message().(int)) })
		})
		require.NoError(t, err)
		for i := range 3 {
			sender.Tell(i)
			require.ErrorIs(t, <-errs, delivery.ErrNoDemand)
		}
		w := &worker{name: "w", producer: p.PID(), record: &record{}}
		w.spawn(t, sys)
		synctest.Wait()
		sender.Tell(3)
		require.NoError(t, <-errs)
		synctest.Wait()
		require.Equal(t, []int{3}, w.record.by("w"))
	})
}

func TestMistakesAreErrors(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		ctx := context.Background()
		_, err := delivery.NewProducer[int](nil, "x", delivery.ProducerConfig{})
		require.ErrorContains(t, err, "no parent")
		p := newProducer(t, sys, delivery.ProducerConfig{})
		_, err = delivery.NewProducer[int](sys, "numbers", delivery.ProducerConfig{})
		require.ErrorIs(t, err, actor.ErrNameTaken)
		_, err = p.TrySendConfirmed(1, nil)
		require.ErrorIs(t, err, actor.ErrNoRecipient)
		any, err := delivery.NewProducer[any](sys, "any", delivery.ProducerConfig{})
		require.NoError(t, err)
		require.ErrorContains(t, any.Send(ctx, nil), "nil")
		require.ErrorContains(t, any.TrySend(nil), "nil")
		p.Subscribe(nil)
		delivery.Delivery[int]{}.Confirm()

		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		err = p.Send(limited, 1)
		require.ErrorIs(t, err, delivery.ErrNoDemand)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, p.SendAll(limited, slices.Values(numbers(1))), context.DeadlineExceeded)

		ended := make(chan actor.Terminated, 1)
		_, err = sys.Spawn("w", func() actor.Actor {
			return &confirmer[string]{producer: p.PID(), ended: func(m actor.Terminated) { ended <- m }}
		})
		require.NoError(t, err)
		require.ErrorIs(t, (<-ended).Cause, delivery.ErrRefused)

		_, err = sys.Spawn("v", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				_, err := delivery.Consume[int](ctx, nil, delivery.ConsumerConfig{})
				require.ErrorIs(t, err, actor.ErrNoRecipient)
				_, err = delivery.Consume[int](ctx, p.PID(), delivery.ConsumerConfig{Window: -1})
				require.ErrorContains(t, err, "Window is -1")
				_, err = delivery.Consume[int](ctx, p.PID(), delivery.ConsumerConfig{RetryEvery: 1})
				require.ErrorContains(t, err, "RetryEvery is 1ns")
				ended <- actor.Terminated{}
			})
		})
		require.NoError(t, err)
		sys.RefAt("", "/user/v").Tell("go")
		<-ended
	})
}

// When an actor stops, the producer that it started stops too.
func TestTheProducerEndsWithItsParent(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		var p *delivery.Producer[int]
		parent, err := sys.Spawn("parent", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				p = testkit.Must(delivery.NewProducer[int](ctx, "numbers", delivery.ProducerConfig{}))
			})
		})
		require.NoError(t, err)
		parent.Tell("go")
		synctest.Wait()
		w := &worker{name: "w", producer: p.PID(), record: &record{}, takes: time.Hour}
		w.spawn(t, sys)
		require.NoError(t, p.Send(context.Background(), 1))
		sys.StopActor(parent)
		synctest.Wait()
		require.ErrorIs(t, p.Send(context.Background(), 2), delivery.ErrClosed)
		require.ErrorIs(t, p.Flush(context.Background()), delivery.ErrClosed)
		require.ErrorContains(t, p.Close(context.Background()), "1 messages are not confirmed")
	})
}

// When a producer stops, waiting senders receive an error, and the remaining messages become dead
// letters.
func TestAStoppingProducerFailsItsSendersAndReportsTheRest(t *testing.T) {
	local(t, func(t *testing.T, sys *actor.System) {
		p, ctx := newProducer(t, sys, delivery.ProducerConfig{}), context.Background()
		ended := make(chan actor.Terminated, 1)
		w := &worker{
			name: "w", producer: p.PID(), record: &record{}, takes: time.Hour, cfg: delivery.ConsumerConfig{Window: 2},
			ended: func(m actor.Terminated) { ended <- m },
		}
		w.spawn(t, sys)
		waiting := make(chan error)
		for i := range 3 { // two go out, and one waits
			go func() { waiting <- p.SendConfirmed(ctx, i) }()
		}
		synctest.Wait()
		limited, cancel := context.WithTimeout(ctx, 90*time.Second+time.Millisecond) // not at a tick
		defer cancel()
		err := p.Flush(limited)
		require.ErrorContains(t, err, "2 messages are not confirmed")
		before := sys.Dropped(actor.DropStopped)
		go func() { waiting <- p.Close(limited) }()
		for range 4 {
			require.Error(t, <-waiting)
		}
		synctest.Wait()
		require.EqualValues(t, 2, sys.Dropped(actor.DropStopped)-before)
		require.ErrorIs(t, p.Send(ctx, 4), delivery.ErrClosed)
		require.ErrorIs(t, p.TrySend(4), delivery.ErrClosed)
		require.NoError(t, (<-ended).Cause, "the consumer ends when its worker is done")
	})
}
