package actor

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

func TestDecideChoosesDirectiveAndDelayFromPolicyErrorAndHistory(t *testing.T) {
	boom := errors.New("boom")
	start := &StartError{Err: boom}
	now := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	ago := func(ds ...time.Duration) (h history) {
		for _, d := range ds {
			h.restarts = append(h.restarts, now.Add(-d))
		}
		return h
	}
	backoff := Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	for _, c := range []struct {
		title string
		s     Supervise
		h     history
		err   error
		want  Directive
		delay time.Duration // minimum delay; jitter may add up to a fifth
	}{
		{"zero value restarts at once", Supervise{}, history{}, boom, Restart, 0},
		{"zero value stops after a failed start", Supervise{}, history{}, start, Stop, 0},
		{"backoff retries a failed start", Supervise{Backoff: backoff}, history{}, start, Restart, 100 * time.Millisecond},
		{"decider has the word", Supervise{Decide: func(error) Directive { return Escalate }}, history{}, boom, Escalate, 0},
		{"negative budget: never", Supervise{MaxRestarts: -1}, history{}, boom, Stop, 0},
		{"budget left in the window", Supervise{MaxRestarts: 2, Within: time.Minute}, ago(time.Second), boom, Restart, 0},
		{"budget used up in the window", Supervise{MaxRestarts: 2, Within: time.Minute}, ago(time.Second, 59*time.Second), boom, Stop, 0},
		{"old restarts don't count", Supervise{MaxRestarts: 2, Within: time.Minute}, ago(time.Second, 60*time.Second), boom, Restart, 0},
		{"without a window all restarts count", Supervise{MaxRestarts: 2}, ago(time.Hour, 2*time.Hour), boom, Stop, 0},
		{"third restart in a row", Supervise{Backoff: backoff}, history{streak: lifecycle.FailureStreak{Failures: 2}, last: now}, boom, Restart, 400 * time.Millisecond},
		{"without a limit, the window says nothing", Supervise{Within: time.Second}, ago(0, 0, 0, 0, 0), boom, Restart, 0},
		{"a limit without end", Supervise{MaxRestarts: 1, Within: 1 << 62}, ago(1000 * time.Hour), boom, Stop, 0},
		{"never, whatever the window", Supervise{MaxRestarts: -1, Within: time.Second}, history{}, boom, Stop, 0},
		{"a death pact that may be recovered from", Supervise{Decide: func(error) Directive { return Restart }}, history{}, ErrDeathPact, Restart, 0},
		{"a death pact", Supervise{}, history{}, ErrDeathPact, Stop, 0},
		{"delay has an upper bound", Supervise{Backoff: backoff}, history{streak: lifecycle.FailureStreak{Failures: 60}, last: now}, boom, Restart, time.Second},
		{"goes on after a run that was as long as the longest delay", Supervise{Backoff: backoff}, history{streak: lifecycle.FailureStreak{Failures: 2}, last: now.Add(-time.Second)}, boom, Restart, 400 * time.Millisecond},
		{"starts over after a long run", Supervise{Backoff: backoff}, history{streak: lifecycle.FailureStreak{Failures: 5}, last: now.Add(-2 * time.Second)}, boom, Restart, 100 * time.Millisecond},
	} {
		t.Run(c.title, func(t *testing.T) {
			d, delay, _ := decide(c.s, c.h, now, c.err, rand.New(rand.NewPCG(1, 2)))
			require.Equal(t, c.want, d)
			require.GreaterOrEqual(t, delay, c.delay)
			require.LessOrEqual(t, delay, c.delay+c.delay/5)
		})
	}
}

func TestDecideDoesNotChangeItsInput(t *testing.T) {
	now := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	h := history{restarts: []time.Time{now.Add(-time.Hour), now}}
	_, _, after := decide(Supervise{MaxRestarts: 5, Within: time.Minute}, h, now, errors.New("x"), rand.New(rand.NewPCG(1, 2)))
	require.Equal(t, now.Add(-time.Hour), h.restarts[0])
	require.Equal(t, []time.Time{now, now}, after.restarts)
}

// Each case is a list of failures, given by the time since the previous one.
func TestAFailureBeyondTheRestartBudgetStopsTheActor(t *testing.T) {
	second := time.Second
	for _, c := range []struct {
		title string
		s     Supervise
		after []time.Duration
		want  string // r: restart, s: stop
	}{
		{"two in a second, the third is one too many", Supervise{MaxRestarts: 2, Within: second}, []time.Duration{0, 300e6, 300e6}, "rrs"},
		{"two crashes, a wait, two more", Supervise{MaxRestarts: 2, Within: second / 2}, []time.Duration{0, 1e6, second, 1e6}, "rrrr"},
		{"the window slides", Supervise{MaxRestarts: 2, Within: second}, []time.Duration{0, 600e6, 600e6, 600e6, 100e6}, "rrrrs"},
		{"no window", Supervise{MaxRestarts: 2}, []time.Duration{0, 24 * time.Hour, 24 * time.Hour}, "rrs"},
		{"no restarts", Supervise{MaxRestarts: -1, Within: second}, []time.Duration{0}, "s"},
		{"with a backoff, too", Supervise{MaxRestarts: 2, Within: 10 * second, Backoff: Backoff{Min: second, Max: second}}, []time.Duration{0, 2 * second, 2 * second}, "rrs"},
		{"unlimited", Supervise{}, make([]time.Duration, 100), strings.Repeat("r", 100)},
	} {
		t.Run(c.title, func(t *testing.T) {
			now, h, got := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), history{}, ""
			for _, d := range c.after {
				now = now.Add(d)
				var did Directive
				did, _, h = decide(c.s, h, now, errors.New("boom"), rand.New(rand.NewPCG(1, 2)))
				got += did.String()[:1]
			}
			require.Equal(t, c.want, got)
		})
	}
}

// Delays double from Min to Max, plus up to a fifth, and start over after a
// quiet time.
func TestRestartDelaysDoubleAndResetAfterAQuietTime(t *testing.T) {
	for _, c := range []struct {
		title   string
		b       Backoff
		attempt int
		want    time.Duration
	}{
		{"none", Backoff{}, 5, 0},
		{"the first", Backoff{Min: 200e6, Max: 10e9}, 0, 200e6},
		{"the second", Backoff{Min: 200e6, Max: 10e9}, 1, 400e6},
		{"the third", Backoff{Min: 200e6, Max: 10e9}, 2, 800e6},
		{"the most", Backoff{Min: 200e6, Max: 10e9}, 6, 10e9},
		{"a huge number", Backoff{Min: 200e6, Max: 10e9}, math.MaxInt32, 10e9},
		{"no overflow", Backoff{Min: 1, Max: math.MaxInt64 / 2}, 1000, math.MaxInt64 / 2},
		{"least and most the same", Backoff{Min: 3e9, Max: 3e9}, 9, 3e9},
		{"a most below the least counts for nothing", Backoff{Min: 3e9, Max: 1}, 9, 3e9},
	} {
		t.Run(c.title, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			for range 100 {
				d := c.b.Delay(c.attempt, random)
				require.GreaterOrEqual(t, d, c.want)
				require.LessOrEqual(t, d, c.want+c.want/5)
			}
		})
	}
	s, now := Supervise{Backoff: Backoff{Min: time.Second, Max: 4 * time.Second}}, time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	var h history
	for _, least := range []time.Duration{1, 2, 4, 4} {
		var delay time.Duration
		_, delay, h = decide(s, h, now, errors.New("boom"), rand.New(rand.NewPCG(1, 2)))
		require.GreaterOrEqual(t, delay, least*time.Second)
		now = now.Add(delay)
	}
	now = now.Add(5 * time.Second)
	_, delay, _ := decide(s, h, now, errors.New("boom"), rand.New(rand.NewPCG(1, 2)))
	require.Less(t, delay, 2*time.Second, "after a quiet time it starts over")
}

// Late signals about a stopped child don't affect a new child with the same name.
func TestLateSignalsOfAChildDoNotAffectItsSuccessor(t *testing.T) {
	quiet := zerolog.Nop()
	sys, err := NewSystem("test", Config{Logger: &quiet})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(t.Context())) }()
	nop := func() Actor { return Func(func(ctx *Context) { ctx.Reply(true) }) }
	first, err := sys.Spawn("x", nop)
	require.NoError(t, err)
	require.NoError(t, GracefulStop(t.Context(), first))
	_, err = Inspect(t.Context(), sys.RefAt("", "/user")) // the name is free
	require.NoError(t, err)
	second, err := sys.Spawn("x", nop)
	require.NoError(t, err)
	require.NotEqual(t, first, second)
	require.Equal(t, first.Path(), second.Path())
	sys.user.signal(signal{kind: signalFailed, from: first.p, err: ErrKilled})
	sys.user.signal(signal{kind: signalChildGone, from: first.p})
	_, err = Inspect(t.Context(), sys.RefAt("", "/user"))
	require.NoError(t, err)
	_, err = AskAs[bool](t.Context(), sys.RefAt("", "/user/x"), any("alive?"))
	require.NoError(t, err)
}

// torn is an error after which an actor is not resumed.
type torn struct{}

func (torn) Error() string    { return "torn" }
func (torn) EndsIncarnation() {}

func TestAnErrorThatEndsAnIncarnationIsNotResumed(t *testing.T) {
	resume := Supervise{Decide: func(error) Directive { return Resume }}
	patient := Supervise{Decide: resume.Decide, Backoff: Backoff{Min: time.Second}}
	wrapped := fmt.Errorf("write: %w", torn{})
	require.Equal(t, Resume, resume.directive(errors.New("other")))
	require.Equal(t, Restart, resume.directive(wrapped))
	require.Equal(t, Stop, resume.directive(&StartError{Err: wrapped}), "resuming can't repair a failed start")
	require.Equal(t, Restart, patient.directive(&StartError{Err: wrapped}))
	require.Equal(t, Escalate, Supervise{Decide: func(error) Directive { return Escalate }}.directive(wrapped))
}

// An actor may fail with an error that it got from another node. An ErrDeathPact from there
// doesn't stop it.
func TestAnErrDeathPactFromAnotherNodeDoesNotStopTheActor(t *testing.T) {
	b, err := Failure{Err: ErrDeathPact}.AppendWire(codec.Scope{}, nil)
	require.NoError(t, err)
	var f Failure
	require.NoError(t, f.DecodeWire(codec.Scope{}, b))
	require.Equal(t, Restart, Supervise{}.directive(f.Err))
}
