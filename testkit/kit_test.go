package testkit_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/testkit"
)

// witness stands in for a test. It records errors, and runs its cleanups when end is called.
type witness struct {
	testing.TB
	mu       sync.Mutex
	errors   []string
	cleanups []func()
}

func (w *witness) Helper()             {}
func (w *witness) Log(...any)          {}
func (w *witness) Cleanup(f func())    { w.cleanups = append(w.cleanups, f) }
func (w *witness) Logf(string, ...any) {}
func (w *witness) Errorf(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.errors = append(w.errors, fmt.Sprintf(format, args...))
}

// Fatalf aborts the test function with a panic, which the caller recovers.
func (w *witness) Fatalf(format string, args ...any) {
	w.Errorf(format, args...)
	panic(w)
}

func (w *witness) end() string {
	for _, v := range slices.Backward(w.cleanups) {
		v()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.errors, "\n")
}

type (
	known  struct{ Text string }
	secret struct {
		Text   string
		hidden string `msgpack:"-"`
	}
	unknown struct{ N int }
	private struct{ N int }
)

func registry(t *testing.T) *codec.Registry {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[known](reg, "test.known"))
	require.NoError(t, codec.Register[secret](reg, "test.secret"))
	return reg
}

func TestRoundTripSerializesMessagesAndReportsAnUnregisteredTypeOnce(t *testing.T) {
	w := &witness{TB: t}
	sys := testkit.Start(w, testkit.Config{System: actor.Config{Registry: registry(t)}, RoundTrip: true, Local: []any{private{}}})
	p := testkit.NewProbe(t, sys)
	p.PID().Tell(secret{"a", "b"})
	p.Expect(secret{"a", ""}) // unexported fields aren't sent
	p.PID().Tell(p.PID())
	p.Expect(p.PID()) // refs are equal on arrival
	p.PID().Tell(private{1})
	p.PID().Tell(unknown{1})
	p.PID().Tell(unknown{2})
	p.Expect(private{1})
	p.Expect(unknown{1})
	p.Expect(unknown{2})
	echo := testkit.Must(sys.Spawn("", func() actor.Actor { return actor.Func(echo) }))
	got, err := actor.AskAs[secret](t.Context(), echo, any(secret{"a", "b"}))
	require.NoError(t, err)
	require.Equal(t, secret{"a", ""}, got)
	said := w.end()
	require.Equal(t, 1, strings.Count(said, "testkit_test.unknown, sent to"), "a type is reported once: %s", said)
	require.Contains(t, said, `register it with codec.Register[testkit_test.unknown]`)
	require.NotContains(t, said, "private")
}

func TestRoundTripReturnsTheMessageOrFailsWithTheReason(t *testing.T) {
	sys := testkit.New(t, actor.Config{Registry: registry(t)})
	require.Equal(t, known{"a"}, testkit.RoundTrip(t, sys, known{"a"}))
	w := &witness{TB: t}
	require.Panics(t, func() { testkit.RoundTrip(w, sys, secret{"a", "b"}) })
	require.Contains(t, w.end(), "fields that aren't exported, such as hidden, are lost")
	w = &witness{TB: t}
	require.Panics(t, func() { testkit.RoundTrip(w, sys, unknown{}) })
	require.Contains(t, w.end(), "codec.Register")
}

func TestStrictReportsUnhandledMessagesAndDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &witness{TB: t}
		sys := testkit.Start(w, testkit.Config{Strict: true})
		pid := testkit.Must(sys.Spawn("picky", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) { ctx.Unhandled() })
		}))
		pid.Tell("what?")
		synctest.Wait()
		sys.StopActor(pid)
		synctest.Wait()
		pid.Tell("anybody?")
		said := w.end()
		require.Contains(t, said, `unhandled string what? by troupe://test/user/picky`)
		require.Contains(t, said, `dead letter (actor stopped) string anybody? to troupe://test/user/picky`)
	})
}

func TestTheKitNamesAContextOutsideOfItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &witness{TB: t}
		sys := testkit.New(w)
		var kept *actor.Context
		pid := testkit.Must(sys.Spawn("leaky", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) { kept = ctx })
		}))
		pid.Tell("x")
		synctest.Wait()
		kept.Message()
		require.Contains(t, w.end(), "Context.Message of /user/leaky was called outside of the actor's turn, at kit_test.go:")
	})
}

func TestMessagesLeftAtTheEndAreNotLost(t *testing.T) {
	w := &witness{TB: t}
	sys := testkit.Start(w, testkit.Config{Strict: true})
	pid := testkit.Must(sys.Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { _ = ctx.Stash() })
	}))
	for i := range 100 {
		pid.Tell(i)
	}
	require.Empty(t, w.end())
}

func TestCombinedObserversRunInOrderAndReturnASendError(t *testing.T) {
	combine := func(observers ...*access.Observer) *access.Observer {
		cfg := access.Observe(access.Observe(actor.Config{}, observers[0]), observers[1:]...)
		return access.Direct.ObserverOf(&cfg)
	}
	require.Nil(t, combine(nil, nil))
	var acts []string
	note := func(name string) *access.Observer {
		return &access.Observer{
			Activity: func(access.Activity) { acts = append(acts, name) },
			Send:     func(s access.Sending) (any, error) { return s.Message.(string) + name, nil },
		}
	}
	refuses := &access.Observer{Send: func(access.Sending) (any, error) { return nil, errors.New("no") }}
	o := combine(note("a"), nil, note("b"), &access.Observer{})
	o.Activity(access.Activity{})
	require.Equal(t, []string{"a", "b"}, acts)
	msg, err := o.Send(access.Sending{Message: "m"})
	require.NoError(t, err)
	require.Equal(t, "mab", msg)
	_, err = combine(refuses, note("c")).Send(access.Sending{Message: "m"})
	require.Error(t, err)
}

// typedDoor is a typed actor with all hooks.
type typedDoor struct{ notes *[]string }

func (d *typedDoor) PreStart(*actor.Context) error {
	*d.notes = append(*d.notes, "PreStart")
	return nil
}
func (d *typedDoor) PostStop(*actor.Context) { *d.notes = append(*d.notes, "PostStop") }
func (d *typedDoor) PreRestart(*actor.Context, error) {
	*d.notes = append(*d.notes, "PreRestart")
}
func (d *typedDoor) Receive(ctx *actor.Context, msg string) {
	if msg == "fail" {
		ctx.Fail(errors.New("told to"))
	}
	ctx.Reply(msg)
}
func (d *typedDoor) Inspect() any { return "open" }

// The checks of a testkit system don't change how actors behave.
func TestChecksAreTransparent(t *testing.T) {
	sys := testkit.New(t)
	var notes []string
	ref := testkit.Must(actor.SpawnTyped(sys, "door", func() actor.Receiver[string] { return &typedDoor{&notes} }))
	_, err := actor.AskAs[string](t.Context(), ref, "fail")
	require.NoError(t, err)
	in, err := actor.Inspect(t.Context(), ref)
	require.NoError(t, err)
	require.Equal(t, "*testkit_test.typedDoor", in.Type)
	require.Equal(t, "open", in.State)
	require.NoError(t, actor.GracefulStop(t.Context(), ref))
	require.Equal(t, []string{"PreStart", "PreRestart", "PreStart", "PostStop"}, notes)
}

func TestCheckRegistrationsFailsOnlyForWhatMayLeaveTheNode(t *testing.T) {
	w := &witness{TB: t}
	sys := testkit.Start(w, testkit.Config{System: actor.Config{Registry: registry(t)}, CheckRegistrations: true, Local: []any{private{}}})
	testkit.Must(sys.Spawn("local", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })).Tell(struct{ N int }{})
	for _, event := range []any{known{}, private{}, unknown{}} {
		require.NoError(t, pubsub.Topic[any]("events").Publish(sys, event))
	}
	require.Equal(t, `testkit_test.unknown, in a message to topic "events", can't be sent to another node: type not registered: `+
		`add codec.Named[testkit_test.unknown]("testkit_test.unknown.v1") to the registrations of its protocol; `+
		`in a service, pass troupe.Named to Node.Register`, w.end())
}

func TestTheSlogOfLogsIsCollected(t *testing.T) {
	logs := testkit.NewLogs(t)
	sys := testkit.New(t, actor.Config{Logger: logs.Slog()})
	logs.Expect(2, testkit.LogPattern{Level: actor.LevelFromSlog(slog.LevelWarn), Message: "late", Fields: map[string]string{"order": "7"}}, func() {
		sys.Slog().Warn("late", "order", 7)
		sys.Log().Warn().Int("order", 7).Msg("late")
		testkit.Slog(t).Warn("late", "order", 7)
	})
}
