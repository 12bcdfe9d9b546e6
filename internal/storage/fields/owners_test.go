package fields_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAListWithoutUnknownFieldsIsNotTakenApart(t *testing.T) {
	type basket struct {
		Lines []line
		Total int
		Newer
	}
	const lines = 5000
	before := basket{Lines: slices.Repeat([]line{{Count: 1}}, lines), Total: 1, Newer: Newer{20}}
	allocations := testing.AllocsPerRun(1, func() {
		got, err := inOlderRelease(t, nil, before, func(b *basket) { b.Total++ })
		require.NoError(t, err)
		require.Equal(t, before.Newer, got.Newer)
	})
	require.Less(t, allocations, float64(lines))
}

func TestAReplacedStructWithManyEqualPartsInheritsNothing(t *testing.T) {
	const lines = 2000
	before := state{Order: order{1, "ann", slices.Repeat([]line{{1, "pen", "a"}}, lines), "b"}, Today: counter{N: 1}}
	replacement := order{ID: 2, Buyer: "bob", Lines: slices.Repeat([]line{{Count: 2, Article: "pen"}}, lines-1)}
	got, err := inOlderRelease(t, nil, before, func(s *state) { s.Order = replacement })
	require.NoError(t, err)
	require.Equal(t, replacement, got.Order)
}
