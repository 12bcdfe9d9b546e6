package gathertest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// source plays a courier or a feed, and the part of sharding that passes its batches to the entity.
type source struct {
	f      *fixture
	inlet  *relay.Inlet
	result *testkit.Probe
}

func (f *fixture) newSource() source {
	return source{f, relay.NewInlet(f.sys, relay.Entity{
		Runs:      func(actor.PID) bool { return true },
		Send:      func(msg any, from actor.PID) error { return f.entity.Offer(msg, from) },
		Blameless: func(error) bool { return false },
	}), testkit.NewProbe(f.t, f.sys)}
}

// post sends the commands in text as a batch of durable messages, whose offsets begin with first.
func (s source) post(first uint64, text string) {
	batch := relay.Batch{Log: "log"}
	for i, word := range strings.Fields(text) {
		posted := &outbox.Posted{From: outbox.Address{Type: "sender", ID: "1"}, Offset: outbox.Offset{Commit: first + uint64(i)}}
		batch.Items = append(batch.Items, relay.Item{Msg: parse(word), Durable: posted})
	}
	s.send(batch)
}

func (s source) send(batch relay.Batch) {
	step := s.inlet.Accept(batch, s.result.PID())
	require.NoError(s.f.t, s.f.entity.Offer(step.Message(), step.PID()))
}

// await returns the next batch's result, and the milliseconds after which it has arrived.
func (s source) await() (relay.Result, int64) {
	return testkit.ExpectAs[relay.Result](s.result), time.Since(s.f.started).Milliseconds()
}

// count asks the entity how many events it has.
func (f *fixture) count() int {
	state, err := actor.AskAs[tally](f.t.Context(), f.entity, do{What: "read"})
	require.NoError(f.t, err)
	return state["n"]
}

// Each durable message stores its position besides its events.
func TestTheDurableMessagesOfABatchShareAnAppend(t *testing.T) {
	f := &fixture{}
	f.run(t, func(t *testing.T) {
		courier := f.newSource()
		courier.post(1, "add read add")
		result, after := courier.await()
		require.Equal(t, relay.Result{Confirmed: 3}, result)
		require.EqualValues(t, 3, after)
		f.expect("", 5)
	})
}

func TestAMessageThatWasSentEarlyCanWaitForTheNextAppend(t *testing.T) {
	f := &fixture{}
	f.run(t, func(t *testing.T) {
		courier := f.newSource()
		courier.post(1, "add add add")
		f.send("then") // it ends the gathering while the second message is behind it
		result, _ := courier.await()
		require.Equal(t, relay.Result{Confirmed: 3}, result)
		f.expect("2@3", 3, 4)
	})
}

// The second message is still in the mailbox when the append of the first fails. If the next
// incarnation handled it, the first message would look like a duplicate, and be lost.
func TestAMessageNeverOvertakesOneThatWasNotStored(t *testing.T) {
	for name, others := range map[string]string{"alone": "then", "during another gathering": "then add"} {
		t.Run(name, func(t *testing.T) {
			f := &fixture{failures: map[int]error{1: persistence.ErrUnavailable}}
			f.run(t, func(t *testing.T) {
				courier := f.newSource()
				courier.post(1, "two add")
				f.send(others)
				result, _ := courier.await()
				require.Zero(t, result.Confirmed)
				require.ErrorIs(t, result.Err, persistence.ErrUnavailable)

				before := f.count()
				courier.post(1, "two add")
				result, _ = courier.await()
				require.Equal(t, relay.Result{Confirmed: 2}, result)
				require.Equal(t, before+3, f.count())
			})
		})
	}
}

// A courier that has timed out sends its batch again, while the first copy is in the open gathering.
func TestARedeliveryIsNotConfirmedBeforeTheOriginalIsStored(t *testing.T) {
	f := &fixture{failures: map[int]error{1: persistence.ErrUnavailable}}
	f.run(t, func(t *testing.T) {
		courier := f.newSource()
		courier.post(1, "add")
		courier.post(1, "add")
		for range 2 {
			result, _ := courier.await()
			require.Zero(t, result.Confirmed)
			require.Error(t, result.Err)
		}
	})
}

func TestABatchEndsAtTheMessageThatCannotBeHandled(t *testing.T) {
	for _, fault := range []string{"stash", "break", "unstorable"} {
		t.Run(fault, func(t *testing.T) {
			f := &fixture{}
			f.run(t, func(t *testing.T) {
				courier := f.newSource()
				courier.post(1, fmt.Sprint("add add ", fault, " add"))
				result, _ := courier.await()
				require.Equal(t, 2, result.Confirmed)
				require.Error(t, result.Err)
				require.Equal(t, 2, f.count())
			})
		})
	}
}

// The interceptor's answer comes before the earlier message is confirmed, so it can't count yet.
func TestAMessageThatIsAnsweredOutOfTurnIsSentAgain(t *testing.T) {
	f := intercepting(func(ctx *actor.Context, _ func(any)) { ctx.Reply("done") })
	f.run(t, func(t *testing.T) {
		courier := f.newSource()
		courier.post(1, "add other add")
		result, _ := courier.await()
		require.Equal(t, relay.Result{Confirmed: 1}, result)
		courier.post(2, "other add")
		result, _ = courier.await()
		require.Equal(t, relay.Result{Confirmed: 2}, result)
	})
}

func TestTheRecordsOfAFeedAreStoredOneByOne(t *testing.T) {
	f := &fixture{}
	f.run(t, func(t *testing.T) {
		feed, batch := f.newSource(), relay.Batch{Log: "log"}
		for offset := range int64(2) {
			batch.Items = append(batch.Items, relay.Item{Msg: do{What: "add"}, At: relay.Position{Offset: offset}})
		}
		f.send("add add")
		feed.send(batch)
		result, _ := feed.await()
		require.Equal(t, relay.Result{Confirmed: 2}, result)
		f.expect("1@3 2@3", 2, 2, 2)
	})
}
