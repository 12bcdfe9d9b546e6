package actor_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

type (
	postal   interface{ actor.Protocol[postal] }
	postcard struct {
		actor.MessageOf[postal]
		N int
	}
	// postmark is what a receiver can learn about one message.
	postmark struct {
		msg    any
		from   actor.PID
		tenant string
	}
)

// withAndWithoutObserver runs test on two systems, because an observer turns off the fast paths of
// sending.
func withAndWithoutObserver(t *testing.T, test func(*testing.T, *actor.System)) {
	t.Run("observed", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, testkit.New(t)) })
	})
	t.Run("unobserved", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			sys := testkit.Must(actor.NewSystem("test", actor.Config{Logger: new(zerolog.Nop())}))
			t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
			test(t, sys)
		})
	})
}

func TestTellNamesTheSenderKeepsTheOrderAndPassesOnOnlyTheCurrentMetadata(t *testing.T) {
	withAndWithoutObserver(t, func(t *testing.T, sys *actor.System) {
		var got []postmark
		receiver := actor.Narrow[postal](spawn(t, sys, "receiver", func(ctx *actor.Context) {
			got = append(got, postmark{ctx.Message(), ctx.Sender(), actor.MetadataOf(ctx).Get("tenant")})
		}))
		sender := spawn(t, sys, "sender", func(ctx *actor.Context) {
			n := ctx.Message().(int)
			actor.Tell(ctx, receiver, postcard{N: n})
			receiver.Tell(postcard{N: n + 1})
			actor.Tell(ctx, receiver, postal(postcard{N: n + 2}))
		})

		sender.Tell(10)
		sender.TellContext(testkit.Must(actor.WithMetadata(t.Context(), "tenant", "acme")), 20)
		sender.Tell(30)
		synctest.Wait()

		nobody := actor.PID{}
		require.Equal(t, []postmark{
			{postcard{N: 10}, sender, ""}, {postcard{N: 11}, nobody, ""}, {postcard{N: 12}, sender, ""},
			{postcard{N: 20}, sender, "acme"}, {postcard{N: 21}, nobody, ""}, {postcard{N: 22}, sender, "acme"},
			{postcard{N: 30}, sender, ""}, {postcard{N: 31}, nobody, ""}, {postcard{N: 32}, sender, ""},
		}, got)
	})
}

func TestTellToAZeroOrStoppedRefMakesADeadLetter(t *testing.T) {
	withAndWithoutObserver(t, func(t *testing.T, sys *actor.System) {
		stopped := spawn(t, sys, "stopped", func(*actor.Context) {})
		require.NoError(t, actor.GracefulStop(t.Context(), stopped))
		letters := testkit.NewEventProbe[actor.DeadLetter](t, sys)
		sender := spawn(t, sys, "sender", func(ctx *actor.Context) {
			actor.Tell(ctx, actor.Ref[postal]{}, postcard{N: 1})
			actor.Tell(ctx, actor.Narrow[postal](stopped), postcard{N: 2})
		})

		sender.Tell("send")

		letters.Expect(actor.DeadLetter{Message: postcard{N: 1}, From: sender, Reason: actor.DropNoRecipient})
		letters.Expect(actor.DeadLetter{Message: postcard{N: 2}, From: sender, To: stopped, Reason: actor.DropStopped})
	})
}

// selfMailer tells itself 1 while it starts, and each further number up to 3 from its handler.
type selfMailer struct{ got *[]int }

func (selfMailer) PreStart(ctx *actor.Context) error {
	actor.Tell(ctx, actor.Self[postal](ctx), postcard{N: 1})
	return nil
}

func (s selfMailer) Receive(ctx *actor.Context, msg postal) {
	n := msg.(postcard).N
	*s.got = append(*s.got, n)
	if n < 3 {
		actor.Tell(ctx, actor.Self[postal](ctx), postcard{N: n + 1})
	}
}

func TestAnActorCanTellItselfFromPreStartAndFromItsHandler(t *testing.T) {
	withAndWithoutObserver(t, func(t *testing.T, sys *actor.System) {
		var got []int
		testkit.Must(actor.SpawnTyped(sys, "teller", func() actor.Receiver[postal] { return selfMailer{&got} }))
		synctest.Wait()
		require.Equal(t, []int{1, 2, 3}, got)
	})
}

// sorter records which of its methods receives each message.
type sorter[M any] struct{ received, signalled *[]any }

func (s sorter[M]) Receive(_ *actor.Context, msg M)  { *s.received = append(*s.received, msg) }
func (s sorter[M]) Signal(_ *actor.Context, sig any) { *s.signalled = append(*s.signalled, sig) }

// A system remembers which types belong to a protocol. That must not let a message of one protocol
// into an actor of another.
func TestATypedActorReceivesOnlyItsOwnProtocolHoweverOftenATypeRecurs(t *testing.T) {
	withAndWithoutObserver(t, func(t *testing.T, sys *actor.System) {
		var cards, notCards, totals, notTotals []any
		post := testkit.Must(actor.SpawnTyped(sys, "post", func() actor.Receiver[postal] { return sorter[postal]{&cards, &notCards} }))
		till := testkit.Must(actor.SpawnTyped(sys, "till", func() actor.Receiver[tillCommand] { return sorter[tillCommand]{&totals, &notTotals} }))

		for _, msg := range []any{postcard{N: 1}, tillTotal{Plus: 1}, &postcard{N: 2}, tillTotal{Plus: 2}, postcard{N: 3}, &postcard{N: 4}} {
			post.PID().Tell(msg)
			till.PID().Tell(msg)
		}
		synctest.Wait()

		require.Equal(t, []any{postcard{N: 1}, &postcard{N: 2}, postcard{N: 3}, &postcard{N: 4}}, cards)
		require.Equal(t, []any{tillTotal{Plus: 1}, tillTotal{Plus: 2}}, totals)
		require.Equal(t, cards, notTotals)
		require.Equal(t, totals, notCards)
	})
}
