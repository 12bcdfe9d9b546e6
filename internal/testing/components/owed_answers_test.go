package components_test

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// LongPoll is a request that an actor answers later.
type LongPoll struct {
	actor.MessageOf[LongPoll]
	actor.Returns[bool]
}

// debtor passes the Responder of each request to keep, and its ticks to onTick.
type debtor struct {
	*debtors
	answered int // a warm state, so that a move limits the actor's timers
}

func (d *debtor) WarmState() handoff.State { return handoff.Of(&d.answered) }
func (d *debtor) PostStop(*actor.Context)  { d.stops++ }

func (d *debtor) Receive(ctx *actor.Context, m LongPoll) { d.keep(ctx, actor.ReplyLater(ctx, m)) }
func (d *debtor) Signal(ctx *actor.Context, _ any)       { d.onTick(ctx) }

// debtors is a service with a front node, and hosts that run debtors as entities or as a singleton.
type debtors struct {
	*simtest.World
	config    sharding.Config[LongPoll]
	singleton bool
	keep      func(*actor.Context, actor.Responder[bool])
	onTick    func(*actor.Context)

	service     *troupetest.Simulation
	front, host *simtest.Node
	ref         func(id string) actor.Ref[LongPoll] // the front node's refs
	stops       int
}

func forget(*actor.Context, actor.Responder[bool]) {}

// answerAfter passes the Responder to code that outlives the actor, and calls then.
func answerAfter(d time.Duration, then func(*actor.Context)) func(*actor.Context, actor.Responder[bool]) {
	return func(ctx *actor.Context, asker actor.Responder[bool]) {
		ctx.System().Clock().AfterFunc(d, func() { asker.Reply(true) })
		then(ctx)
	}
}

// run passes the script a copy of d for each seed, because seeds run in parallel.
func (d *debtors) run(t *testing.T, script func(d *debtors)) {
	simtest.Run(t, 1, func(w *simtest.World) {
		d := new(*d)
		w.SetSwarm(simtest.Swarm{LatencyBase: 500 * time.Microsecond})
		d.World = w
		d.config.Role, d.config.Shards = "host", cmp.Or(d.config.Shards, 1) // one shard is never rebalanced
		d.service = troupetest.Simulate(w, d.setup)
		d.front, d.host = d.add("front"), d.add("old", "host")
		script(d)
	})
}

func (d *debtors) setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(troupe.Named[LongPoll]("test.LongPoll.v1")))
	create := func() actor.Receiver[LongPoll] { return &debtor{debtors: d} }
	ref := troupe.Must(troupe.Sharded(n, "debtor", func(*troupe.Entity) actor.Receiver[LongPoll] { return create() }, d.config)).Ref
	if d.singleton {
		only := troupe.Must(troupe.Singleton(n, "only", create, singleton.Config[LongPoll]{Role: "host"}))
		ref = func(string) actor.Ref[LongPoll] { return only }
	}
	if d.ref == nil {
		d.ref = ref
	}
	return nil
}

func (d *debtors) add(name string, roles ...string) *simtest.Node {
	n := d.service.Add(name, roles...)
	d.Until("all are up", time.Minute, d.AllUp(d.Nodes()...))
	d.Run(3 * time.Second)
	return n
}

// outcome is the result of a LongPoll. took is 0 while it is open.
type outcome struct {
	err  error
	took time.Duration
}

func (d *debtors) poll(id string, timeout time.Duration) *outcome {
	o, began := &outcome{}, d.Elapsed()
	d.front.Go(func() {
		_, o.err = actor.Call(actor.WithAskTimeout(context.Background(), timeout), d.ref(id), LongPoll{})
		o.took = d.Elapsed() - began
	})
	d.Run(100 * time.Millisecond)
	return o
}

func (d *debtors) await(o *outcome) *outcome {
	d.Until("the poll has ended", 2*time.Hour, simtest.That(func() bool { return o.took > 0 }))
	return o
}

func TestAnEntityThatOwesAnAnswerIsIdleOnlyAfterTheDeadline(t *testing.T) {
	d := &debtors{keep: forget, config: sharding.Config[LongPoll]{PassivateAfter: 10 * time.Second}}
	d.run(t, func(d *debtors) {
		d.await(d.poll("1", 62*time.Second)) // ends between two checks for idle entities
		require.Zero(t, d.stops)
		d.Until("the entity is passivated", 6*time.Second, simtest.That(func() bool { return d.stops == 1 }))
	})
}

func TestARebalanceWaitsAMinuteForOwedAnswersAndThenFailsThem(t *testing.T) {
	d := &debtors{keep: forget, config: sharding.Config[LongPoll]{Shards: 2}}
	d.run(t, func(d *debtors) {
		var polls []*outcome
		for _, id := range []string{"1", "2", "3", "4", "5", "6"} {
			polls = append(polls, d.poll(id, 3*time.Minute))
		}
		d.add("new", "host")
		early := 0
		for _, p := range polls {
			require.ErrorIs(t, d.await(p).err, actor.ErrTimeout)
			require.False(t, troupe.NotDone(p.err))
			require.Greater(t, p.took, 65*time.Second)
			if p.took < 80*time.Second {
				early++
				require.ErrorContains(t, p.err, "has moved")
			}
		}
		require.Positive(t, early)
	})
}

func TestOwedAnswersDontBlockAnUpdate(t *testing.T) {
	for title, d := range map[string]*debtors{
		"entity":      {keep: forget},
		"whole shard": {keep: forget, config: sharding.Config[LongPoll]{WholeShards: true}},
		"singleton":   {keep: forget, singleton: true},
	} {
		t.Run(title, func(t *testing.T) {
			d.run(t, func(d *debtors) {
				p := d.poll("1", time.Hour)
				d.add("new", "host")
				began := d.Elapsed()
				d.Until("the old host has left", time.Minute, d.Stop(d.host))
				require.ErrorIs(t, d.await(p).err, actor.ErrTimeout)
				require.Less(t, d.Elapsed()-began, 10*time.Second)
			})
		})
	}
}

func TestAnEvictionFailsOwedAnswersAfterOneAskTimeout(t *testing.T) {
	d := &debtors{keep: forget, config: sharding.Config[LongPoll]{EntitiesMax: 2}}
	d.run(t, func(d *debtors) {
		first := d.poll("1", time.Hour)
		for _, id := range []string{"2", "3", "4", "5", "6", "7"} {
			d.poll(id, time.Second)
		}
		require.ErrorIs(t, d.await(first).err, actor.ErrTimeout)
		require.InDelta(t, 5.5, first.took.Seconds(), 0.5)
	})
}

func TestAResponderThatWasHandedOnOutlivesAnEntityThatChoseToStop(t *testing.T) {
	for title, stop := range map[string]func(*actor.Context){
		"Passivate":  sharding.Passivate,
		"Stop":       func(ctx *actor.Context) { ctx.Stop(ctx.Self()) },
		"PoisonPill": func(ctx *actor.Context) { ctx.Self().Tell(actor.PoisonPill{}) },
	} {
		t.Run(title, func(t *testing.T) {
			d := &debtors{keep: answerAfter(time.Minute, stop)}
			d.run(t, func(d *debtors) {
				p := d.poll("1", time.Hour)
				require.Equal(t, 1, d.stops)
				require.NoError(t, d.await(p).err)
			})
		})
	}
}

// Each tick makes a call, and then answers one ask. A move normally holds such ticks back.
func TestALeavingEntityKeepsTheTicksThatAnswerItsAsks(t *testing.T) {
	new(debtors).run(t, func(d *debtors) {
		var waiting []actor.Responder[bool]
		d.keep = func(ctx *actor.Context, asker actor.Responder[bool]) {
			waiting = append(waiting, asker)
			ctx.EveryKey("permit", 300*time.Millisecond, struct{}{})
		}
		d.onTick = func(ctx *actor.Context) {
			actor.Go(ctx, func(context.Context) (bool, error) { return true, nil }, func(bool, error) {
				if len(waiting) > 0 {
					waiting[0].Reply(true)
					waiting = waiting[1:]
				}
			})
		}
		d.poll("1", time.Minute) // places the entity on the old host
		d.add("new", "host")
		var polls []*outcome
		for range 5 {
			polls = append(polls, d.poll("1", time.Minute))
		}
		d.Until("the old host has left", time.Minute, d.Stop(d.host))
		for _, p := range polls {
			require.NoError(t, d.await(p).err)
		}
	})
}
