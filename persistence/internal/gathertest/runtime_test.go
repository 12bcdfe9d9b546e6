package gathertest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

func with(options ...actor.SpawnOption) *fixture { return &fixture{options: options} }

// warning matches the warning that the setting has no effect, if it names the given cause.
func warning(cause string) testkit.LogPattern {
	return testkit.LogPattern{Level: zerolog.WarnLevel, Message: cause, Fields: map[string]string{"mistake": "unshared-appends"}}
}

func TestFirstInFirstOutMailboxesShareAppends(t *testing.T) {
	for name, f := range map[string]*fixture{
		"Bounded":     with(actor.Bounded(9)),
		"DropOldest":  with(actor.Mailbox{Max: 9, Overflow: actor.DropOldest}),
		"BlockSender": with(actor.Mailbox{Max: 9, Overflow: actor.BlockSender}),
		"ShedAsks":    with(actor.ShedAsks(true)),
		"MessageAges": {system: actor.Config{MessageAges: true}},
	} {
		t.Run(name, func(t *testing.T) {
			f.run(t, func(t *testing.T) {
				f.send("add add")
				f.entity.Tell("signal") // it isn't a command, so it must stay in the mailbox
				f.send("add add")
				f.entity.Tell(actor.PoisonPill{})
				f.send("add")
				f.expect("1@3 2@3 3@6 4@6", 2, 2)
				require.Equal(t, []string{"2"}, f.signals)
				require.Zero(t, f.logs.Count(warning("")))
			})
		})
	}
}

func TestAPriorityMailboxCausesOneWarning(t *testing.T) {
	f := with(actor.Mailbox{Priority: func(any) int { return 0 }})
	f.run(t, func(t *testing.T) {
		f.send("add add")
		f.expect("1@3 2@6", 1, 1)
		f.spawn()
		f.settle()
		require.Equal(t, 1, f.logs.Count(warning("CommandsPerAppend")))
		require.Equal(t, 1, f.logs.Count(warning("Priority")))
	})
}

func TestAnEntityWarnsIfItsWaitingCommandsNeverShareAnAppend(t *testing.T) {
	for name, c := range map[string]struct {
		commands string
		warnings int
	}{
		"every command has Then": {strings.Repeat("then ", 300), 1},
		"some commands share":    {strings.Repeat(strings.Repeat("then ", 90)+"add add ", 3), 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fixture{}
			f.run(t, func(t *testing.T) {
				f.send(c.commands)
				f.settle()
				require.Equal(t, c.warnings, f.logs.Count(warning("Then")))
				require.Equal(t, c.warnings, f.logs.Count(warning("")))
			})
		})
	}
}

// intercepting returns a fixture whose interceptor passes the command "other" to handle.
func intercepting(handle func(ctx *actor.Context, next func(any))) *fixture {
	return with(actor.Intercept(func(ctx *actor.Context, msg any, next func(any)) {
		if c, _ := msg.(do); c.What == "other" {
			handle(ctx, next)
		} else {
			next(msg)
		}
	}))
}

func TestAnInterceptorDoesNotDisturbTheCommandsBeforeIt(t *testing.T) {
	for name, c := range map[string]struct {
		handle  func(ctx *actor.Context, next func(any))
		answers string
		appends []int
		signals []string
	}{
		"it drops the command": {func(*actor.Context, func(any)) {}, "1@3 2@3", []int{2}, nil},
		"it panics":            {func(*actor.Context, func(any)) { panic("in the interceptor") }, "1@3 2@7", []int{1, 1}, nil},
		"it fails the actor":   {func(ctx *actor.Context, _ func(any)) { ctx.Fail(errRefused) }, "1@3 2@7", []int{1, 1}, nil},
		"it replaces the command with a signal": {
			func(_ *actor.Context, next func(any)) { next("signal") }, "1@3 2@6", []int{1, 1}, []string{"1"},
		},
		"it awaits a check before it passes the command on": {func(ctx *actor.Context, next func(any)) {
			check := func(context.Context) (any, error) { passTime(time.Millisecond); return nil, nil }
			actor.Await(ctx, check, func(any, error) { next(do{What: "two"}) })
		}, "1@3 3@6 4@6", []int{1, 3}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := intercepting(c.handle)
			f.run(t, func(t *testing.T) {
				f.send("add other add")
				f.expect(c.answers, c.appends...)
				require.Equal(t, c.signals, f.signals)
			})
		})
	}
}

// A resumed actor would await for ever if its failure had kept the append from starting.
func TestAnEntityThatIsResumedAfterAPanicContinues(t *testing.T) {
	f := with(actor.Supervise{Decide: func(error) actor.Directive { return actor.Resume }})
	f.run(t, func(*testing.T) {
		f.send("add panic add exit add")
		f.expect("1@3 2@6 3@9", 1, 1, 1)
	})
}

// ask asks each of the commands in text, in that order, and returns their errors. timeout returns the
// timeout of the command with the given index.
func (f *fixture) ask(text string, timeout func(int) time.Duration) []error {
	words := strings.Fields(text)
	errs := make([]error, len(words))
	var all sync.WaitGroup
	for i, word := range words {
		all.Go(func() {
			passTime(time.Duration(i) * time.Microsecond)
			ctx, cancel := context.WithTimeout(f.t.Context(), timeout(i))
			defer cancel()
			_, errs[i] = actor.AskAs[tally](ctx, f.entity, parse(word))
		})
	}
	all.Wait()
	return errs
}

func aMinute(int) time.Duration { return time.Minute }

// The second ask expires during the recovery, and many others wait behind it.
func TestLoadSheddingSeesEachCommand(t *testing.T) {
	f := with(actor.ShedAsks(true))
	f.run(t, func(t *testing.T) {
		errs := f.ask("add two "+strings.Repeat("add ", 29), func(i int) time.Duration {
			if i == 1 {
				return 100 * time.Microsecond
			}
			return time.Minute
		})
		require.Error(t, errs[1])
		require.NoError(t, errors.Join(errs[2:]...))
		f.expect("", 30)
	})
}

// A turn normally ends after Config.TurnMax messages, or once the actor has sent very many. If it ended
// during a gathering, nothing would start the append.
func TestAGatheringOutlastsTheBudgetOfItsTurn(t *testing.T) {
	var sink actor.PID
	for name, f := range map[string]*fixture{
		"received messages": {system: actor.Config{TurnMax: 1}},
		"sent messages": intercepting(func(ctx *actor.Context, next func(any)) {
			for range 10_000 {
				ctx.Tell(sink, 0)
			}
			next(do{What: "add"})
		}),
	} {
		t.Run(name, func(t *testing.T) {
			f.run(t, func(*testing.T) {
				sink = testkit.Must(f.sys.Spawn("sink", func() actor.Actor { return actor.Func(func(*actor.Context) {}) }))
				f.send("other add add")
				f.expect("1@3 2@3 3@3", 3)
			})
		})
	}
}

// tracer gives each ask a span, and notes when and how the span ends.
type tracer struct {
	f     *fixture
	ended []string
}

func (r *tracer) Handle(ctx *actor.Context, _ any) *actor.Span {
	var once sync.Once
	what := ctx.Message().(do).What
	return &actor.Span{Values: context.Background(), End: func(err error) {
		once.Do(func() {
			r.f.note(&r.ended, fmt.Sprintf("%s@%d:%t", what, time.Since(r.f.started).Milliseconds(), err == nil))
		})
	}}
}

func (*tracer) Ask(_ context.Context, _ actor.Trace, _ actor.PID, msg any) (actor.Trace, func(error)) {
	return actor.Trace("of " + msg.(do).What), nil
}
func (*tracer) Send(actor.Trace, actor.PID) actor.Trace    { return "" }
func (*tracer) Deliver(actor.Trace, actor.PID) actor.Trace { return "" }

func traced() (*fixture, *tracer) {
	f := &fixture{config: config{StoreTraces: true}}
	spans := &tracer{f: f}
	f.system.Tracer = spans
	return f, spans
}

func TestEachCommandKeepsItsTraceAndSpan(t *testing.T) {
	f, spans := traced()
	f.run(t, func(t *testing.T) {
		errs := f.ask("add read at panic", aMinute)
		require.Equal(t, commitTime, time.Since(f.started), "the panic must fail its ask at once")
		require.NoError(t, errors.Join(errs[:3]...))
		require.Equal(t, "panic", describe(errs[3]))
		f.expect("", 2)
		require.Equal(t, []string{"add@3:true", "read@3:true", "at@3:true", "panic@3:false"}, spans.ended)
		require.Equal(t, []actor.Trace{"of add", "of at"}, []actor.Trace{f.events[0].Trace(), f.events[1].Trace()})
	})
}

func TestAStopDuringTheAppendEndsAllSpans(t *testing.T) {
	f, spans := traced()
	f.run(t, func(t *testing.T) {
		time.AfterFunc(2*time.Millisecond, func() { f.sys.StopActor(f.entity) })
		for _, err := range f.ask("add at", aMinute) {
			require.Error(t, err)
			require.NotErrorIs(t, err, persistence.ErrUnavailable, "the append may have been stored")
		}
		require.Equal(t, []string{"add@1:false", "at@1:false"}, spans.ended)
	})
}
