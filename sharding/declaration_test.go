package sharding

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
)

// Nodes of other releases compare these texts, so they must not change.
func TestTextsOfComparedSettingsAreFrozen(t *testing.T) {
	for _, shards := range []int{0, 128} {
		d := settings{Name: "cart", Role: "shop", Shards: shards, HandOffTimeout: time.Minute}.declaration(1500 * time.Millisecond)
		require.Equal(t, clusteraccess.Declaration{
			Kind: "sharding", Name: "cart", Role: "shop", Everywhere: true,
			Must: []membership.Setting{{Key: "Shards", Value: "128"}},
			Should: []membership.Setting{
				{Key: "RemovalMargin", Value: "1.5s"}, {Key: "HandOffTimeout", Value: "1m0s"}, {Key: "Leases", Value: "false"}, {Key: "LeasePerShard", Value: "false"},
			},
		}, d)
	}
}
