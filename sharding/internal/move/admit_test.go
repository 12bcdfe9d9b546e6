package move

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAReadOvertakesOnlyOtherSenders(t *testing.T) {
	waiting := []Request{{1, ServeAll}, {1, ServeReads}, {2, ServeReads}, {3, ServeAll}, {3, ServeDependents}, {3, ServeAll}, {0, ServeReads}}
	require.Equal(t, []bool{false, false, true, true, true, false, false}, ServeReads.Admit(waiting))
	require.Equal(t, []bool{false, false, false, true, true, false, false}, ServeDependents.Admit(waiting))
	require.NotContains(t, ServeAll.Admit(waiting), false)
	require.NotContains(t, ServeNone.Admit(waiting), true)
}

func TestAdmissionKeepsTheOrderOfEachSenderAndServesAllDependents(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		waiting := make([]Request, 8)
		for i := range waiting {
			waiting[i] = Request{Source(random.IntN(5)), Service(1 + random.IntN(3))}
		}
		admitted := ServeReads.Admit(waiting)
		for i, r := range waiting {
			require.True(t, admitted[i] || r.Needs != ServeDependents, "%v", waiting)
			for j, earlier := range waiting[:i] {
				require.False(t, admitted[i] && !admitted[j] && r.Source.MayEqual(earlier.Source), "%v", waiting)
			}
		}
	}
}
