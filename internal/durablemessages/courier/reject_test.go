package courier_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

var (
	allMessages = persistence.Offset{Commit: 1 << 62}
	rejection   = ": " + persistence.ErrRejected.Error()
)

func TestAnOperatorRejectsADamagedMessageAndNoOther(t *testing.T) {
	for damaged := range 3 {
		t.Run(fmt.Sprint("message ", damaged), func(t *testing.T) {
			converseOnce(t, func(c *conversation) {
				ctx, stuck, sent := c.t.Context(), outbox.Address{Type: "state", ID: "stuck"}, []string{"?a", "?b", "?c"}
				c.treatment.Store("stash")
				c.send("log", "state", "stuck", true, sent...)
				c.pass(time.Minute)
				c.faults.damage(outbox.ParkedID("log", stuck), uint64(damaged)+1)
				c.treatment.Store("accept")
				c.Restart()
				c.send("log", "state", "stuck", true, "later")
				c.pass(time.Minute)
				status := c.status("log").Stuck[0]
				require.Contains(c.t, status.Cause, "is damaged")
				require.EqualValues(c.t, 4-damaged, status.Parked, "later messages are still parked")

				messages, err := c.outbox("log").Messages(ctx, stuck)
				require.NoError(c.t, err)
				require.Equal(c.t, "(damaged)", messages[0].Command)
				require.ErrorContains(c.t, c.outbox("log").Reject(ctx, stuck, persistence.Offset{Commit: 1}), "is damaged", "an earlier rejection is repeated")
				require.NoError(c.t, c.outbox("log").Reject(ctx, stuck, messages[0].Offset))
				c.pass(time.Second)
				require.Equal(c.t, append(slices.Delete(sent, damaged, damaged+1), "later"), c.wordsOf("state", "stuck"))
				letters, err := c.outbox("log").DeadLetters(ctx)
				require.NoError(c.t, err)
				require.Len(c.t, letters, 1)
			})
		})
	}
}

func TestAnOperatorRejectsTheMessagesForARetiredType(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.treatment.Store("stash")
		c.send("log", "state", "first", true, "?a", "b")
		c.send("log", "state", "first", false, "c")
		c.send("log", "state", "second", true, "?d")
		c.send("log", "state", "second", false, "e")
		c.pass(time.Minute)
		c.retired = "state"
		c.Restart()
		c.pass(time.Minute)
		require.Empty(c.t, c.wordsOf("log", "sender"))
		for _, id := range []string{"second", "first"} {
			require.NoError(c.t, c.outbox("log").Reject(c.t.Context(), outbox.Address{Type: "state", ID: id}, allMessages))
		}
		require.Equal(c.t, []string{"?d" + rejection, "?a" + rejection, "b" + rejection}, c.wordsOf("log", "sender"))
		letters, err := c.outbox("log").DeadLetters(c.t.Context())
		require.NoError(c.t, err)
		require.Len(c.t, letters, 2)

		c.retired = ""
		c.treatment.Store("accept")
		c.Restart()
		c.pass(time.Minute)
		require.Empty(c.t, c.wordsOf("state", "first"))
	})
}

func TestRejectingForARetiredTypeGivesNoMessageASecondOutcome(t *testing.T) {
	for from, to := range map[string]string{"log": "state", "state": "log"} {
		for _, laterEvents := range []int{0, 20} { // with 20, only a snapshot or the last state has the position
			t.Run(fmt.Sprint(to, " ", laterEvents), func(t *testing.T) {
				converseOnce(t, func(c *conversation) {
					c.faults.unwritable.Store("/progress") // so each new courier reads all messages again
					c.treatment.Store("stash")
					c.send(from, to, "receiver", true, "accepted", "?pending")
					c.pass(time.Second)
					for range laterEvents {
						require.NoError(c.t, c.try(to, "receiver", say{Word: "own"}))
						c.pass(100 * time.Millisecond)
					}
					c.retired = to
					for range 2 {
						c.Restart()
						c.pass(time.Second)
						require.NoError(c.t, c.outbox(from).Reject(c.t.Context(), outbox.Address{Type: to, ID: "receiver"}, allMessages))
						require.Equal(c.t, []string{"?pending" + rejection}, c.wordsOf(from, "sender"))
					}
				})
			})
		}
	}
}

func TestARejectionForARetiredTypeHoldsWhenTheTypeReturns(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.faults.unwritable.Store("/progress") // so the message stays pending after its refund
		c.treatment.Store("stash")
		c.send("log", "state", "receiver", true, "?refunded")
		c.retired = "state"
		c.Restart()
		c.pass(time.Second)
		require.NoError(c.t, c.outbox("log").Reject(c.t.Context(), outbox.Address{Type: "state", ID: "receiver"}, allMessages))

		c.retired = ""
		c.treatment.Store("accept")
		c.Restart()
		c.send("log", "state", "receiver", true, "later")
		c.pass(5 * time.Second)
		require.Equal(c.t, []string{"later"}, c.wordsOf("state", "receiver"))
		require.Equal(c.t, []string{"?refunded" + rejection}, c.wordsOf("log", "sender"))
	})
}

// The record has the form that commit 5f2ea980 has introduced. Never adapt it to the code.
func TestAStoredRejectionStaysReadable(t *testing.T) {
	const throughOffset300 = "\xac\x02\x00" + "\x00\x00\x00\x06" + "\x00\x00\x00\x00\x05state\x08receiver" + "\x00\x00\x00\x00\x00\x00\x00"
	converseOnce(t, func(c *conversation) {
		require.NoError(c.t, c.Backend().Store.Append(c.t.Context(), "troupe.outbox/log/rejected", actor.Epoch{},
			[]persistence.Event{{Seq: 1, Name: journals.HandledName, Payload: []byte(throughOffset300)}}))
		c.Restart()
		c.send("log", "state", "receiver", true, "a")
		c.pass(time.Second)
		require.Equal(c.t, []string{"a" + rejection}, c.wordsOf("log", "sender"))
	})
}

func TestTheRejectionOfADamagedMessageFailsUnlessTheMessageIsDeleted(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		stuck := outbox.Address{Type: "state", ID: "stuck"}
		c.treatment.Store("stash")
		c.send("log", "state", "stuck", true, "?a")
		c.pass(time.Minute)
		c.faults.damage(outbox.ParkedID("log", stuck), 1)
		c.faults.undeletable.Store(true)
		require.ErrorContains(c.t, c.outbox("log").Reject(c.t.Context(), stuck, persistence.Offset{Index: 1}), "delete parked messages")
	})
}

func TestNothingIsRefundedWhileTheDecisionOfARetiredReceiverIsUnreadable(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.faults.unwritable.Store("/progress") // so the message stays pending after its decision
		c.send("log", "state", "receiver", true, "accepted")
		c.pass(time.Second)
		c.faults.damage("state/receiver", 1)
		c.retired = "state"
		c.Restart()
		c.pass(time.Second)
		require.ErrorContains(c.t, c.outbox("log").Reject(c.t.Context(), outbox.Address{Type: "state", ID: "receiver"}, allMessages), "repaired")
		require.Empty(c.t, c.wordsOf("log", "sender"))
	})
}

func TestARemovedOutboxIsReportedIfItsProgressIsUnreadable(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.send("log", "state", "receiver", false, "a")
		c.pass(5 * time.Second)
		c.faults.damage(outbox.ProgressID("log"), 1)
		c.undeclared = true
		c.Restart()
		courier.SearchStranded(c.System())
		require.Contains(c.t, courier.StrandedTypes(c.System())[0].Example, persistence.ErrCorrupt.Error())
	})
}

func TestMessagesWithoutAnOutboxAreReportedUntilTheyAreDelivered(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for _, state := range []string{"unread", "parked"} {
		for _, retired := range []string{"", "log"} {
			t.Run(state+" "+retired, func(t *testing.T) {
				converseOnce(t, func(c *conversation) {
					strandedAfterRemoval := func() []courier.Stranded {
						c.pass(time.Minute)
						c.undeclared, c.retired = true, retired
						c.Restart()
						courier.SearchStranded(c.System())
						return courier.StrandedTypes(c.System())
					}
					c.treatment.Store("stash")
					if state == "unread" {
						c.command("log", projection.Pause{})
					}
					c.send("log", "state", "receiver", false, "?a")
					stranded := strandedAfterRemoval()
					require.Len(c.t, stranded, 1)
					require.Equal(c.t, "log", stranded[0].Senders)
					require.Contains(c.t, stranded[0].Example, map[string]string{"unread": "log/sender", "parked": "state/receiver"}[state])

					c.undeclared, c.retired = false, ""
					c.treatment.Store("accept")
					c.Restart()
					c.command("log", projection.Resume{})
					require.Empty(c.t, strandedAfterRemoval())
					require.Equal(c.t, []string{"?a"}, c.wordsOf("state", "receiver"))
				})
			})
		}
	}
}
