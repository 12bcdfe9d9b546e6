package receptionist

import (
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
)

func changesOf(before, now elements, written map[string]bool) map[string]bool {
	changes := maps.Collect(bucketChanges(before, now, written))
	return changes
}

func TestABucketYieldsWhatTheDirectoryLacks(t *testing.T) {
	before := elements{}.Add("kept", "removed there", "removed here", "removed here, added there")
	now := before.Remove("removed there", "removed here").Add("added there", "added here")
	written := map[string]bool{"added here": true, "removed here": false, "added here, removed there": true, "removed here, added there": false}
	require.Equal(t, map[string]bool{
		"added there": true, "removed there": false, "added here, removed there": false, "removed here, added there": true,
	}, changesOf(before, now, written))
}

func TestReadingABucketCostsTheSameAtAnySize(t *testing.T) {
	allocations := func(size int) float64 {
		var before elements
		for i := range size {
			before = before.Add(fmt.Sprint(i))
		}
		now := before.Add("new").Remove("0")
		return testing.AllocsPerRun(3, func() { require.Len(t, changesOf(before, now, nil), 2) })
	}
	require.Less(t, allocations(1000), 2*allocations(10))
}
