package singleton

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
)

// Nodes of other releases compare these texts, so they must not change.
func TestTextsOfComparedSettingsAreFrozen(t *testing.T) {
	require.Equal(t, clusteraccess.Declaration{
		Kind: "singleton", Name: "clerk", Role: "shop", Everywhere: true, Should: []membership.Setting{{Key: "RemovalMargin", Value: "1m30s"}},
	}, settings{Name: "clerk", Role: "shop"}.declaration(90*time.Second))
}
