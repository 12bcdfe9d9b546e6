package concurrent_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

func TestAListKeepsTheSameOrderAsASlice(t *testing.T) {
	var list concurrent.List[int]
	elements := []concurrent.Element[int]{{Value: 0}, {Value: 1}, {Value: 2}, {Value: 3}}
	var want []int
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		n := random.IntN(len(elements))
		if at := slices.Index(want, n); at >= 0 {
			concurrent.Remove(&list, &elements[n])
			want = slices.Delete(want, at, at+1)
		} else {
			concurrent.PushBack(&list, &elements[n])
			want = append(want, n)
		}
		forward, backward := list.Front, list.Back
		for i := range want {
			require.Equal(t, want[i], forward.Value)
			require.Equal(t, want[len(want)-1-i], backward.Value)
			forward, backward = forward.Next, backward.Prev
		}
		require.Nil(t, forward)
		require.Nil(t, backward)
	}
}
