package actor_test

import (
	"context"
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// brokenCallback is a function that implements every callback interface. Each method calls the
// function.
type brokenCallback func()

func (b brokenCallback) Deliver(any, actor.PID) error { b(); return nil }
func (b brokenCallback) MessageSize() int             { b(); return 0 }

type brokenLog struct {
	slog.Handler
	bad func()
}

func (brokenLog) Enabled(context.Context, slog.Level) bool    { return true }
func (b brokenLog) Handle(context.Context, slog.Record) error { b.bad(); return nil }

type brokenSpans struct {
	actor.Tracer
	bad func()
}

func (b brokenSpans) Handle(*actor.Context, any) *actor.Span {
	return &actor.Span{Values: context.Background(), End: func(error) { b.bad() }}
}

func (brokenSpans) Ask(context.Context, actor.Trace, actor.PID, any) (actor.Trace, func(error)) {
	panic("in Ask")
}

// Whatever callback is broken, an actor is spawned, fails, restarts, answers, stops and is reported
// as a dead letter, and the system stops without a delay.
func TestABrokenCallbackHarmsOnlyItself(t *testing.T) {
	type setup struct {
		config func(c *actor.Config, bad func())
		then   func(t *testing.T, sys *actor.System, bad func())
	}
	for title, c := range map[string]setup{
		"observer": {config: func(c *actor.Config, bad func()) {
			*c = access.Observe(*c, &access.Observer{
				Spawn: func(_, _ actor.PID, _ actor.Supervise, _ func() actor.Actor) func() actor.Actor { bad(); return nil },
				Activity: func(a access.Activity) {
					if a.Kind != handle.ActivityHandled {
						bad()
					}
				},
			})
		}},
		"log handler": {config: func(c *actor.Config, bad func()) { c.Logger = slog.New(brokenLog{bad: bad}) }},
		"tracer":      {config: func(c *actor.Config, bad func()) { c.Tracer = brokenSpans{bad: bad} }},
		"log follower": {
			config: func(c *actor.Config, _ func()) { c.Logger = zerolog.New(zerolog.MultiLevelWriter()) },
			then: func(_ *testing.T, sys *actor.System, bad func()) {
				sys.FollowLog(zerolog.InfoLevel, func(actor.LogLine) { bad() })
			},
		},
		"subscriber": {then: func(t *testing.T, sys *actor.System, bad func()) {
			require.NoError(t, actor.Subscribe[actor.DeadLetter](sys, sys.NewRef("/broken", brokenCallback(bad))))
		}},
		"stop task": {then: func(t *testing.T, sys *actor.System, bad func()) {
			require.NoError(t, sys.OnStop(actor.PhaseServiceStop, "broken", func(context.Context) error { bad(); return nil }))
		}},
		"latch": {then: func(_ *testing.T, sys *actor.System, bad func()) { sys.Stopped().Notify(bad) }},
		"promise": {then: func(_ *testing.T, sys *actor.System, bad func()) {
			sys.Promise(time.Hour, func(any, error) { bad() })
		}},
		"extension": {then: func(t *testing.T, sys *actor.System, bad func()) {
			create := func(*actor.System) (int, error) { bad(); return 0, nil }
			go actor.Extension(sys, create)
			synctest.Wait()
			_, err := actor.Extension(sys, create)
			require.Error(t, err)
		}},
		"size of a message": {
			config: func(c *actor.Config, _ func()) { c.MailboxBytes = 1 << 20 },
			then: func(t *testing.T, sys *actor.System, bad func()) {
				pid := spawn(t, sys, "", func(ctx *actor.Context) { ctx.Reply(true) })
				go pid.Tell(brokenCallback(bad))
				synctest.Wait()
				_, err := actor.AskAs[bool](t.Context(), pid, 1)
				require.NoError(t, err)
			},
		},
	} {
		for how, bad := range map[string]func(){"panics": func() { panic("broken") }, "exits": runtime.Goexit} {
			t.Run(title+" "+how, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cfg, begun := actor.Config{Logger: zerolog.Nop()}, time.Now()
					if c.config != nil {
						c.config(&cfg, bad)
					}
					sys, err := actor.NewSystem("test", cfg)
					require.NoError(t, err)
					if c.then != nil {
						c.then(t, sys, bad)
					}
					pid := runner(t, sys)
					pid.Tell(actor.WithTrace(func(ctx *actor.Context) { ctx.After(time.Hour, nil); panic("fails") }, "trace"))
					answer := func(ctx *actor.Context) { ctx.Reply(true); ctx.Stop(ctx.Self()) }
					_, err = actor.AskAs[bool](t.Context(), pid, answer)
					require.NoError(t, err)
					require.EqualValues(t, 1, sys.Failures())
					_, err = actor.AskAs[bool](t.Context(), pid, answer)
					require.ErrorIs(t, err, actor.ErrDeadLetter)
					require.NoError(t, sys.Stop(t.Context()))
					require.Less(t, time.Since(begun), time.Second)
				})
			})
		}
	}
}
