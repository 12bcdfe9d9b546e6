package relay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// A full mailbox still accepts Troupe's own messages, so overload doesn't lose a confirmation.
func TestAResultIsAMessageOfTheRuntime(t *testing.T) {
	require.True(t, overload.IsOwn(Result{Confirmed: 1}, false))
}
