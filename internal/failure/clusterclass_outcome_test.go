package failure_test

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/clusterclass"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit"
)

func spawn(t *testing.T, sys *actor.System, name string, receive func(*actor.Context), opts ...actor.SpawnOption) actor.PID {
	t.Helper()
	pid, err := sys.Spawn(name, func() actor.Actor { return actor.Func(receive) }, opts...)
	require.NoError(t, err)
	return pid
}

func ask(ctx context.Context, to actor.PID) error {
	_, err := actor.AskAs[string](ctx, to, "pay")
	return err
}

// handlers pass on the refusal of the actor next, each in its own way.
var handlers = map[string]func(ctx *actor.Context, next actor.PID){
	"Reply": func(ctx *actor.Context, next actor.PID) {
		ctx.Reply(actor.Failure{Err: fmt.Errorf("credit: %w", ask(ctx, next))})
	},
	"the bare dead letter": func(ctx *actor.Context, next actor.PID) {
		letter, _ := errors.AsType[*actor.DeadLetterError](ask(ctx, next))
		ctx.Reply(actor.Failure{Err: letter})
	},
	"AskThen": func(ctx *actor.Context, next actor.PID) {
		actor.AskAsThen(ctx, next, "pay", func(_ string, err error) { ctx.Reply(actor.Failure{Err: err}) })
	},
	"Tell from another goroutine": func(ctx *actor.Context, next actor.PID) {
		asker := ctx.Sender()
		go func() { asker.Tell(actor.Failure{Err: ask(context.Background(), next)}) }()
	},
	"Forward":  func(ctx *actor.Context, next actor.PID) { ctx.Forward(next) },
	"TellFrom": func(ctx *actor.Context, next actor.PID) { _ = next.TellFrom("credit", ctx.Sender()) },
}

func TestOnlyTheRefusalOfTheRequestItselfIsNotDone(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		refs := func(asker, host int, name string) actor.PID {
			return nodes[asker].System().RefAt(nodes[host].System().Addr(), "/user/"+name)
		}
		for _, n := range nodes {
			full := spawn(t, n.System(), "full", func(ctx *actor.Context) { _ = ctx.Stash() }, actor.StashMax(1))
			full.Tell("fills the stash")
		}
		count := 0
		for host := range 2 {
			require.Equal(t, errclass.NotDone, clusterclass.Of(ask(t.Context(), refs(0, host, "full"))))
			for next := range 3 {
				for way, handle := range handlers {
					count++
					name := fmt.Sprint("handler", count)
					spawn(t, nodes[host].System(), name, func(ctx *actor.Context) { handle(ctx, refs(host, next, "full")) })
					err := ask(t.Context(), refs(0, host, name))
					letter, dead := errors.AsType[*actor.DeadLetterError](err)
					require.True(t, dead, "%v", err)
					require.Equal(t, actor.DropStashFull, letter.Reason)
					require.NotErrorIs(t, err, persistence.ErrInDoubt)
					require.Equal(t, errclass.InDoubt, clusterclass.Of(err), "%s on node %d, refused on node %d", way, host, next)
				}
			}
		}
	})
}

// ledger stores every command, and refuses the command "refuse".
type ledger struct {
	persistence.Effects[int, string]
}

func (l ledger) Decide(_ int, command string) persistence.Effect[int, string] {
	if command == "refuse" {
		return l.Refuse(persistence.ErrUnavailable)
	}
	return l.Persist(command)
}

func (ledger) Evolve(n int, _ string) int { return n + 1 }

// unwritable is a journal that refuses all events.
type unwritable struct{ persistence.Journal }

func (u unwritable) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if len(events) > 0 {
		return persistencetest.Refuse().Before
	}
	return u.Journal.Append(ctx, id, epoch, events)
}

func TestAnUnavailableJournalIsNotDoneButAnEntitysOwnRefusalIsNot(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1")
		for i, host := range nodes {
			name := fmt.Sprint("ledger", i)
			_, err := actor.SpawnTyped(host.System(), name, func() actor.Receiver[string] {
				return persistence.New(ledger{}, persistence.Config[int]{ID: name, Journal: unwritable{persistence.NewMemory()}})
			})
			require.NoError(t, err)
			ref := nodes[0].System().RefAt(host.System().Addr(), "/user/"+name)
			_, err = actor.AskAs[string](t.Context(), ref, "refuse")
			require.ErrorIs(t, err, persistence.ErrUnavailable)
			require.Equal(t, errclass.InDoubt, clusterclass.Of(err))
			require.Equal(t, errclass.NotDone, clusterclass.Of(ask(t.Context(), ref)))
		}
	})
}

func TestARouterPassesTheOutcomeOn(t *testing.T) {
	sys := testkit.New(t)
	routee := spawn(t, sys, "routee", func(ctx *actor.Context) { ctx.Reply(actor.Failure{Err: actor.ErrOverloaded}) })
	for want, routees := range map[errclass.Class][]actor.PID{errclass.InDoubt: {routee}, errclass.NotDone: nil} {
		ref, err := router.Group(sys, "", router.RefsOf(routees...), router.ScatterGather{})
		require.NoError(t, err)
		require.Equal(t, want, clusterclass.Of(ask(t.Context(), ref.PID())))
	}
}

type list struct{ stream.Yields[int] }

func TestTheErrorOfAProducerIsInDoubt(t *testing.T) {
	producer := spawn(t, testkit.New(t), "producer", func(ctx *actor.Context) {
		stream.Reply(ctx, list{}, func(context.Context, func(int) error) error { return actor.ErrOverloaded })
	})
	var last error
	for _, last = range stream.Ask(t.Context(), producer, list{}) {
	}
	require.ErrorIs(t, last, actor.ErrOverloaded)
	require.Equal(t, errclass.InDoubt, clusterclass.Of(last))
}

func TestOfUnmarkedRefusalsOnlyABareDeadLetterIsNotDone(t *testing.T) {
	for text, want := range map[string]errclass.Class{
		"dead letter: overloaded":              errclass.NotDone,
		"ask /user/a: dead letter: overloaded": errclass.InDoubt,
	} {
		sent, err := hex.DecodeString(fmt.Sprintf("06%02x%x010115020111", len(text), text))
		require.NoError(t, err)
		var received actor.Failure
		require.NoError(t, received.DecodeWire(codec.Scope{Registry: codec.NewRegistry()}, sent))
		require.ErrorIs(t, received.Err, actor.ErrOverloaded)
		require.Equal(t, want, clusterclass.Of(received.Err), text)
	}
}

// Release 0.11 skips one fact after the one that marks the request as handled.
func TestAPassedOnErrorHasTheSecondFactThatRelease011Skips(t *testing.T) {
	sys := testkit.New(t)
	passed := ask(t.Context(), spawn(t, sys, "", func(ctx *actor.Context) { ctx.Reply(actor.Failure{Err: actor.ErrOverloaded}) }))
	sent, err := actor.Failure{Err: passed}.AppendWire(sys.Scope(), nil)
	require.NoError(t, err)
	require.Contains(t, string(sent), "\x06\x00\x04\x1a"+sys.Registry().ErrorNames(persistence.ErrInDoubt)[0])
}
