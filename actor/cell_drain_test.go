package actor_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/testkit"
)

// drainee runs the functions that it is sent, stashes numbers, and records its end.
type drainee struct {
	lifecycle.BaseHost[actor.PID]
	start func(*actor.Context)
	end   chan lifecycle.End[actor.PID]
}

func (d drainee) PreStart(ctx *actor.Context) error {
	if d.start != nil {
		d.start(ctx)
	}
	return nil
}

func (d drainee) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case func(*actor.Context):
		m(ctx)
	case int:
		_ = ctx.Stash()
	}
}

func (d drainee) TakeUnhandled(end lifecycle.End[actor.PID]) {
	for i := range end.Messages {
		end.Messages[i].Taken = true
	}
	d.end <- end
}

func sleepThen(ctx *actor.Context, d time.Duration, then func()) {
	actor.Go(ctx, func(c context.Context) (any, error) {
		select {
		case <-time.After(d):
		case <-c.Done():
		}
		return nil, nil
	}, func(any, error) { then() })
}

func TestDrainWaitsForAcceptedWorkOnly(t *testing.T) {
	type step = func(*actor.Context)
	var spin step
	spin = func(ctx *actor.Context) { ctx.Tell(ctx.Self(), spin) }
	markDone := func(ctx *actor.Context) { access.Turn(ctx).Hosted().MarkDone() }
	second := func(ctx *actor.Context) { sleepThen(ctx, time.Second, func() {}) }
	for name, c := range map[string]struct {
		start    step
		messages []any
		takes    time.Duration
		left     int
		done     bool
	}{
		"nothing":        {},
		"work":           {messages: []any{second}, takes: time.Second},
		"work of a then": {messages: []any{step(func(ctx *actor.Context) { sleepThen(ctx, time.Second, func() { second(ctx) }) })}, takes: 2 * time.Second},
		"a result that the actor sends to itself": {
			messages: []any{step(func(ctx *actor.Context) { sleepThen(ctx, time.Second, func() { ctx.Tell(ctx.Self(), second) }) })}, takes: 2 * time.Second,
		},
		"an ask": {messages: []any{step(func(ctx *actor.Context) {
			actor.AskAsThen(ctx, ctx.Self(), any("no answer"), func(any, error) {})
		})}, takes: 5 * time.Second},
		"work without an end":  {messages: []any{step(func(ctx *actor.Context) { sleepThen(ctx, time.Hour, func() {}) })}, takes: 8 * time.Second},
		"work of PreStart":     {start: func(ctx *actor.Context) { sleepThen(ctx, time.Hour, func() {}) }},
		"work of later ticks":  {start: func(ctx *actor.Context) { ctx.Every(300*time.Millisecond, second) }, messages: []any{second}, takes: time.Second},
		"a busy mailbox":       {messages: []any{spin}},
		"a stash that empties": {start: func(ctx *actor.Context) { sleepThen(ctx, time.Second, ctx.DiscardStash) }, messages: []any{1}, takes: time.Second},
		"a stash that stays":   {messages: []any{1, 2}, takes: 2 * time.Second, left: 2},
		"done":                 {messages: []any{"before", markDone}, done: true},
		"a message after done": {messages: []any{markDone, "after"}},
		"a tick after done": {messages: []any{step(func(ctx *actor.Context) {
			markDone(ctx)
			second(ctx)
			ctx.After(time.Millisecond, "tick")
			ctx.Tell(ctx.Self(), "own")
		})}, takes: time.Second, done: true},
	} {
		for mailbox, options := range map[string][]actor.SpawnOption{"unbounded": nil, "bounded": {actor.Bounded(8)}} {
			t.Run(name+"/"+mailbox, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					d := drainee{start: c.start, end: make(chan lifecycle.End[actor.PID], 1)}
					pid, err := testkit.New(t).Spawn("", func() actor.Actor { return d }, options...)
					require.NoError(t, err)
					begun := time.Now()
					for _, m := range c.messages {
						pid.Tell(m)
					}
					pid.Tell(lifecycle.Drain{Within: 8 * time.Second, StashWithin: 2 * time.Second})
					end := <-d.end
					require.InDelta(t, c.takes, time.Since(begun), float64(200*time.Millisecond))
					require.Len(t, end.Messages, c.left)
					require.Equal(t, c.done, end.Done)
				})
			})
		}
	}
}

func TestAHostGetsTheMessagesBehindItsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, cause := testkit.New(t), errors.New("bad input")
		d := drainee{end: make(chan lifecycle.End[actor.PID], 1)}
		pid, err := sys.Spawn("", func() actor.Actor { return d }, actor.Supervise{MaxRestarts: -1})
		require.NoError(t, err)
		pid.Tell(1)
		pid.Tell(func(ctx *actor.Context) { time.Sleep(time.Second); ctx.Fail(cause) })
		pid.Tell("behind")
		end := <-d.end
		require.ErrorIs(t, end.Failure, cause)
		require.True(t, end.Handled)
		require.Equal(t, []lifecycle.Message[actor.PID]{{Msg: 1, Stashed: true, Taken: true}, {Msg: "behind", Taken: true}}, end.Messages)
		synctest.Wait()
		require.Zero(t, sys.Dropped(actor.DropStopped))
	})
}

func TestDrainReportsWorkThatItCancels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs := testkit.NewLogs(t)
		sys := testkit.Start(t, testkit.Config{System: actor.Config{Logger: logs.Logger()}})
		end := make(chan lifecycle.End[actor.PID], 1)
		pid := testkit.Must(sys.Spawn("slow", func() actor.Actor { return drainee{end: end} }))
		logs.Expect(1, testkit.LogPattern{Level: zerolog.WarnLevel, Message: "hasn't finished its work in time"}, func() {
			pid.Tell(func(ctx *actor.Context) { sleepThen(ctx, time.Hour, func() {}) })
			pid.Tell(lifecycle.Drain{Within: time.Second})
			<-end
		})
	})
}
