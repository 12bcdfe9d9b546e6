package entities_test

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// action specifies how an entity reacts to a command.
type action int

const (
	answer action = iota
	fail
	stopItself
	passivate
	work
	block
	stash
	askAnother
	tellItself
	numActions
)

// command is the message of all entities. Number is unique within a run.
type command struct {
	Number int
	Action action
	Takes  time.Duration
}

// warmState is the state that an entity passes to its successor in a hand-off.
type warmState struct{ Handled int }

// entity is the actor of a sharded entity or of a daemon's worker.
type entity struct {
	*scenario
	node     *simtest.Node
	id       string
	epoch    actor.Epoch
	state    warmState
	stashing bool
}

func (e *entity) WarmState() handoff.State { return handoff.Of(&e.state) }

func (e *entity) PreStart(ctx *actor.Context) error {
	if e.happens(e.slowHooks) {
		sleep(e.node, e.duration())
	}
	if e.happens(e.failingStarts) {
		return errors.New("planned failure of the start")
	}
	e.instances.Began(e.node, e.id, e.epoch)
	if e.happens(e.slowHooks) {
		fails := e.happens(2 * e.failingStarts)
		actor.Await(ctx, sleeping(ctx, e.duration()), func(struct{}, error) {
			if fails {
				panic("planned failure of the recovery")
			}
		})
	}
	return nil
}

func (e *entity) PostStop(*actor.Context) {
	if e.happens(e.slowHooks) {
		sleep(e.node, e.duration())
	}
	e.instances.Ended(e.node, e.id)
}

func (e *entity) Receive(ctx *actor.Context, c command) {
	if e.stashing && c.Action != stash && !e.calm && ctx.Stash() == nil {
		return
	}
	if e.handled[c.Number] {
		e.w.Failf("%s handles command %d a second time", e.id, c.Number)
	}
	e.handled[c.Number] = true
	e.state.Handled++
	e.w.Note("%s on %v handles %+v in state %+v", e.id, e.node, c, e.state)
	if !e.calm {
		e.act(ctx, c)
	}
	if !ctx.Sender().IsZero() && ctx.Sender() != ctx.Self() {
		ctx.Reply(c.Number)
	}
}

func (e *entity) act(ctx *actor.Context, c command) {
	switch c.Action {
	case fail:
		panic("planned failure")
	case stopItself:
		ctx.Stop(ctx.Self())
	case passivate:
		sharding.Passivate(ctx)
	case work:
		actor.Go(ctx, sleeping(ctx, c.Takes), func(struct{}, error) {})
	case block:
		sleep(e.node, c.Takes)
	case stash:
		e.stashing = !e.stashing
		if !e.stashing {
			ctx.UnstashAll()
		}
	case askAnother:
		sys, other, request := ctx.System(), e.anyRef(e.node), e.newCommand()
		actor.Go(ctx, func(asking context.Context) (int, error) {
			if err := await.Sleep(asking, sys, c.Takes); err != nil {
				return 0, err
			}
			return actor.AskAs[int](asking, other, request)
		}, func(int, error) {})
	case tellItself:
		ctx.Tell(ctx.Self(), e.newCommand())
	}
}

// sleeping returns background work that takes the time d.
func sleeping(ctx *actor.Context, d time.Duration) func(context.Context) (struct{}, error) {
	sys := ctx.System()
	return func(c context.Context) (struct{}, error) { return struct{}{}, await.Sleep(c, sys, d) }
}

// sleep blocks the calling actor or goroutine of a node.
func sleep(n *simtest.Node, d time.Duration) {
	var over actor.Latch
	n.Clock().AfterFunc(d, func() { over.Open() })
	n.Executor().Wait(&over)
}
