package courier_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// requireErased checks that the journal contains neither the text nor a key of the entity that has refused it.
func (c *conversation) requireErased(text string, refuser outbox.Address) {
	c.t.Helper()
	for e, err := range c.Backend().Store.Events(c.t.Context(), persistence.Filter{}, persistence.Offset{}) {
		require.NoError(c.t, err)
		require.NotContains(c.t, string(e.Payload), text, "event %d of %s", e.Seq, e.PersistenceID)
	}
	require.Zero(c.t, c.stored(outbox.KeysID(refuser)))
}

func TestErasingTheSenderLeavesNoCopyOfARefusedMessage(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		c.treatWith(func() wordEffect { return wordEffects.Refuse(errors.New("not private")) })
		ctx, err := actor.WithMetadata(c.t.Context(), "tenant", "private")
		require.NoError(c.t, err)
		_, err = actor.Ask(ctx, c.types[from].Ref("sender"), say{Then: []forwarding{{to, "receiver", say{Word: "?private"}, true}}})
		require.NoError(c.t, err)
		c.pass(5 * time.Second)
		require.Equal(c.t, []string{"?private: not private"}, c.wordsOf(from, "sender"))

		require.NoError(c.t, c.try(from, "sender", say{Deletes: true}))
		c.command(to, projection.Rewind{})
		c.pass(5 * time.Second)
		c.requireErased("private", outbox.Address{Type: to, ID: "receiver"})
		require.Zero(c.t, c.status(to).StuckMessages)
	})
}

func TestARefusalWaitsForItsKeyAndOutlastsItsDeletedReceiver(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.treatment.Store("refuse")
		c.command("state", projection.Pause{})
		c.faults.unwritable.Store("/keys/")
		c.send("log", "state", "receiver", true, "?a", "?b")
		c.pass(time.Second)
		require.Zero(c.t, c.stored("state/receiver"))
		c.faults.unwritable.Store("state/receiver") // each attempt now leaves an unused key
		c.pass(5 * time.Second)
		c.faults.unwritable.Store("")
		c.pass(time.Minute)
		require.NoError(c.t, c.try("state", "receiver", say{Deletes: true}))
		c.Restart()

		c.command("state", projection.Resume{})
		c.pass(5 * time.Second)
		require.Equal(c.t, []string{"?a: no", "?b: no"}, c.wordsOf("log", "sender"))
		require.Zero(c.t, c.stored(outbox.KeysID(outbox.Address{Type: "state", ID: "receiver"})))
	})
}

// A courier that can't read a key parks the message encrypted, which is also how release 0.6 has
// stored refusals.
func TestTheKeyOfAMessageThatWasParkedEncryptedOutlastsLaterKeys(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		keys := outbox.KeysID(outbox.Address{Type: "state", ID: "receiver"})
		c.treatment.Store("refuse")
		c.faults.damage(keys, 1)
		c.send("log", "state", "receiver", true, "?first")
		c.pass(time.Minute)
		require.Contains(c.t, c.status("state").Stuck[0].Cause, "still encrypted")

		c.faults.unwritable.Store("log/sender")
		c.faults.damaged.Clear()
		c.Restart()
		require.NoError(c.t, c.try("log", "other", say{Then: []forwarding{{"state", "receiver", say{Word: "?second"}, true}}}))
		c.command("state", projection.Rewind{})
		c.pass(time.Minute)
		require.Equal(c.t, []string{"?second: no"}, c.wordsOf("log", "other"))

		c.faults.unwritable.Store("")
		c.pass(2 * time.Minute)
		require.Equal(c.t, []string{"?first: no"}, c.wordsOf("log", "sender"))
		require.Zero(c.t, c.stored(keys))
	})
}
