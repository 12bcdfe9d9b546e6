package courier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// Members of release 0.10 ask for this path. If nobody answers, they store refusals unencrypted.
func TestANodeWithAnOutboxRunsTheMarkerThatRelease010LooksFor(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		_, err := actor.AskAs[actor.ActorIdentity](c.t.Context(), c.System().RefAt("", "/system/outbox-decrypts"), actor.Identify{})
		require.NoError(c.t, err)
	})
}
