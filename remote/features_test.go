package remote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// This release no longer reads these bits, but release 0.10 does. Without them, its nodes send no
// notices about asks, and its members never admit this node.
func TestEveryNodeOffersTheFeaturesThatRelease010Expects(t *testing.T) {
	const notices, causes, lifelines proto.Features = 1 << 3, 1 << 4, 1 << 5
	offered := Config{}.withDefaults().capabilities().Features
	require.Equal(t, notices|causes|lifelines, offered&(notices|causes|lifelines))
}
