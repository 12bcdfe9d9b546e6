package asks

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPermitIsReturnedOnceInAnyOrderOfEvents(t *testing.T) {
	var table PermitTable
	class, random := PermitClass{Name: "bank"}, rand.New(rand.NewPCG(1, 1))
	for range 200 {
		p := table.Take(class, 1)
		require.True(t, p.BeginWork())
		holders, answered, cleanups := 3, false, 0
		events := []func(){
			func() { p.EndWork(); holders-- },
			func() { p.EndWork(); holders-- },
			func() { p.EndWait(); holders-- },
			func() { p.Answer(); answered = true },
			func() { p.AfterReturn(func() { cleanups++ }) },
		}
		for _, i := range random.Perm(len(events)) {
			events[i]()
			if holders > 0 && !answered {
				require.Nil(t, table.Take(class, 1))
				require.Zero(t, cleanups)
			} else {
				require.Empty(t, table.taken)
			}
		}
		require.False(t, p.BeginWork())
		require.Equal(t, 1, cleanups)
	}
}
