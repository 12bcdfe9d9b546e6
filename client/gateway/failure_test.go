package gateway_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestAClientLearnsOfAFailureButNotItsText(t *testing.T) {
	const secret = "the card of another customer"
	// passOn answers with the error of an ask to a child, as a handler that uses other actors does.
	passOn := func(child func() actor.Actor, options ...actor.SpawnOption) func(*actor.Context) {
		return func(ctx *actor.Context) {
			pid, _ := ctx.Spawn("child", child, options...)
			soon, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, err := actor.AskAs[string](soon, pid, "first")
			_, next := actor.AskAs[string](soon, pid, "second")
			ctx.Reply(actor.Failure{Err: fmt.Errorf("pay: %w, and then %w", err, next)})
		}
	}
	answerWith := func(err error) func(*actor.Context) {
		return func(ctx *actor.Context) { ctx.Reply(actor.Failure{Err: err}) }
	}
	for name, c := range map[string]struct {
		handle  func(*actor.Context)
		want    string
		isPanic bool
	}{
		"a panic":                     {func(*actor.Context) { panic(secret) }, "its handler has failed: see the log of the cluster", true},
		"a failure":                   {func(ctx *actor.Context) { ctx.Fail(errors.New(secret)) }, "its handler has failed: see the log", false},
		"a panic that leaves it open": {func(ctx *actor.Context) { _ = ctx.Sender(); panic(secret) }, "its handler has failed: see the log", false},
		"a nested ask":                {passOn(func() actor.Actor { return actor.Func(func(*actor.Context) { panic(secret) }) }), "pay: ", true},
		"a failed start":              {answerWith(&actor.StartError{Path: "/user/till", Err: errors.New(secret)}), "start of /user/till: see the log", false},
		"a failure after a stash":     {func(ctx *actor.Context) { _ = ctx.Stash(); ctx.Fail(errors.New(secret)) }, "see the log", false},
		"a panic among joined errors": {answerWith(errors.Join(errors.New("pay"), &actor.PanicError{Value: secret})), "pay\npanic: see the log", true},
		"the handler's own error":     {answerWith(errors.New("don't panic: the card has expired")), "don't panic: the card has expired", false},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, gateway.Config{}, c.handle, func(t *testing.T, net *memnet.Network, _ *gateway.Gateway) {
				outside := newSystem(t, "outside")
				defer func() { require.NoError(t, outside.Stop(context.Background())) }()
				shop, err := client.Start(outside, client.Config{Contacts: []string{"gate:1"}, Transport: net.Node("home:1")})
				require.NoError(t, err)
				_, err = actor.AskAs[string](context.Background(), client.Actor[string](shop, "/user/api"), "pay")
				require.ErrorContains(t, err, c.want)
				require.NotContains(t, err.Error(), secret)
				panicked, isPanic := errors.AsType[*actor.PanicError](err)
				require.Equal(t, c.isPanic, isPanic)
				require.NotContains(t, fmt.Sprint(panicked), secret)
			})
		})
	}
}
