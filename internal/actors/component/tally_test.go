package component

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestANewHostAgreesToNoMoreThanEvensTheLoad(t *testing.T) {
	tally, now := newTally(), time.Unix(1000, 0)
	var agreed []bool
	for i := range 4 {
		agreed = append(agreed, tally.Expect(now, fmt.Sprint(i), true, Load{Instances: 3, WasReady: true}))
	}
	require.Equal(t, []bool{true, true, false, false}, agreed)
	tally.SetRunning("0", true)
	require.EqualValues(t, 2, tally.Instances(now))
	require.EqualValues(t, 1, tally.Instances(now.Add(expectFor)), "an instance that never arrives is forgotten")
}

func TestReadinessCountsBeforeLoad(t *testing.T) {
	require.True(t, Load{Instances: 9, WasReady: true}.Relieves(Load{Instances: 1}))
	require.False(t, Load{}.Relieves(Load{Instances: 9, WasReady: true}))
	require.True(t, Load{}.Relieves(Load{Instances: 2}))
}
