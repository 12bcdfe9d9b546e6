package treap_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/treap"
)

func TestDiffFindsEveryChangeAndLittleElse(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var old treap.Map[int]
	for i := range 2000 {
		old = old.Set(fmt.Sprint(2*i), 0)
	}
	for round := range 200 {
		next, changes := old, 1+random.IntN(4)
		for range changes {
			key := fmt.Sprint(random.IntN(4000))
			if random.IntN(2) == 0 {
				next = next.Delete(key)
			} else {
				next = next.Set(key, round+1)
			}
		}
		patched, yielded, last := maps.Collect(old.All()), 0, ""
		for d := range treap.Diff(old, next) {
			was, known := old.Get(d.Key)
			require.True(t, d.Key > last && was == d.Old && known == d.InOld, "%+v", d)
			delete(patched, d.Key)
			if d.InNew {
				patched[d.Key] = d.New
			}
			yielded, last = yielded+1, d.Key
		}
		require.True(t, maps.Equal(maps.Collect(next.All()), patched))
		require.Less(t, yielded, 50*changes)
		old = next
	}
}
