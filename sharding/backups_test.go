package sharding_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
	"github.com/troupe-go/troupe/testkit"
)

// This file tests the setting Backups together with other features. Package internal/testing/backups tests
// its guarantee under faults.

// notebook appends each number that it receives to its text as many times, and answers with the text's
// length. It reports its starts.
type notebook struct {
	text    string
	started func(length int)
}

func (n *notebook) WarmState() handoff.State { return handoff.Of(&n.text) }

func (n *notebook) PreStart(*actor.Context) error {
	if n.started != nil {
		n.started(len(n.text))
	}
	return nil
}

func (n *notebook) Receive(ctx *actor.Context, msg any) {
	if count, ok := msg.(int); ok {
		n.text += strings.Repeat("x", count)
		ctx.Reply(len(n.text))
	}
}

func notebooks(started func(int)) sharding.Config[any] {
	return sharding.Config[any]{Name: "notebook", Shards: 4, Backups: 1, New: func(*sharding.Entity) actor.Receiver[any] { return &notebook{started: started} }}
}

// ownerAndOther returns the node that runs the entity "n", and another one with its Sharding.
func ownerAndOther(t *testing.T, w *clustertest.World, cfg sharding.Config[any]) (owner *cluster.Cluster, other *sharding.Sharding[any]) {
	nodes, regions := w.Start("a:1", "b:1", "c:1"), map[*cluster.Cluster]*sharding.Sharding[any]{}
	for _, n := range nodes {
		regions[n] = testkit.Must(sharding.Start(n, cfg))
	}
	require.Equal(t, 1, testkit.Must(actor.AskAs[int](t.Context(), regions[nodes[0]].Ref("n"), 1)))
	time.Sleep(time.Minute) // any rebalance is over
	require.Equal(t, 1, testkit.Must(actor.AskAs[int](t.Context(), regions[nodes[0]].Ref("n"), 0)))
	for _, n := range nodes {
		if n.Self() == regions[nodes[0]].Locate("n").Node {
			owner = n
		} else {
			other = regions[n]
		}
	}
	return owner, other
}

type stateless struct{}

func (stateless) Receive(*actor.Context, any) {}

type emptyLog struct{ persistence.Effects[int, int] }

func (l emptyLog) Decide(int, any) persistence.Effect[int, int] { return l.None() }
func (emptyLog) Evolve(s, _ int) int                            { return s }

func TestStartRefusesBackupsOfEntitiesWithoutAWarmState(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		node := w.Start("a:1")[0]
		for cause, change := range map[string]func(*sharding.Config[any]){
			"a method WarmState": func(c *sharding.Config[any]) {
				c.New = func(*sharding.Entity) actor.Receiver[any] { return stateless{} }
			},
			"are persistent": func(c *sharding.Config[any]) {
				c.New = func(e *sharding.Entity) actor.Receiver[any] {
					return persistence.New(emptyLog{}, persistence.Config[int]{ID: e.ID(), Journal: persistence.NewMemory()})
				}
			},
			"want 0 or 1":      func(c *sharding.Config[any]) { c.Backups = 2 },
			"set Backups to 1": func(c *sharding.Config[any]) { c.Backups, c.AnswerBeforeBackup = 0, true },
		} {
			cfg := notebooks(nil)
			change(&cfg)
			_, err := sharding.Start(node, cfg)
			require.ErrorContains(t, err, cause)
		}
		_, err := sharding.StartDaemon(node, sharding.DaemonConfig[any]{Name: "d", Count: 1, Backups: 1, New: func(sharding.Worker) actor.Receiver[any] { return stateless{} }})
		require.ErrorContains(t, err, "a method WarmState")
	})
}

func TestARememberedEntityRestartsWithItsStateAfterACrash(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		starts := make(chan int, 10)
		cfg := notebooks(func(length int) { starts <- length })
		cfg.Remember = remember.InCluster
		owner, other := ownerAndOther(t, w, cfg)
		require.Equal(t, 5, testkit.Must(actor.AskAs[int](t.Context(), other.Ref("n"), 4)))
		for len(starts) > 0 {
			<-starts
		}
		w.Crash(owner)
		w.Until("the entity has started again", 2*time.Minute, func() bool { return len(starts) > 0 })
		require.Equal(t, 5, <-starts)
	})
}

func TestAStateThatIsTooLargeFailsItsAskAndLeavesTheLastCopy(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		owner, other := ownerAndOther(t, w, notebooks(nil))
		const large = handoff.SizeMax - 1000
		require.Equal(t, 1+large, testkit.Must(actor.AskAs[int](t.Context(), other.Ref("n"), large)))
		_, err := actor.AskAs[int](t.Context(), other.Ref("n"), 2000)
		require.ErrorContains(t, err, "can't be backed up")
		w.Crash(owner)
		time.Sleep(time.Minute)
		require.Equal(t, 1+large, testkit.Must(actor.AskAs[int](t.Context(), other.Ref("n"), 0)))
	})
}

func TestTheWorkersOfADaemonKeepTheirStatesThroughACrash(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes, cfg := w.Start("a:1", "b:1", "c:1"), sharding.DaemonConfig[any]{
			Name: "scribes", Count: 6, Backups: 1, New: func(sharding.Worker) actor.Receiver[any] { return &notebook{} },
		}
		var daemon *sharding.Daemon[any]
		for _, n := range nodes {
			daemon = testkit.Must(sharding.StartDaemon(n, cfg))
		}
		for round := 1; round <= 2; round++ {
			time.Sleep(time.Minute) // the workers start, or start again
			for index := range cfg.Count {
				require.Equal(t, round, testkit.Must(actor.AskAs[int](t.Context(), daemon.Ref(index), 1)))
			}
			if round == 1 {
				w.Crash(nodes[0])
			}
		}
	})
}

// withoutCopies runs test with the entity "n" on the first of two hosts. Its copies can't arrive until
// test calls heal.
func withoutCopies(t *testing.T, cfg func(*cluster.Cluster) sharding.Config[any], test func(s *sharding.Sharding[any], sys *actor.System, heal func())) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1")
		first, second := testkit.Must(sharding.Start(nodes[0], cfg(nodes[0]))), testkit.Must(sharding.Start(nodes[1], cfg(nodes[1])))
		time.Sleep(10 * time.Second) // both hosts register
		require.NoError(t, second.Drain(t.Context()))
		testkit.Must(actor.AskAs[int](t.Context(), first.Ref("n"), 0))
		w.Stall(nodes[1])
		test(first, nodes[0].System(), func() { w.Heal(nodes[1]) })
	})
}

// collector also confirms each delivery, and passivates itself at the message 0.
type collector struct{ notebook }

func (c *collector) Receive(ctx *actor.Context, msg any) {
	if d, ok := msg.(delivery.Delivery[int]); ok {
		c.text += "x"
		d.Confirm()
		if d.Message == 0 {
			sharding.Passivate(ctx)
		}
	}
	c.notebook.Receive(ctx, msg)
}

func collectors(node *cluster.Cluster) sharding.Config[any] {
	cfg := notebooks(nil)
	cfg.New = func(*sharding.Entity) actor.Receiver[any] { return &collector{} }
	cfg.Options = []actor.SpawnOption{testkit.Must(delivery.Accept[int](node.System(), delivery.ConsumerConfig{}))}
	return cfg
}

func TestAConfirmationWaitsForTheCopy(t *testing.T) {
	withoutCopies(t, collectors, func(s *sharding.Sharding[any], sys *actor.System, heal func()) {
		p := testkit.Must(delivery.NewEntityProducer[int](sys, "", s, delivery.EntityConfig{}))
		require.NoError(t, p.Send(context.Background(), "n", 1))
		soon, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		require.ErrorContains(t, p.Flush(soon), "not confirmed")
		heal()
		require.NoError(t, p.Close(context.Background()))
		require.Equal(t, 1, testkit.Must(actor.AskAs[int](context.Background(), s.Ref("n"), 0)))
	})
}

func TestTheLastConfirmationOfAStoppingEntityWaitsForTheCopy(t *testing.T) {
	withoutCopies(t, collectors, func(s *sharding.Sharding[any], sys *actor.System, heal func()) {
		p := testkit.Must(delivery.NewEntityProducer[int](sys, "", s, delivery.EntityConfig{}))
		require.NoError(t, p.Send(context.Background(), "n", 0))
		soon, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		require.ErrorContains(t, p.Flush(soon), "not confirmed")
		heal()
		require.NoError(t, p.Close(context.Background()), "the entity stops at each delivery of that message")
	})
}

// quitter stops itself at the end of a long turn, when it has received a text.
type quitter struct{ notebook }

func (q *quitter) Receive(ctx *actor.Context, msg any) {
	if _, quits := msg.(string); quits {
		time.Sleep(500 * time.Millisecond)
		ctx.Stop(ctx.Self())
	}
	q.notebook.Receive(ctx, msg)
}

func TestAnEntityThatStopsItselfDuringAMoveDropsItsState(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cfg := notebooks(nil)
		cfg.New = func(*sharding.Entity) actor.Receiver[any] { return &quitter{} }
		owner, other := ownerAndOther(t, w, cfg)
		other.Ref("n").Tell("quit")
		time.Sleep(10 * time.Millisecond) // the turn has begun
		w.Stop(owner)
		time.Sleep(time.Minute)
		require.Zero(t, testkit.Must(actor.AskAs[int](t.Context(), other.Ref("n"), 0)))
	})
}

// deliveryForwarder passes the deliveries of a producer on to an entity.
type deliveryForwarder struct {
	producer actor.PID
	to       actor.Addressable
}

func (f deliveryForwarder) PreStart(ctx *actor.Context) error {
	_, err := delivery.Consume[int](ctx, f.producer, delivery.ConsumerConfig{})
	return err
}

func (f deliveryForwarder) Receive(ctx *actor.Context) { ctx.Tell(f.to, ctx.Message()) }

func TestTheConfirmationOfAForwardedDeliveryWaitsForTheCopyOfItsReceiver(t *testing.T) {
	withoutCopies(t, collectors, func(s *sharding.Sharding[any], sys *actor.System, heal func()) {
		p := testkit.Must(delivery.NewProducer[int](sys, "", delivery.ProducerConfig{}))
		testkit.Must(sys.Spawn("", func() actor.Actor { return deliveryForwarder{p.PID(), s.Ref("n")} }))
		require.NoError(t, p.Send(context.Background(), 1))
		soon, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		require.ErrorContains(t, p.Flush(soon), "not confirmed")
		heal()
		require.NoError(t, p.Close(context.Background()))
		require.Equal(t, 1, testkit.Must(actor.AskAs[int](context.Background(), s.Ref("n"), 0)))
	})
}

func TestADeliveryIsRepeatedIfItsEntityStopsWithoutTheCopy(t *testing.T) {
	var probe *testkit.Probe // receives the message of each delivery
	reporting := func(node *cluster.Cluster) sharding.Config[any] {
		cfg := collectors(node)
		cfg.Options = append(cfg.Options, actor.Intercept(func(ctx *actor.Context, msg any, next func(any)) {
			if d, ok := msg.(delivery.Delivery[int]); ok {
				ctx.Tell(probe.PID(), d.Message)
			}
			next(msg)
		}))
		return cfg
	}
	withoutCopies(t, reporting, func(s *sharding.Sharding[any], sys *actor.System, heal func()) {
		probe = testkit.NewProbe(t, sys)
		p := testkit.Must(delivery.NewEntityProducer[int](sys, "", s, delivery.EntityConfig{}))
		require.NoError(t, p.Send(context.Background(), "n", 0))
		probe.Expect(0)
		// The entity has confirmed the message and is stopping. Its consumer waits 3 s for the copy.
		afterTheWait, cancel := context.WithTimeout(context.Background(), 3100*time.Millisecond)
		defer cancel()
		require.ErrorContains(t, p.Flush(afterTheWait), "not confirmed")
		heal()
		require.NoError(t, p.Close(context.Background()))
		probe.Expect(0)
	})
}
