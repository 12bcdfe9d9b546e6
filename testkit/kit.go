package testkit

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/ops/logging"
	"github.com/troupe-go/troupe/internal/testing/runtimecheck"
)

// Config configures [Start]. With the zero value, Start is equivalent to [New].
type Config struct {
	// System configures the actor system. If its Logger is nil, the system writes to the test's
	// log.
	System actor.Config
	// RoundTrip encodes and decodes every message before it is delivered, so that a single-node
	// test finds messages that can't be sent to another node. Such a message fails the test, and is
	// delivered unchanged.
	RoundTrip bool
	// CheckRegistrations is like RoundTrip, but only for what may reach another node in
	// production: messages to entities, singletons, cluster routers, topics and services of a
	// cluster, and their replies. Other actors may use any type.
	CheckRegistrations bool
	// Local lists one sample value of each message type that never leaves the process. These types
	// are exempt from RoundTrip and CheckRegistrations.
	Local []any
	// Strict fails the test if there is a dead letter or an unhandled message before
	// the system is stopped. It also finds every use of a Context on another goroutine; without
	// Strict, a use while the actor runs may go unnoticed.
	Strict bool
	// Unchecked turns off the checks that no message is lost, that hooks are called in order, that
	// an actor.Context is used only during its turn, that Decide leaves a durable state unchanged, and that
	// snapshots restore their states. Benchmarks always run without these checks.
	Unchecked bool
}

// New starts an actor system that logs to the test and stops when the test ends. The test fails
// if the system loses a message, or calls an actor's hooks out of order. New uses the first cfg, if
// there is one; [Start] has more options.
func New(t testing.TB, cfg ...actor.Config) *actor.System {
	t.Helper()
	var c Config
	if len(cfg) > 0 {
		c.System = cfg[0]
	}
	return Start(t, c)
}

// Start is [New] with more options.
func Start(t testing.TB, cfg Config) *actor.System {
	t.Helper()
	k := &kit{t: t}
	var observers []*access.Observer
	_, benchmark := t.(*testing.B)
	if !cfg.Unchecked && !benchmark {
		k.messages, k.life = &runtimecheck.MessageChecker{}, &runtimecheck.LifecycleChecker{}
		observers = append(observers, k.messages.Observer(), k.life.Observer())
	}
	if cfg.Strict {
		observers = append(observers, &access.Observer{Activity: k.strict, CheckContext: true})
	}
	if cfg.Strict || k.messages != nil {
		observers = append(observers, &access.Observer{Activity: k.noteMisuse})
	}
	if cfg.RoundTrip {
		observers = append(observers, &access.Observer{Send: newRoundTrip(t, k.sys.Load, cfg.Local).send})
	}
	if cfg.CheckRegistrations {
		observers = append(observers, &access.Observer{Unsendable: newRoundTrip(t, k.sys.Load, cfg.Local).unsendable})
	}
	cfg.System = access.Observe(cfg.System, observers...)
	if cfg.System.Logger == nil {
		l := Logger(t)
		cfg.System.Logger = &l
	}
	sys, err := actor.NewSystem("test", cfg.System)
	if err != nil {
		t.Fatalf("start system: %v", err)
	}
	if k.messages != nil {
		access.System(sys).Mistakes.SetTest(t.Errorf)
	}
	k.sys.Store(sys)
	t.Cleanup(k.stop)
	return sys
}

// kit is the system of a test together with its checks.
type kit struct {
	t        testing.TB
	sys      atomic.Pointer[actor.System]
	messages *runtimecheck.MessageChecker
	life     *runtimecheck.LifecycleChecker

	mu       sync.Mutex
	stopping bool
	losses   []string
	misuses  []string
}

// noteMisuse records the use of a Context outside of its turn.
func (k *kit) noteMisuse(a access.Activity) {
	if a.Kind == handle.ActivityMisused {
		k.mu.Lock()
		defer k.mu.Unlock()
		if text := a.Err.Error(); !slices.Contains(k.misuses, text) {
			k.misuses = append(k.misuses, text)
		}
	}
}

// strict records dead letters and unhandled messages, which fail the test if [Config.Strict] is
// set. It ignores those that occur during shutdown.
func (k *kit) strict(a access.Activity) {
	var what string
	switch ev := a.Message.(type) {
	case actor.DeadLetter:
		what = "dead letter (" + ev.Reason.String() + ") " + show(ev.Message) + " to " + ev.To.String()
	case actor.Unhandled:
		what = "unhandled " + show(ev.Message) + " by " + ev.To.String()
	}
	if a.Kind != handle.ActivityPublished || what == "" {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.stopping {
		k.losses = append(k.losses, what)
	}
}

func (k *kit) stop() {
	k.mu.Lock()
	k.stopping = true
	losses := slices.Clone(k.losses)
	k.mu.Unlock()
	if len(losses) > 0 {
		k.t.Errorf("messages were lost:\n  %s", strings.Join(losses, "\n  "))
	}
	sys := k.sys.Load()
	if err := sys.Stop(context.Background()); err != nil {
		k.t.Errorf("%v", err)
		return
	}
	for a := range sys.Tree() {
		k.t.Errorf("%v outlives its system", a.Ref)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, misuse := range k.misuses {
		k.t.Errorf("%s", misuse)
	}
	if k.messages != nil {
		k.life.CheckEnd(k.t)
		k.messages.Check(k.t, sys)
	}
}

// Logger returns a logger that writes to the log of the test.
func Logger(t testing.TB) zerolog.Logger {
	out := zerolog.ConsoleWriter{Out: testWriter{t}, NoColor: true, PartsExclude: []string{zerolog.TimestampFieldName}}
	return zerolog.New(out)
}

// Slog is [Logger] as a *slog.Logger.
func Slog(t testing.TB) *slog.Logger { return logging.NewSlog(logging.ZerologSink{Log: Logger(t)}) }

type testWriter struct{ t testing.TB }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Log(strings.TrimRight(string(p), "\n"))
	return len(p), nil
}

// Must returns v, and panics if err isn't nil. Use it for set-up that can't fail.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// ExpectReply asks ref and fails the test unless the answer equals want.
func ExpectReply[M, R any](t testing.TB, ref actor.Ref[M], request actor.Request[R], want R) {
	t.Helper()
	got, err := actor.Ask(t.Context(), ref, request)
	if err != nil {
		t.Fatalf("%v", err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%v answered %+v, not %+v", ref, got, want)
	}
}
