package journals_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

func TestGapsAreExactAsFarAsTheyReachBack(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		numbers := []uint64{1 << (6 * seed)} // a durable producer begins with a large number
		for len(numbers) < 300 {
			numbers = append(numbers, numbers[len(numbers)-1]+1+random.Uint64N(1<<random.IntN(20)))
		}
		var gaps journals.Gaps
		var highest uint64
		stored := map[uint64]bool{}
		for _, i := range random.Perm(len(numbers)) {
			before, copied := gaps, slices.Clone(gaps.Bytes())
			gaps, highest, stored[numbers[i]] = gaps.With(highest, numbers[i]), max(highest, numbers[i]), true
			require.Equal(t, copied, before.Bytes(), "a snapshot may still be reading the earlier value")

			short := gaps.Newest(random.IntN(len(gaps.Bytes())))
			for _, number := range numbers {
				if has, known := gaps.Has(highest, number); !known || has != stored[number] {
					t.Fatalf("seed %d: wrong answer for %d", seed, number)
				}
				if has, known := short.Has(highest, number); known && has != stored[number] {
					t.Fatalf("seed %d: the newest %d bytes give a wrong answer for %d", seed, len(short.Bytes()), number)
				}
			}
		}
	}
}

func TestGapsForgetTheOldestNumbers(t *testing.T) {
	var gaps journals.Gaps
	const highest = 6000
	for number := uint64(2); number <= highest; number += 2 {
		gaps = gaps.With(number-2, number)
	}
	require.Len(t, gaps.Bytes(), journals.MaxGaps)
	const oldest = highest - 2*journals.MaxGaps
	_, known := gaps.Has(highest, oldest+1)
	require.True(t, known)
	_, known = gaps.With(highest, oldest-1).Has(highest, oldest-1)
	require.False(t, known)
}

func TestDamagedGapsKnowNothing(t *testing.T) {
	for _, gaps := range [][]byte{{0x80}, {0}, {100}} {
		_, known := journals.GapsOf(gaps).Has(9, 5)
		require.False(t, known, "%v", gaps)
	}
}
