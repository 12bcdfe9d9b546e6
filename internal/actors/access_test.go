package actors_test

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

func newSystem(t *testing.T) *actor.System {
	sys, err := actor.NewSystem("test", actor.Config{Logger: zerolog.Nop(), MailboxBytes: 1 << 24, AskTimeout: time.Minute})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	return sys
}

func spawnFunc(t *testing.T, sys *actor.System, f actor.Func) actor.PID {
	pid, err := sys.Spawn("", func() actor.Actor { return f })
	require.NoError(t, err)
	return pid
}

func TestASystemHasOneCompleteHandleEvenAfterItsStop(t *testing.T) {
	sys := newSystem(t)
	h := access.System(sys)
	for field, value := range reflect.ValueOf(*h).Fields() {
		require.Equal(t, field.Name == "Sendable", value.IsNil(), field.Name)
	}
	require.EqualValues(t, 1<<24, h.Account.Limit())
	require.NoError(t, sys.Stop(t.Context()))
	require.Same(t, h, access.System(sys))
}

func TestTheHandlesAllocateNothing(t *testing.T) {
	sys, allocations := newSystem(t), make(chan float64)
	spawnFunc(t, sys, func(ctx *actor.Context) {
		allocations <- testing.AllocsPerRun(1000, func() {
			access.System(sys).Refs.IsReady(access.AskerOf(ctx))
			access.CallerOf(ctx)
			turn := access.Turn(ctx)
			turn.PeekSender()
			turn.Release()
			turn.SetCarried(turn.Carried())
			turn.Incarnation().Values()
			turn.Hosted().Activity()
		})
	}).Tell("measure")
	require.Zero(t, <-allocations)
}

type question struct{ actor.Returns[string] }

type origin struct {
	asker  actor.PID
	caller uint64
}

// originReporter answers each ask, and reports the ask's origin.
type originReporter chan origin

func (r originReporter) Send(e ref.Envelope) (*actor.Latch, error) {
	r <- origin{access.AskerOf(e.Origin), access.CallerOf(e.Origin)}
	e.From.Tell("answer")
	return nil, nil
}

func (originReporter) Traits() ref.Traits          { return ref.Traits{} }
func (originReporter) Explain(any) ref.Explanation { return ref.Explanation{} }

func TestTheContextOfAnAskNamesItsOrigin(t *testing.T) {
	sys, origins := newSystem(t), make(originReporter, 1)
	reporter := ref.New(sys, "/reporter", origins)
	ask := func(ctx context.Context) (string, error) { return actor.Ask(ctx, reporter, question{}) }
	ignore := func(string, error) {}
	_, err := ask(t.Context())
	require.NoError(t, err)
	require.Zero(t, <-origins, "outside an actor")

	for title, c := range map[string]struct {
		receive actor.Func
		caller  uint64
	}{
		"in the turn":            {func(ctx *actor.Context) { ignore(ask(ctx)) }, sys.UID()},
		"with a derived context": {func(ctx *actor.Context) { ignore(ask(context.WithoutCancel(ctx))) }, sys.UID()},
		"in work":                {func(ctx *actor.Context) { actor.Go(ctx, ask, ignore) }, 0},
	} {
		t.Run(title, func(t *testing.T) {
			asker := spawnFunc(t, sys, c.receive)
			asker.Tell("told")
			require.Equal(t, origin{asker, 0}, <-origins)
			spawnFunc(t, sys, func(ctx *actor.Context) { actor.AskThen(ctx, asker, question{}, ignore) }).Tell("begin")
			require.Equal(t, origin{asker, c.caller}, <-origins)
		})
	}
}
