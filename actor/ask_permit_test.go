package actor_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// limitedCall is a request of which one at a time may be open for each provider.
type limitedCall struct {
	actor.Returns[bool]
	actor.MessageOf[limitedCall]
	provider string
	handle   func(*actor.Context)
}

func (c limitedCall) RequestTraits() actor.RequestTraits {
	return actor.RequestTraits{Class: c.provider, OpenMax: 1}
}

type (
	limitedCaller      struct{}
	otherLimitedCaller struct{ limitedCaller }
)

func (limitedCaller) Receive(ctx *actor.Context, m limitedCall) { m.handle(ctx) }

func TestAFixedLimitCountsAnAskWhileItIsOpen(t *testing.T) {
	const s = time.Second
	answerAfter := func(d time.Duration) func(*actor.Context) {
		return func(ctx *actor.Context) {
			time.Sleep(d)
			ctx.Reply(true)
		}
	}
	workFor := func(d time.Duration) func(*actor.Context) {
		return func(ctx *actor.Context) {
			actor.Go(ctx, func(context.Context) (bool, error) { time.Sleep(d); return true, nil }, func(bool, error) {})
		}
	}
	callThen := func(then func(*actor.Context)) func(*actor.Context) {
		return func(ctx *actor.Context) {
			self := actor.Self[limitedCall](ctx)
			actor.CallThen(ctx, self, limitedCall{provider: "nested", handle: answerAfter(0)}, func(bool, error) { then(ctx) })
		}
	}
	spawn := func(t *testing.T, sys *actor.System, r actor.Receiver[limitedCall]) actor.Ref[limitedCall] {
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[limitedCall] { return r }, actor.ShedAsks(true))
		require.NoError(t, err)
		return ref
	}
	stashed := false
	for name, c := range map[string]struct {
		handle          func(*actor.Context)
		cancelled, open time.Duration
	}{
		"until its answer":             {handle: answerAfter(2 * s), open: 2 * s},
		"until its late answer":        {handle: answerAfter(9 * s), open: 9 * s},
		"until its deadline":           {handle: func(*actor.Context) {}, open: 5 * s},
		"until its cancellation":       {handle: func(*actor.Context) {}, cancelled: s, open: s},
		"until a panic":                {handle: func(*actor.Context) { time.Sleep(s); panic("planted") }, open: s},
		"until a late panic":           {handle: func(*actor.Context) { time.Sleep(9 * s); panic("planted") }, open: 9 * s},
		"until its work ends":          {handle: workFor(9 * s), cancelled: s, open: 9 * s},
		"not for work after an answer": {handle: func(ctx *actor.Context) { workFor(9 * s)(ctx); answerAfter(s)(ctx) }, open: s},
		"until its second piece of work ends": {open: 9 * s, handle: func(ctx *actor.Context) {
			actor.Go(ctx, func(context.Context) (bool, error) { time.Sleep(6 * s); return true, nil }, func(bool, error) { workFor(3 * s)(ctx) })
		}},
		"until its callback returns": {open: 9 * s, handle: func(ctx *actor.Context) {
			actor.AwaitCall(ctx, func(_ context.Context, done func(bool, error)) { done(true, nil) }, func(bool, error) { time.Sleep(9 * s) })
		}},
		"until its deadline, after a callback of CallThen":                 {handle: callThen(func(*actor.Context) {}), open: 5 * s},
		"until a callback of CallThen returns":                             {handle: callThen(func(*actor.Context) { time.Sleep(9 * s) }), open: 9 * s},
		"until its deadline, after a callback of CallThen stops the actor": {open: 5 * s, handle: callThen(func(ctx *actor.Context) { ctx.Stop(ctx.Self()) })},
		"until the work of a stopped actor ends":                           {handle: func(ctx *actor.Context) { workFor(9 * s)(ctx); ctx.Stop(ctx.Self()) }, open: 9 * s},
		"once, although it is stashed": {open: 2 * s, handle: func(ctx *actor.Context) {
			if stashed {
				answerAfter(2 * s)(ctx)
				return
			}
			stashed = ctx.Stash() == nil
			ctx.UnstashAll()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, err := actor.NewSystem("test", actor.Config{Logger: slog.New(slog.DiscardHandler)})
				require.NoError(t, err)
				defer func() { require.NoError(t, sys.Stop(context.Background())) }()
				defer time.Sleep(time.Minute)
				first, second := spawn(t, sys, limitedCaller{}), spawn(t, sys, otherLimitedCaller{})
				try := func(provider string) error {
					_, err := actor.Ask(context.Background(), second, limitedCall{provider: provider, handle: answerAfter(0)})
					return err
				}
				ctx, cancel := context.WithCancelCause(context.Background())
				defer cancel(nil)
				if c.cancelled > 0 {
					time.AfterFunc(c.cancelled, func() { cancel(errors.New("not needed")) })
				}
				go func() { _, _ = actor.Ask(ctx, first, limitedCall{provider: "bank", handle: c.handle}) }()

				time.Sleep(c.open - s/4)
				require.ErrorIs(t, try("bank"), actor.ErrOverloaded)
				require.ErrorContains(t, try("bank"), `the class "bank" has reached its limit of 1`)
				require.NoError(t, try("post"))
				time.Sleep(s / 2)
				require.NoError(t, try("bank"))
				require.NoError(t, try("bank"))
			})
		})
	}
}
