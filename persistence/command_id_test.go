package persistence_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// These commands have an id, each in another way.
type (
	byValue struct {
		actor.Returns[int]
		Key string
	}
	byPointer struct {
		actor.Returns[int]
		Key string
	}
	// parcel is like a delivery.Delivery, and holdsParcel like a command that has one in a named field.
	parcel      struct{ byValue }
	holdsParcel struct {
		actor.Returns[int]
		Inner struct{ Parcel *parcel }
	}
	// closes deletes the entity, and is answered with Reply.
	closes struct {
		actor.Returns[any]
		Key   string
		Reply any
	}
)

func (c byValue) CommandID() persistence.CommandID     { return persistence.CommandID{Key: c.Key} }
func (c *byPointer) CommandID() persistence.CommandID  { return persistence.CommandID{Key: c.Key} }
func (c holdsParcel) CommandID() persistence.CommandID { return c.Inner.Parcel.CommandID() }
func (c closes) CommandID() persistence.CommandID      { return persistence.CommandID{Key: c.Key} }
func (parcel) Confirm()                                {}

// counting counts its commands, and answers each with the count. It can also be a durable state.
type counting[C any] struct {
	persistence.Effects[tallied, tallied]
}

func (b counting[C]) Decide(s tallied, c C) persistence.Effect[tallied, tallied] {
	if c, ok := any(c).(closes); ok {
		return persistence.Reply(b.Delete(), c, c.Reply)
	}
	return persistence.Reply(b.Persist(tallied{s.Sum + 1}), any(c).(actor.Request[int]), s.Sum+1)
}

func (counting[C]) Evolve(_, next tallied) tallied { return next }

// runningCounter runs an entity of the behaviour counting.
type runningCounter[C any] struct {
	t            *testing.T
	sys          *actor.System
	store        *persistence.Memory
	cfg          persistence.Config[tallied]
	durableState bool
	ref          actor.Ref[C]
}

// withCounters runs test in virtual time, once for each way in which an entity recovers its ids.
func withCounters[C any](t *testing.T, test func(t *testing.T, c *runningCounter[C])) {
	for _, kind := range []string{"events", "snapshots", "a durable state"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &runningCounter[C]{t: t, sys: testkit.New(t), store: persistence.NewMemory(), durableState: kind == "a durable state"}
				require.NoError(t, codec.Register[tallied](c.sys.Registry(), "tallied"))
				c.cfg = persistence.Config[tallied]{ID: id, Journal: c.store}
				if kind == "snapshots" {
					c.cfg.Snapshots, c.cfg.SnapshotEvery, c.cfg.DeleteEvents = c.store, 2, true
				}
				c.restart()
				test(t, c)
			})
		})
	}
}

func (c *runningCounter[C]) restart() {
	synctest.Wait() // for the last snapshot
	if !c.ref.PID().IsZero() {
		require.NoError(c.t, actor.GracefulStop(c.t.Context(), c.ref))
	}
	var err error
	c.ref, err = actor.SpawnTyped(c.sys, "", func() actor.Receiver[C] {
		if c.durableState {
			return persistence.NewState(counting[C]{}, c.cfg)
		}
		return persistence.New(counting[C]{}, c.cfg)
	})
	require.NoError(c.t, err)
}

func (c *runningCounter[C]) try(ctx context.Context, command any) (any, error) {
	defer synctest.Wait()
	return actor.AskAs[any](ctx, c.ref.PID(), command)
}

func (c *runningCounter[C]) ask(command any) any {
	c.t.Helper()
	reply, err := c.try(c.t.Context(), command)
	require.NoError(c.t, err)
	return reply
}

// remembers reports whether the entity takes key for a duplicate. If it doesn't, the command takes effect.
func (c *runningCounter[C]) remembers(key string) bool {
	before, _ := c.store.HighestSeq(c.t.Context(), id)
	if _, err := c.try(c.t.Context(), byValue{Key: key}); err != nil {
		require.ErrorIs(c.t, err, persistence.ErrRepeated)
	}
	after, _ := c.store.HighestSeq(c.t.Context(), id)
	return before == after
}

func countsOnce[C any](first, withoutKey C) func(*testing.T) {
	return func(t *testing.T) {
		withCounters(t, func(t *testing.T, c *runningCounter[C]) {
			require.Equal(t, 1, c.ask(first))
			require.Equal(t, 1, c.ask(first))
			c.restart()
			require.Equal(t, 1, c.ask(first))
			require.Equal(t, 2, c.ask(withoutKey))
			require.Equal(t, 3, c.ask(withoutKey))
			c.restart()
			_, _ = c.try(t.Context(), first) // a durable state no longer has the reply
			require.Equal(t, 4, c.ask(withoutKey))
		})
	}
}

func TestIDsCountWithoutAnySetting(t *testing.T) {
	t.Run("a value", countsOnce(byValue{Key: "a"}, byValue{}))
	t.Run("a pointer", countsOnce(&byPointer{Key: "a"}, &byPointer{}))
	t.Run("a value whose method has a pointer receiver", countsOnce(byPointer{Key: "a"}, byPointer{}))
	t.Run("a value in an interface", countsOnce[any](byValue{Key: "a"}, balance{}))
	t.Run("a pointer receiver in an interface", countsOnce[any](byPointer{Key: "a"}, balance{}))
}

// A program may confirm a delivery later than it stores it, and then needs the redelivery.
func TestTheIDOfADeliveryCountsOnlyWithRememberCommands(t *testing.T) {
	delivered := parcel{byValue{Key: "a"}}
	var holder holdsParcel
	holder.Inner.Parcel = &delivered
	withCounters(t, func(t *testing.T, c *runningCounter[any]) {
		for i, command := range []any{delivered, delivered, holder, holder} {
			require.Equal(t, i+1, c.ask(command))
		}
		c.cfg.RememberCommands = 10
		c.restart()
		require.Equal(t, 5, c.ask(holder))
		c.ref.Tell(delivered)
		require.Equal(t, 6, c.ask(balance{}))
	})
}

func TestIDsBeyondTheLastHundredExpireAfterADay(t *testing.T) {
	withCounters(t, func(t *testing.T, c *runningCounter[byValue]) {
		send := func(prefix string, n int) {
			for i := range n {
				c.ask(byValue{Key: fmt.Sprint(prefix, i)})
			}
		}
		send("monday", 150)
		time.Sleep(23 * time.Hour)
		send("night", 10) // a later snapshot must not make the earlier ids younger
		c.restart()
		require.True(t, c.remembers("monday60"))
		require.Equal(t, !c.durableState, c.remembers("monday0"))
		time.Sleep(2 * time.Hour)
		c.restart()
		send("tuesday", 10)
		require.True(t, c.remembers("monday75"), "the last hundred stay")
		require.False(t, c.remembers("monday60"))
	})
}

func TestAnEntityRemembersAThousandIDsOfOneDay(t *testing.T) {
	sys := system(t)
	ref, _ := open(t, sys, persistence.Config[purse]{Journal: persistence.NewMemory()})
	for i := range 1001 {
		ask(t, ref, payBy(fmt.Sprint(i), 0, 1))
	}
	require.Equal(t, 2, ask(t, ref, payBy("1", 0, 1)))
	require.Equal(t, 1002, ask(t, ref, payBy("0", 0, 1)))
}

func TestANumberWithoutAKeyIsRefused(t *testing.T) {
	ref, _ := open(t, system(t), persistence.Config[purse]{Journal: persistence.NewMemory()})
	_, err := actor.Ask(t.Context(), ref, payBy("", 1, 10))
	require.ErrorContains(t, err, "put the name of the sender into Key")
	require.Zero(t, ask(t, ref, balance{}))
}

func TestADeletionKeepsNeitherItsKeyNorTheDataInItsReply(t *testing.T) {
	withCounters(t, func(t *testing.T, c *runningCounter[any]) {
		c.ask(byValue{Key: "ada@example.com/1"})
		deletion := closes{Key: "ada@example.com/2", Reply: "goodbye, ada@example.com"}
		require.Equal(t, deletion.Reply, c.ask(deletion))
		for e, err := range c.store.Replay(t.Context(), id, 1, persistence.SeqMax) {
			require.NoError(t, err)
			require.False(t, bytes.Contains(e.Payload, []byte("ada@")), "event %d is %q", e.Seq, e.Payload)
		}
		c.restart()
		require.True(t, c.remembers("ada@example.com/1"))
		_, err := c.try(t.Context(), deletion)
		require.ErrorIs(t, err, persistence.ErrRepeated)

		confirmed := closes{Key: "3", Reply: true}
		c.ask(confirmed)
		c.restart()
		require.Equal(t, true, c.ask(confirmed), "a mere confirmation is kept")
	})
}

func TestAKeyThatIsReusedForAnotherRequestIsRefused(t *testing.T) {
	withCounters(t, func(t *testing.T, c *runningCounter[any]) {
		send := func(key, request string) error {
			command := byValue{Key: key}
			_, err := c.try(persistence.WithRequest(t.Context(), command.CommandID(), []byte(request)), command)
			return err
		}
		c.ask(byValue{Key: "unknown"})
		require.NoError(t, send("a", "pay 1"))
		require.NoError(t, send("b", "pay 2"))
		for range 2 {
			require.ErrorIs(t, send("a", "pay 500"), persistence.ErrKeyReused)
			require.ErrorIs(t, send("b", "pay 500"), persistence.ErrKeyReused)
			require.NoError(t, send("b", "pay 2"))
			require.NotErrorIs(t, send("a", "pay 1"), persistence.ErrKeyReused)
			require.NotErrorIs(t, send("unknown", "pay 500"), persistence.ErrKeyReused, "its first request had no digest")
			require.Equal(t, 3, c.ask(byValue{Key: "b"}), "a caller without a digest isn't compared")
			c.restart()
		}

		// Handlers pass their metadata on, so a digest can arrive with a command for which it isn't meant.
		_, err := c.try(persistence.WithRequest(t.Context(), persistence.CommandID{Key: "other"}, []byte("pay 500")), byValue{Key: "b"})
		require.NoError(t, err)
		require.Equal(t, 4, c.ask(balance{}), "no refused command has taken effect")

		c.ask(closes{Reply: true})
		for range 2 {
			require.ErrorIs(t, send("a", "pay 500"), persistence.ErrRepeated, "the deletion has erased the digest")
			c.restart()
		}
	})
}

func TestACommandIsNotSentIfItsDigestDoesNotFitTheMetadata(t *testing.T) {
	withCounters(t, func(t *testing.T, c *runningCounter[byValue]) {
		full, err := actor.WithMetadata(t.Context(), "user", strings.Repeat("x", 500))
		require.NoError(t, err)
		command := byValue{Key: "a"}
		_, err = c.try(persistence.WithRequest(full, command.CommandID(), nil), command)
		require.ErrorContains(t, err, "the digest of the request doesn't fit")
		require.Equal(t, 1, c.ask(byValue{}))
	})
}
