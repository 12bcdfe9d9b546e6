package gossip

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A cluster that has never stopped may have no age. Both rivals must then decide by their timestamps,
// even if the known age suggests the opposite.
func TestClustersCompareTheirTimestampsIfAnAgeIsUnknown(t *testing.T) {
	cluster := func(created int64, formed time.Time) *Core {
		s := parse(t, "a:up*")
		s.Created = created
		core := memberWith(t, s, "a")
		core.now, core.formed = noon, formed
		return core
	}
	for _, formed := range []time.Time{{}, noon.Add(-time.Hour)} {
		ageless, later := cluster(1, time.Time{}), cluster(2, formed)
		require.Zero(t, ageless.age())
		require.False(t, ageless.isYounger(2, later.age()))
		require.True(t, later.isYounger(1, ageless.age()))
	}
}
