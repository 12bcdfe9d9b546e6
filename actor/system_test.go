package actor_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// journal collects log lines from many goroutines.
type journal struct {
	mu    sync.Mutex
	lines []map[string]any
}

func (j *journal) Write(line []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fields := map[string]any{}
	if err := json.NewDecoder(bytes.NewReader(line)).Decode(&fields); err != nil {
		return 0, err
	}
	j.lines = append(j.lines, fields)
	return len(line), nil
}

// about returns the lines with the given message.
func (j *journal) about(message string) (lines []map[string]any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, l := range j.lines {
		if l["message"] == message {
			lines = append(lines, l)
		}
	}
	return lines
}

func loggedSystem(t *testing.T) (*actor.System, *journal) {
	t.Helper()
	j := &journal{}
	log := zerolog.New(j)
	sys, err := actor.NewSystem("test", actor.Config{Logger: &log})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	return sys, j
}

func TestInvalidSystemNamesAreRefused(t *testing.T) {
	for name, good := range map[string]bool{
		"": false, "  ": false, "-shop": false, "_shop": false, "my.shop": false, "my shop": false, "shöp": false, "shop/a": false,
		strings.Repeat("a", 65): false,
		"shop":                  true, "9": true, "my-shop": true, "my_shop-2_": true, "SHOP": true,
	} {
		quiet := zerolog.Nop()
		sys, err := actor.NewSystem(name, actor.Config{Logger: &quiet})
		if !good {
			require.ErrorIs(t, err, actor.ErrBadName, name)
			continue
		}
		require.NoError(t, err, name)
		require.NoError(t, sys.Stop(context.Background()))
	}
}

// Each dead letter is logged on one line, with its type, sender, receiver, reason and
// number.
func TestDeadLettersAreLogged(t *testing.T) {
	sys, j := loggedSystem(t)
	dead := spawn(t, sys, "dead", func(*actor.Context) {})
	require.NoError(t, actor.GracefulStop(t.Context(), dead))
	dead.Tell("nobody's")
	turn(t, watcherOf(t, sys, newRecorder()), func(ctx *actor.Context) { ctx.Tell(dead, 7) })
	lines := j.about("dead letter")
	require.Len(t, lines, 2)
	require.Subset(t, lines[0], map[string]any{"level": "info", "type": "string", "from": "troupe:nobody", "to": dead.String(),
		"reason": "actor stopped", "total": 1.0})
	require.Contains(t, lines[1]["from"], "troupe://test/user/")
	require.Subset(t, lines[1], map[string]any{"type": "int", "total": 2.0})
}

func TestDeadLettersDescribeAsksInWords(t *testing.T) {
	sys, j := loggedSystem(t)
	askers := make(chan actor.PID, 1)
	silent := spawn(t, sys, "silent", func(ctx *actor.Context) { askers <- ctx.Sender() })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var asker actor.PID
	var received sync.WaitGroup
	received.Go(func() { asker = <-askers; cancel() })
	_, err := actor.AskAs[int](ctx, silent, any("question"))
	require.ErrorIs(t, err, context.Canceled)
	received.Wait()

	asker.Tell(7)
	_, err = actor.AskAs[int](t.Context(), sys.RefAt("", "/user/nobody"), any("question"))
	require.ErrorIs(t, err, actor.ErrDeadLetter)
	lines := j.about("dead letter")
	require.Len(t, lines, 2)
	require.Subset(t, lines[0], map[string]any{"to": "an ask that has ended", "reason": "late reply"})
	require.Subset(t, lines[1], map[string]any{"to": "troupe://test/user/nobody", "from": "an ask"})

	parsed, err := sys.ParseRef(asker.String())
	require.NoError(t, err, "only the log describes the ref in words")
	require.Equal(t, asker.Location(), parsed.Location())
}

// After ten lines, dead letters aren't logged for a while. The next line has their count.
func TestDeadLettersDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, j := loggedSystem(t)
		letters, office := spawnRecorder(t, sys, "office")
		actor.Subscribe[actor.DeadLetter](sys, office)
		lose := func(n int) {
			for range n {
				sys.RefAt("", "/user/nobody").Tell("lost")
			}
		}
		lose(15)
		lines := j.about("dead letter")
		require.Len(t, lines, 10)
		require.NotContains(t, lines[8], "quiet")
		require.Contains(t, lines[9], "quiet")
		time.Sleep(5 * time.Minute)
		lose(2)
		lines = j.about("dead letter")[10:]
		require.Len(t, lines, 2)
		require.Subset(t, lines[0], map[string]any{"total": 16.0, "unlogged": 5.0})
		require.NotContains(t, lines[1], "unlogged")
		require.EqualValues(t, 17, sys.Dropped(actor.DropStopped))
		require.Len(t, letters.next(t, 17), 17, "all are still published")
	})
}

// Dead letters are logged until the system has stopped, but not after that.
func TestDeadLettersAreLoggedUntilTheSystemHasStopped(t *testing.T) {
	j := &journal{}
	log := zerolog.New(j)
	sys, err := actor.NewSystem("test", actor.Config{Logger: &log})
	require.NoError(t, err)
	dead := spawn(t, sys, "dead", func(*actor.Context) {})
	require.NoError(t, actor.GracefulStop(t.Context(), dead))
	require.NoError(t, sys.OnStop(actor.PhaseServiceStop, "late", func(context.Context) error { dead.Tell("late"); return nil }))
	require.NoError(t, sys.Stop(context.Background()))
	require.Len(t, j.about("dead letter"), 1)
	dead.Tell("too late")
	require.Len(t, j.about("dead letter"), 1)
	require.EqualValues(t, 2, sys.Dropped(actor.DropStopped))
}

// The test checks Stopping and Stopped before and after the system stops.
func TestStoppedOpensOnStopAndRunsEarlyAndLateCallbacks(t *testing.T) {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
	require.NoError(t, err)
	require.False(t, sys.Stopped().IsOpen())
	require.False(t, sys.Stopping())
	told := make(chan struct{})
	sys.Stopped().Notify(func() { close(told) })
	require.NoError(t, sys.Stop(context.Background()))
	<-told
	require.True(t, sys.Stopped().IsOpen())
	require.True(t, sys.Stopping())
	late := false
	sys.Stopped().Notify(func() { late = true }) // a callback that is added after the stop still runs
	require.True(t, late)
}

// The hooks of an actor run even if the system stops at once. After the end,
// nothing can be spawned, told or asked.
func TestHooksRunEvenIfTheSystemStopsAtOnce(t *testing.T) {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
	require.NoError(t, err)
	require.Empty(t, sys.Addr(), "a system of one process has no address")
	r := newRecorder()
	pid, err := sys.Spawn("first", func() actor.Actor { return &hooked{r: r} })
	require.NoError(t, err)
	pid.Tell("at once")
	require.NoError(t, sys.Stop(context.Background()))
	seen := r.next(t, 0)
	require.Equal(t, "PreStart", seen[0])
	require.Equal(t, "PostStop", seen[len(seen)-1], "hooks run even if the system stops at once")
	_, err = sys.Spawn("late", func() actor.Actor { return &hooked{r: r} })
	require.ErrorIs(t, err, actor.ErrStopped)
	_, err = access.Spawner(sys).Spawn("late", func() actor.Actor { return &hooked{r: r} })
	require.ErrorIs(t, err, actor.ErrStopped)
	require.ErrorIs(t, pid.TryTell("late"), actor.ErrStopped)
	_, err = actor.AskAs[int](t.Context(), pid, any("late"))
	require.True(t, errors.Is(err, actor.ErrDeadLetter) || errors.Is(err, actor.ErrStopped), err)
}

// An invalid spawn returns an error and leaves nothing behind.
func TestAnInvalidSpawnLeavesNothingBehind(t *testing.T) {
	sys := newSystem(t)
	nop := func() actor.Actor { return actor.Func(func(*actor.Context) {}) }
	for _, c := range []struct{ name, want string }{
		{"a b", `character ' ' at 1`},
		{"ok/", `character '/' at 2`},
		{"$given", "leading $"},
		{strings.Repeat("x", 513), "513 characters"},
	} {
		_, err := sys.Spawn(c.name, nop)
		require.ErrorIs(t, err, actor.ErrBadName)
		require.ErrorContains(t, err, c.want)
	}
	_, err := sys.Spawn("unbounded", nop, actor.Bounded(0))
	require.NoError(t, err)
	n := 0
	for range sys.Tree() {
		n++
	}
	require.Equal(t, 3, n, "two guardians and the one valid actor")
}
