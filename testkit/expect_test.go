package testkit_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit"
)

// The test checks each expectation of a probe, and its failure message.
func TestProbeExpectationsPassOnAMatchAndExplainAMismatch(t *testing.T) {
	cases := map[string]struct {
		send []any
		f    func(p *testkit.Probe)
		want string // expected text of the failure; empty if the expectation must hold
	}{
		"any of":                                {[]any{2}, func(p *testkit.Probe) { require.Equal(t, 2, p.ExpectAnyOf(1, 2)) }, ""},
		"none of":                               {[]any{3}, func(p *testkit.Probe) { p.ExpectAnyOf(1, 2) }, "got int 3, want any of int 1, int 2"},
		"all of":                                {[]any{2, 1, 2}, func(p *testkit.Probe) { p.ExpectAllOf(1, 2, 2) }, ""},
		"all of but one":                        {[]any{2, 1, 1}, func(p *testkit.Probe) { p.ExpectAllOf(1, 2, 2) }, "got int 1, want any of int 2"},
		"so many":                               {[]any{1, "b", 3}, func(p *testkit.Probe) { require.Equal(t, []any{1, "b"}, p.NextN(2)) }, ""},
		"too few":                               {[]any{1}, func(p *testkit.Probe) { p.NextN(2) }, "no message came; before: int 1"},
		"as another type":                       {[]any{1}, func(p *testkit.Probe) { testkit.ExpectAs[string](p) }, "got int 1, want a string"},
		"nothing":                               {nil, func(p *testkit.Probe) { p.ExpectNoMessage(time.Second) }, ""},
		"not nothing":                           {[]any{1}, func(p *testkit.Probe) { p.ExpectNoMessage(time.Second) }, "got int 1, want nothing"},
		"another message instead of Terminated": {[]any{1}, func(p *testkit.Probe) { p.ExpectTerminated(p.PID()) }, "got int 1, want a actor.Terminated"},
		"while": {[]any{1, 2, "x", 3}, func(p *testkit.Probe) {
			require.Equal(t, []int{1, 2}, testkit.NextWhile[int](p, time.Minute, time.Second, nil))
			p.Expect("x") // the message that ended NextWhile is still there
			require.Empty(t, testkit.NextWhile(p, time.Minute, time.Second, func(n int) bool { return n > 5 }))
			require.Equal(t, []int{3}, testkit.NextWhile[int](p, time.Minute, time.Second, nil))
		}, ""},
		"fish": {[]any{1, 2, 3, 4}, func(p *testkit.Probe) {
			got := p.FishFor("a three", func(msg any) testkit.FishingOutcome {
				return map[any]testkit.FishingOutcome{1: testkit.FishKeep, 2: testkit.FishSkip, 3: testkit.FishComplete}[msg]
			})
			require.Equal(t, []any{1, 3}, got)
		}, ""},
		"fish a boot": {[]any{1}, func(p *testkit.Probe) {
			p.FishFor("a two", func(any) testkit.FishingOutcome { return testkit.FishFail })
		}, "got int 1 while fishing for a two"},
		"fish in vain": {[]any{1}, func(p *testkit.Probe) {
			p.FishFor("a two", func(any) testkit.FishingOutcome { return testkit.FishSkip })
		}, "no message ended the fishing for a two"},
		"fish unjudged": {[]any{1}, func(p *testkit.Probe) { p.FishFor("a two", func(any) testkit.FishingOutcome { return 0 }) }, "got int 1 while"},
		"within":        {[]any{1, 2}, func(p *testkit.Probe) { p.Within(0, time.Second, func() { p.NextN(2) }) }, ""},
		"too late":      {[]any{1}, func(p *testkit.Probe) { p.Within(0, time.Second, func() { p.NextN(2) }) }, "no message came"},
		"too slow": {nil, func(p *testkit.Probe) {
			p.Within(0, time.Second, func() { time.Sleep(2 * time.Second) })
		}, "it took 2s, not 0s to 1s"},
		"too early": {[]any{1}, func(p *testkit.Probe) { p.Within(time.Second, time.Minute, func() { p.Next() }) }, "it took 0s, not 1s to 1m0s"},
		"within within": {nil, func(p *testkit.Probe) {
			p.Within(0, 3*time.Second, func() {
				p.Within(0, time.Hour, func() { require.Equal(t, 3*time.Second, p.Remaining()) })
				time.Sleep(time.Second)
				p.ExpectNoMessage(time.Hour) // until Within ends
				require.Zero(t, p.Remaining())
			})
			p.Remaining()
		}, "Remaining is for the inside of Within"},
		"ignored": {[]any{1, "a", 2, "b"}, func(p *testkit.Probe) { p.Expect("a"); p.Expect("b") }, ""},
	}
	for title, c := range cases {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &failing{TB: t}
				p := testkit.NewProbe(w, testkit.New(t))
				if title == "ignored" {
					p.Ignore(func(msg any) bool { _, number := msg.(int); return number })
				}
				for _, m := range c.send {
					p.PID().Tell(m)
				}
				synctest.Wait()
				if c.want == "" {
					c.f(p)
					return
				}
				require.Panics(t, func() { c.f(p) })
				require.Contains(t, w.said, c.want)
			})
		})
	}
}

// ExpectTerminated works for actors that have stopped before, and for those that stop later.
func TestExpectTerminatedSeesActorsThatStopBeforeOrAfterTheWatch(t *testing.T) {
	sys := testkit.New(t)
	p := testkit.NewProbe(t, sys)
	before := testkit.Must(sys.Spawn("", func() actor.Actor { return actor.Func(echo) }))
	require.NoError(t, actor.GracefulStop(t.Context(), before))
	p.ExpectTerminated(before)
	after := testkit.Must(p.Spawn("child", func() actor.Actor { return actor.Func(echo) }))
	require.Equal(t, p.PID().Path()+"/child", after.Path())
	p.Watch(after)
	sys.StopActor(after)
	p.ExpectTerminated(after)
	p.ExpectNoMessage(0)
	p.Stop()
	require.NoError(t, actor.AwaitTermination(t.Context(), p.PID()))
	_, err := p.Spawn("", func() actor.Actor { return actor.Func(echo) })
	require.ErrorIs(t, err, actor.ErrStopped)
}

func TestAnAutopilotRepliesWhileTheProbeStillReceivesEachMessage(t *testing.T) {
	sys := testkit.New(t)
	p, asker := testkit.NewProbe(t, sys), testkit.NewProbe(t, sys)
	var second testkit.Autopilot = func(ctx *actor.Context) testkit.Autopilot { ctx.Reply("second"); return nil }
	p.SetAutopilot(func(ctx *actor.Context) testkit.Autopilot { ctx.Reply("first"); return second })
	for range 3 {
		asker.Tell(p.PID(), "?")
	}
	require.Equal(t, []any{"first", "second"}, asker.NextN(2))
	require.Equal(t, []any{"?", "?", "?"}, p.NextN(3)) // the test still sees them
	require.Equal(t, asker.PID(), p.LastSender())
	p.Forward(asker.PID())
	require.Equal(t, testkit.Received{Message: "?", From: asker.PID()}, asker.NextReceived())
	p.Reply("third")
	asker.Expect("third")
}

func TestAnEventProbeReceivesPublishedDeadLetters(t *testing.T) {
	sys := testkit.New(t)
	events := testkit.NewEventProbe[actor.DeadLetter](t, sys)
	p := testkit.NewProbe(t, sys)
	p.Stop()
	require.NoError(t, actor.AwaitTermination(t.Context(), p.PID()))
	p.PID().Tell("too late")
	got := testkit.Fish(events, func(d actor.DeadLetter) bool { return d.To == p.PID() })
	require.Equal(t, "too late", got.Message)
}

// Expect demands an exact number of matching log lines.
func TestLogsExpectRequiresAnExactNumberOfMatchingLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &failing{TB: t}
		logs := testkit.NewLogs(w)
		sys := testkit.New(t, actor.Config{Logger: logs.Logger()})
		pid := testkit.Must(sys.Spawn("a", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				ctx.Log().Warn().Err(errors.New("no ink")).Msg("can't print " + ctx.Message().(string))
			})
		}))
		warning := testkit.LogPattern{Level: zerolog.WarnLevel, Message: "print", Fields: map[string]string{"actor": "/user/a", "error": "ink"}}
		logs.Expect(2, warning, func() { pid.Tell("x"); pid.Tell("y") })
		logs.Expect(0, warning, func() {})
		require.Equal(t, 2, logs.Count(warning))
		require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.NoLevel, Message: "print y"}))
		for title, l := range map[string]testkit.LogPattern{
			"level": {Level: zerolog.ErrorLevel}, "message": {Level: zerolog.NoLevel, Message: "eat"},
			"field": {Level: zerolog.NoLevel, Fields: map[string]string{"node": ""}},
		} {
			require.Zero(t, logs.Count(l), title)
		}
		require.Panics(t, func() { logs.Expect(3, warning, func() { pid.Tell("z") }) })
		require.Contains(t, w.said, "1 lines are")
		require.Contains(t, w.said, "can't print z")
		require.Panics(t, func() {
			logs.Expect(0, warning, func() { pid.Tell("z"); synctest.Wait() })
		})
	})
}

func TestEventuallyWaitsForSuccessAndConsistentlyFailsOnAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &failing{TB: t}
		began := time.Now()
		ready := func(after time.Duration) func() error {
			return func() error {
				if time.Since(began) < after {
					return errors.New("not ready")
				}
				return nil
			}
		}
		testkit.Eventually(w, time.Minute, ready(time.Second))
		require.Equal(t, time.Second, time.Since(began))
		require.Panics(t, func() { testkit.Eventually(w, time.Minute, ready(time.Hour)) })
		require.Equal(t, "not within 1m0s: not ready", w.said)

		testkit.Consistently(w, time.Minute, ready(0))
		broken := func() error {
			if time.Since(began) > 3*time.Minute {
				return errors.New("broken")
			}
			return nil
		}
		require.Panics(t, func() { testkit.Consistently(w, time.Hour, broken) })
		require.True(t, strings.HasSuffix(w.said, "of 1h0m0s: broken"), w.said)
	})
}

func TestNoLeaksFailsATestOnlyIfAGoroutineIsLeft(t *testing.T) {
	w := &witness{TB: t}
	testkit.NoLeaks(w)
	require.Empty(t, w.end())
	short.Skip(t, "looking for leaks takes some seconds")
	w = &witness{TB: t}
	testkit.NoLeaks(w)
	end := make(chan struct{})
	go func() { <-end }()
	require.Contains(t, w.end(), "goroutines are left")
	close(end)
}
