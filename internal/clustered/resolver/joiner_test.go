package resolver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
)

// The nodes b and c first lose a, and then the joining d, which a may already have made Up.
func TestALostJoinerChangesThePendingDecision(t *testing.T) {
	start, r := time.Unix(1000, 0), New(downing.KeepMajority{})
	r.Step(start, view(t, sides("{b c a dj}"), 0, "", "ba ca"))
	later := view(t, sides("{b c a dj}"), 0, "", "ba ca bd cd")
	r.Step(start.Add(time.Second), later)
	require.Equal(t, downing.DownAll, r.Step(start.Add(5*time.Second), later).Verdict)
}

// An earlier report that c is unreachable must not shorten the time that d has to recover from its own
// fault.
func TestAJoinerGetsItsOwnTimeToRecover(t *testing.T) {
	start, r := time.Unix(1000, 0), New(downing.KeepMajority{})
	r.Step(start, view(t, sides("{a b c dj}"), 0, "", "ac bc dc"))
	later := view(t, sides("{a b c dj}"), 0, "", "ac bc dc ad bd")
	r.Step(start.Add(4*time.Second), later)
	require.Equal(t, "c", addrs(r.Step(start.Add(5*time.Second), later).Down))
}
