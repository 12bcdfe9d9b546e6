package service_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/storekit"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// These functions would call their argument later, on a goroutine where a panic ends the process.
func TestNilCallbacksAreRefusedAtTheCall(t *testing.T) {
	troupetest.Start(t, func(n *troupe.Node) error {
		require.ErrorContains(t, n.Serve(http.NotFoundHandler(), nil), "is nil")
		reminders, err := reminder.New(n.System(), reminder.Config[any]{Name: "bell", Store: &reminder.Memory{}})
		require.NoError(t, err)
		require.ErrorContains(t, reminders.Start(n.Cluster(), nil), "is nil")
		return nil
	})
	_, err := (&transport.TCP{}).Listen("127.0.0.1:0", nil)
	require.ErrorContains(t, err, "is nil")
}

func TestNilListenersOfAJournalAreIgnored(t *testing.T) {
	journal := persistence.NewMemory()
	defer journal.Notify(nil)()
	require.NoError(t, journal.Append(t.Context(), "a", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: "n"}}))

	var listeners storekit.Listeners
	defer listeners.Notify(nil)()
	require.NotPanics(t, listeners.Tell)
}
