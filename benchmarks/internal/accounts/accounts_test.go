package accounts

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

// The bare driver must find what the journal writes, and fill the same columns.
func TestPayloadsAreOfOneSize(t *testing.T) {
	require.Len(t, Payload, len(encoded(2)))
	require.True(t, bytes.Contains(Payload, note))
}
