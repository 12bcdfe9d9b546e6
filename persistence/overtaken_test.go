package persistence

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

// A stored number must never count as missing, and a missing one must be recognised unless too many higher
// ones are stored.
func TestStoredNumbersAreExactUpToTheirLimit(t *testing.T) {
	for seed := range uint64(20) {
		var s storedNumbers
		var stored [300]bool
		for _, added := range rand.New(rand.NewPCG(seed, 0)).Perm(len(stored) - 1) {
			s.add(uint64(added + 1))
			stored[added+1] = true
			higher := 0
			for number := len(stored) - 1; number > 0; number-- {
				if s.lacks(uint64(number)) != (!stored[number] && higher <= maxStoredNumbers) {
					t.Fatalf("seed %d: wrong answer for %d, which %d numbers have overtaken", seed, number, higher)
				}
				if stored[number] {
					higher++
				}
			}
		}
	}
}

func TestADeliveryThatThePreviousReleaseHasStoredIsNotOvertaken(t *testing.T) {
	w := dedupWindow{windowLimits: windowLimits{always: 3, most: 3}}
	k := idOfKind(journals.DurableProducer, 1, 0).entryKey()
	w.add(outcome{Key: k.key, Number: 5}, nil)
	w.addInAnyOrder(outcome{Key: k.key, Origin: k.origin, Number: 7}, nil)
	for number, want := range map[uint64]bool{4: false, 5: false, 6: true, 7: false} {
		require.Equal(t, want, w.find(idOfKind(journals.DurableProducer, 1, number), k).stored.lacks(number), "number %d", number)
	}
}
