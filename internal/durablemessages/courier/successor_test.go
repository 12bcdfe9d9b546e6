package courier_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence/projection"
)

func TestAReplacedCourierSendsNothingThatItReadsAfterwards(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		c.pass(time.Second)
		fenced := component.Fenced(c.System()).Load()
		_, err := c.Backend().Store.Claim(c.t.Context(), outbox.ProgressID(from), actor.Epoch{Cluster: 1 << 62})
		require.NoError(c.t, err)

		c.send(from, to, "receiver", false, "a")
		c.pass(time.Second)
		require.Empty(c.t, c.wordsOf(to, "receiver"))
		require.Greater(c.t, component.Fenced(c.System()).Load(), fenced)
	})
}

func TestAMessageInTheWindowHoldsItsRecord(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		c.treatment.Store("stash")
		require.NoError(c.t, c.try(from, "sender", say{Deletes: true, Then: []forwarding{{to, "stuck", say{Word: "?a"}, false}}}))
		c.pass(3 * time.Second)
		c.Restart() // before the message is parked
		c.treatment.Store("accept")
		c.pass(5 * time.Second)
		require.Equal(c.t, []string{"?a"}, c.wordsOf(to, "stuck"))
	})
}

func TestParkedMessagesOutlastTheCompactionOfTheProgress(t *testing.T) {
	short.Skip(t, "it is a stress test")
	converse(t, func(c *conversation, from, to string) {
		c.treatment.Store("stash")
		c.send(from, to, "stuck", false, "?a")
		for i := range 200 {
			c.send(from, to, fmt.Sprint("healthy", i%3), false, "")
			c.pass(time.Second)
		}
		require.Less(c.t, c.stored(outbox.ProgressID(from)), 100)
		c.Restart()
		c.treatment.Store("accept")
		c.pass(5 * time.Second)
		require.Equal(c.t, []string{"?a"}, c.wordsOf(to, "stuck"))
	})
}

func TestACourierCannotBeMovedPastUnreadMessages(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		c.command(from, projection.Pause{})
		c.send(from, to, "receiver", false, "a")
		reader := projection.Running(c.System())[slices.Index(wordTypes, from)]
		unread, err := c.Backend().Store.OffsetOf(c.t.Context(), from+"/sender", 1)
		require.NoError(c.t, err)
		_, err = actor.Ask(c.t.Context(), reader.Ref, projection.Rewind{After: unread})
		require.ErrorContains(c.t, err, "would lose messages")

		c.command(from, projection.Rewind{After: reader.Status.Offset})
		c.command(from, projection.Resume{})
		c.pass(time.Second)
		require.Equal(c.t, []string{"a"}, c.wordsOf(to, "receiver"))
	})
}
