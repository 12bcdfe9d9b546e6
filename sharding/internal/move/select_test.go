package move

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAReadOvertakesOnlyOtherSenders(t *testing.T) {
	waiting := []Request{{1, ServeAll, false}, {1, ServeReads, false}, {2, ServeReads, false}, {3, ServeAll, false}, {3, ServeDependents, false}, {3, ServeAll, false}, {0, ServeReads, false}}
	require.Equal(t, []bool{false, false, true, true, true, false, false}, ServeReads.Select(waiting))
	require.Equal(t, []bool{false, false, false, true, true, false, false}, ServeDependents.Select(waiting))
	require.NotContains(t, ServeAll.Select(waiting), false)
	require.NotContains(t, ServeNone.Select(waiting), true)
}

func TestAdmissionKeepsTheOrderOfEachSenderAndServesAllDependents(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		waiting := make([]Request, 8)
		for i := range waiting {
			waiting[i] = Request{Source(random.IntN(5)), Service(1 + random.IntN(3)), false}
		}
		admitted := ServeReads.Select(waiting)
		for i, r := range waiting {
			require.True(t, admitted[i] || r.Needs != ServeDependents, "%v", waiting)
			for j, earlier := range waiting[:i] {
				require.False(t, admitted[i] && !admitted[j] && r.Source.MayEqual(earlier.Source), "%v", waiting)
			}
		}
	}
}

func TestServingADependentDeliversEarlierTellsButSkipsAsksOfNonActorsIfOrderAllows(t *testing.T) {
	outside, tell, dependent := Request{1, ServeAll, true}, Request{1, ServeAll, false}, Request{1, ServeDependents, false}
	require.Equal(t, []bool{true, false, true}, ServeReads.Select([]Request{tell, outside, dependent}))
	require.Equal(t, []bool{true, true, true}, ServeReads.Select([]Request{outside, tell, dependent}), "the tell may be from that asker")
}
