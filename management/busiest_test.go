package management

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func TestASlowEntityAmongThousandsOfFastOnesHasTheLongestBacklog(t *testing.T) {
	work, backlogs := ranking{by: byWork}, ranking{by: byWaiting}
	slow := adminapi.Load{ID: "slow", PerSecond: 1, Waiting: 40}
	for i := range 5000 {
		load := adminapi.Load{ID: fmt.Sprint(i), PerSecond: float64(100 + i%50), Waiting: i % 3}
		if i == 1234 {
			load = slow
		}
		work.add(load)
		backlogs.add(load)
		require.Less(t, len(backlogs.all), maxPage)
	}
	require.NotContains(t, work.top(), slow)
	require.Equal(t, slow, backlogs.top()[0])
	require.Len(t, backlogs.top(), maxBusiest)
}
