package saga

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
)

// Commit 37a328f1, before release 0.3, wrote these bytes.
func TestAStoredFirstEventKeepsItsOmittableFields(t *testing.T) {
	stored, err := hex.DecodeString("85a46b696e64a773746172746564a26174d6ff6b2b4d80a46a736f6ec40b7b225072696365223a357da4706c616e9182a46e616d65a6636861726765ab636f6d70656e7361746573c3a96f6d69747461626c6591a6436f75706f6e")
	require.NoError(t, err)
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	e, err := reg.Decode(codec.Scope{}, "troupe.saga.Event.v1", stored)
	require.NoError(t, err)

	p := progress{}.evolve(e.(event))
	require.Equal(t, []string{"Coupon"}, p.omittable)
	require.Equal(t, []planned{{Name: "charge", Compensates: true}}, p.plan)
	require.JSONEq(t, `{"Price":5}`, string(p.state))
}
