package warm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/warm"
)

func TestAVersionTravelsBehindItsState(t *testing.T) {
	nilInterface, cart := []byte{0}, warm.Join("Cart", []byte("tea"))
	for _, v := range []warm.Versioned{
		{State: cart},
		{State: nilInterface},
		{State: cart, HasVersion: true},
		{State: cart, HasVersion: true, Version: "7", IsSaved: true},
		{State: nilInterface, HasVersion: true, Version: "7"},
		{HasVersion: true, Version: "7", Erases: true},
	} {
		encoded := v.Encode()
		require.Equal(t, v, warm.SplitVersion(encoded))
		require.True(t, len(encoded) == 1 || encoded[0] != 0, "a holder would take %x for a patch", encoded)
	}
	// Hosts of different releases exchange these bytes.
	saved := warm.Versioned{State: cart, HasVersion: true, Version: "7", IsSaved: true}
	require.Equal(t, "\x04Cart\x03tea\x01\x017", string(saved.Encode()))
	require.Equal(t, "\x04Cart\x04milk\x00\x017", string(saved.Continue(warm.Join("Cart", []byte("milk")))))
}

func TestACutOffVersionIsNoVersion(t *testing.T) {
	whole := warm.Versioned{State: warm.Join("Cart", []byte("tea")), HasVersion: true, Version: "17"}.Encode()
	for n := range len(whole) {
		require.False(t, warm.SplitVersion(whole[:n]).HasVersion, "%d bytes", n)
	}
}
