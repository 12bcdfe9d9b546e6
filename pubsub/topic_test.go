package pubsub_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/testkit"
)

const (
	news  = pubsub.Topic[string]("news")
	sport = pubsub.Topic[string]("sport")
)

// listener spawns an actor that counts the messages that it receives.
func listener(t *testing.T, sys *actor.System) (actor.Ref[string], func() int) {
	t.Helper()
	type howMany struct{ actor.Returns[int] }
	count := 0
	pid, err := sys.Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if _, ask := ctx.Message().(howMany); ask {
				ctx.Reply(count)
				return
			}
			count++
		})
	})
	require.NoError(t, err)
	return actor.Narrow[string](pid), func() int {
		n, err := actor.AskAs[int](context.Background(), pid, any(howMany{}))
		require.NoError(t, err)
		return n
	}
}

func countTopics(t *testing.T, sys *actor.System) int {
	t.Helper()
	n, err := pubsub.CountTopics(context.Background(), sys)
	require.NoError(t, err)
	return n
}

func TestATopicDeliversOnlyToItsCurrentSubscribers(t *testing.T) {
	sys := testkit.New(t)
	dead := testkit.NewEventProbe[actor.DeadLetter](t, sys)
	require.NoError(t, news.Publish(sys, "nobody listens"))
	require.Equal(t, "nobody listens", testkit.ExpectAs[actor.DeadLetter](dead).Message)

	a, b := testkit.NewProbe(t, sys), testkit.NewProbe(t, sys)
	require.NoError(t, news.Subscribe(sys, testkit.Ref[string](a)))
	require.NoError(t, pubsub.Topic[string]("news").Subscribe(sys, testkit.Ref[string](b)), "topics with the same name and type are equal")
	require.NoError(t, pubsub.Topic[int]("news").Subscribe(sys, testkit.Ref[int](a)), "those with different types are different")
	require.NoError(t, sport.Subscribe(sys, testkit.Ref[string](b)))
	require.NoError(t, news.Publish(sys, "one"))
	require.NoError(t, sport.Publish(sys, "two"))
	require.NoError(t, news.Unsubscribe(sys, testkit.Ref[string](b)))
	require.NoError(t, news.Publish(sys, "three"))
	require.NoError(t, sport.Publish(sys, "four"))
	require.Equal(t, []any{"one", "three"}, a.NextN(2))
	require.Equal(t, []any{"one", "two", "four"}, b.NextN(3))
}

func TestSubscribingAZeroRefReturnsErrNoRecipient(t *testing.T) {
	sys := testkit.New(t)
	require.ErrorIs(t, news.Subscribe(sys, actor.Ref[string]{}), actor.ErrNoRecipient)
	require.ErrorIs(t, news.SubscribeGroup(sys, "mail", actor.Ref[string]{}), actor.ErrNoRecipient)
}

func TestTheMembersOfAGroupShareTheMessagesOfATopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, ctx := testkit.New(t), t.Context()
		everybody, all := listener(t, sys)
		one, a := listener(t, sys)
		other, b := listener(t, sys)
		require.NoError(t, news.Subscribe(sys, everybody))
		require.NoError(t, news.SubscribeGroup(sys, `mail "1"`, one))
		require.NoError(t, news.SubscribeGroup(sys, `mail "1"`, other))
		require.NoError(t, sport.SubscribeGroup(sys, "mail", other))
		const sent = 64 // enough for a random choice to pick both members
		for range sent {
			require.NoError(t, news.Publish(sys, "hello"))
		}
		synctest.Wait()
		require.Equal(t, sent, all())
		require.Equal(t, sent, a()+b())
		require.NotZero(t, a()*b(), "both have some")
		count, err := news.Count(ctx, sys)
		require.NoError(t, err)
		require.Equal(t, pubsub.Count{Subscribers: 3, Nodes: 1}, count)
		require.Equal(t, 2, countTopics(t, sys))

		require.NoError(t, news.UnsubscribeGroup(sys, `mail "1"`, one))
		require.NoError(t, news.Unsubscribe(sys, everybody))
		require.NoError(t, actor.GracefulStop(ctx, other))
		synctest.Wait()
		require.Zero(t, countTopics(t, sys), "who stops is unsubscribed")
	})
}

// Operators can inspect topics and publish before anything has subscribed. That doesn't start a
// receptionist, so the program can still choose one.
func TestOperatorsListTopicsAndPublishWithoutStartingAReceptionist(t *testing.T) {
	sys, ctx := testkit.New(t), t.Context()
	topics := func(after string, limit int) []directory.Listed {
		page, err := directory.List(ctx, sys, directory.Topic, after, limit)
		require.NoError(t, err)
		return page
	}
	publish := func(topic string, msg any) bool {
		heard, err := directory.PublishTo(ctx, sys, topic, msg)
		require.NoError(t, err)
		return heard
	}
	require.Empty(t, topics("", 10))
	require.False(t, publish("news", "nobody"))
	require.False(t, testkit.Must(directory.Of(sys)).IsOpen())

	p := testkit.NewProbe(t, sys)
	require.NoError(t, news.Subscribe(sys, testkit.Ref[string](p)))
	require.NoError(t, pubsub.Topic[any]("all").Subscribe(sys, testkit.Ref[any](p)))
	require.NoError(t, receptionist.ServiceKey[string]("printers").Register(sys, testkit.Ref[string](p)))
	refs := []actor.PID{p.PID()}
	require.Equal(t, []directory.Listed{{Key: "all interface {}", Refs: refs}, {Key: "news string", Refs: refs}}, topics("", 10))
	require.Equal(t, []directory.Listed{{Key: "news string", Refs: refs}}, topics("all interface {}", 1))
	require.True(t, publish("news", "hello"))
	require.True(t, publish("all", 1))
	require.False(t, publish("news", 1), "the topic is for another type")
	require.Equal(t, []any{"hello", 1}, p.NextN(2))
}
