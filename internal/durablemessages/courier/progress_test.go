package courier_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/repair"
)

// A tool that copies all events into a new journal also copies the courier's progress. Its offsets
// may lie far beyond the messages in the new journal, although those are undelivered.
func TestTheProgressOfAnotherJournalProvesNoDelivery(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		c.command(from, projection.Pause{})
		c.send(from, to, "receiver", false, "a")
		c.undeclared = true
		c.Restart()

		store, id := c.Backend().Store.(repair.Store), outbox.ProgressID(from)
		head, err := store.ReadHead(c.t.Context(), id)
		require.NoError(c.t, err)
		foreign := outbox.Progress{Start: outbox.Offset{Commit: 1 << 30}, Done: outbox.Offset{Commit: 1 << 31}}
		event := persistence.Event{Seq: head.Highest + 1, Name: journals.HandledName, Payload: foreign.Append(nil)}
		require.NoError(c.t, store.Append(c.t.Context(), id, head.Fence, []persistence.Event{event}))

		courier.SearchStranded(c.System())
		stranded := courier.StrandedTypes(c.System())
		require.Len(c.t, stranded, 1)
		require.Contains(c.t, stranded[0].Example, from+"/sender")

		require.NoError(c.t, c.try(from, "sender", say{Deletes: true}))
		c.pass(time.Minute)
		message, err := store.OffsetOf(c.t.Context(), from+"/sender", 1)
		require.NoError(c.t, err)
		require.NotZero(c.t, message, "the undelivered message was deleted")
	})
}

// A crash directly after the reply must not undo a pause or a resume.
func TestAPauseIsStoredBeforeItIsConfirmed(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.pass(time.Second)
		c.faults.commit.Store(int64(400 * time.Millisecond))
		for _, command := range []actor.Request[projection.Status]{projection.Pause{}, projection.Resume{}} {
			c.command("log", command)
			require.Equal(c.t, command == projection.Pause{}, c.isPauseStored("log"))
		}
	})
}

// A save that failed before the pause says nothing about whether the pause can be stored.
func TestAPauseAfterAFailedSaveIsStoredBeforeItIsConfirmed(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.pass(time.Second)
		c.faults.unwritable.Store(outbox.ProgressID("log"))
		c.send("log", "log", "receiver", false, "a")
		c.pass(3500 * time.Millisecond)
		c.faults.unwritable.Store("")
		c.faults.commit.Store(int64(100 * time.Millisecond))
		// This doesn't use c.command, which first waits long enough for the failed save to be repeated.
		reader := projection.Running(c.System())[slices.Index(c.startedTypes(), "log")].Ref
		_, err := actor.Ask(c.t.Context(), reader, projection.Pause{})
		require.NoError(c.t, err)
		require.True(c.t, c.isPauseStored("log"))
	})
}

// isPauseStored reports whether the next courier of an entity type would start paused.
func (c *conversation) isPauseStored(senders string) bool {
	events := c.Backend().Store.Replay(c.t.Context(), outbox.ProgressID(senders), 1, persistence.SeqMax)
	stored, err := outbox.ReadProgress(events, func(e persistence.Event) (uint64, []byte) { return e.Seq, e.Payload }, nil)
	require.NoError(c.t, err)
	return stored.Paused
}

func TestACourierCanBePausedWhileItsProgressCannotBeStored(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.pass(time.Second)
		c.faults.unwritable.Store(outbox.ProgressID("log"))
		c.command("log", projection.Pause{})
		c.send("log", "log", "receiver", false, "a")
		c.pass(5 * time.Second)
		require.Zero(c.t, c.stored("log/receiver"))
	})
}
